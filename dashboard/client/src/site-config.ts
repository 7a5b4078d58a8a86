/** Handling of other hosts' configuration files in a deploy. Mirrors `site_config.py` in the Python client. */

export const ASSETS_IGNORE = ".assetsignore";

const HOST_CONFIGS = ["netlify.toml", "vercel.json", "ws-resources.json"];
const RULE_FILES = ["_headers", "_redirects"];

/** Matches the paths of rule files, including misspelled and misplaced ones. */
const RULE_FILE_LIKE =
  /(^_{0,2}(headers?|redirects?)|(^|\/)(_headers|_redirects|netlify\.toml|vercel\.json|ws-resources\.json))(\.txt|\.file)?$/i;

/** `role=:role` is a query parameter, not a condition. */
const ACCESS_RULE =
  /(?:^|[\s{,."'])(basic-auth(?=\s*["':=])|(?:roles?|sign|signed)(?=["']?\s*=(?!\s*["']?:))|(?:status|statuscode|action)["']?\s*[:=]\s*["']?(?:401|403|451|deny))/i;

/** Removes the files that must not be published, and returns warnings. Throws if an access rule would be lost. */
export async function applyHostConfigs(contents: Map<string, Blob>): Promise<string[]> {
  const warnings: string[] = [];
  const ignored = await ignorePatterns(contents);
  contents.delete(ASSETS_IGNORE);
  let skipped = 0;
  for (const [path, content] of contents) {
    if (RULE_FILES.includes(path)) continue;
    const hasRules = RULE_FILE_LIKE.test(normalize(path).trim());
    if (hasRules) checkAccessRules(path, await readLines(content));
    if (HOST_CONFIGS.includes(path)) {
      contents.delete(path);
      warnings.push(
        `${path} is not published, and its rules do not apply; \`wcdn deploy\` converts them`,
      );
    } else if (ignored.some((pattern) => pattern.test(`/${normalize(path)}`))) {
      contents.delete(path);
      skipped += 1;
    } else if (hasRules) {
      warnings.push(`${path} is published as an ordinary file, and its rules do not apply`);
    }
  }
  if (skipped > 0) warnings.push(`files skipped by .assetsignore or ws-resources.json: ${skipped}`);
  return warnings;
}

/** Returns whether the text of `_headers` has a `Basic-Auth` rule. */
export function hasPasswordRule(headers: string): boolean {
  return /^[ \t]*basic-auth\b/im.test(normalize(headers));
}

function checkAccessRules(path: string, lines: string[]): void {
  for (const [index, line] of lines.entries()) {
    const uncommented = line.replace(/("[^"]*"|'[^']*')|(?:^|\s)#.*/g, "$1");
    const rule = ACCESS_RULE.exec(uncommented)?.[1];
    if (!rule) continue;
    const advice =
      rule.toLowerCase() === "basic-auth"
        ? "move the rule to _headers in the site's root"
        : "remove the rule and the files that it protects";
    throw new TypeError(
      `${path} line ${index + 1} has an access rule (${rule}) that this deploy cannot enforce; ${advice}`,
    );
  }
}

async function ignorePatterns(contents: Map<string, Blob>): Promise<RegExp[]> {
  const lines = await readLines(contents.get(ASSETS_IGNORE));
  const patterns = lines
    .filter((line) => /^[^#]/.test(line))
    .map((line) => compile(ASSETS_IGNORE, line));
  const resources = (await readLines(contents.get("ws-resources.json"))).join("\n");
  if (!/\bignore["']?\s*:/.test(resources)) return patterns;
  let globs: string[];
  try {
    // These globs start at the root, and their `*` also matches folders.
    globs = (JSON.parse(resources).ignore ?? []).map((glob: string) =>
      glob
        .trim()
        .replace(/^(\.?\/)?/, "/")
        .replace(/\/\*(?!\*)/g, "/**/*"),
    );
  } catch (cause) {
    throw new TypeError("ws-resources.json is invalid; `ignore` must be a JSON list of strings", {
      cause,
    });
  }
  return [...patterns, ...globs.map((glob) => compile("ws-resources.json", glob))];
}

/** Compiles a gitignore pattern whose only wildcards are `*` and `**`. */
function compile(file: string, glob: string): RegExp {
  if (/^!|^\.\/|[?[{\\]/.test(glob)) {
    throw new TypeError(
      `${file} has the unsupported pattern ${glob}; use only names, * and **, or use \`wcdn deploy\``,
    );
  }
  const segments = glob
    .replace(/\/\*\*$/, "/*")
    .split("/")
    .filter(Boolean);
  const parts = segments.map((segment) =>
    segment === "**"
      ? "(/[^/]+)*"
      : `/${segment.replace(/[.+^$()|]/g, "\\$&").replace(/\*+/g, "[^/]*")}`,
  );
  const start = glob.slice(0, -1).includes("/") ? "^" : "";
  return new RegExp(start + parts.join("") + (glob.endsWith("/") ? "/" : "(/|$)"));
}

/** Decodes UTF-8, or UTF-16 with a byte order mark. */
export async function readText(content: Blob): Promise<string> {
  const bytes = new Uint8Array(await content.arrayBuffer());
  const encoding = bytes[0] === 0xff ? "utf-16le" : bytes[0] === 0xfe ? "utf-16be" : "utf-8";
  return new TextDecoder(encoding).decode(bytes);
}

async function readLines(content: Blob | undefined): Promise<string[]> {
  const text = content ? normalize(await readText(content)) : "";
  return text.split(/\r\n?|\n/).map((line) => line.trim());
}

/** Removes invisible characters, including the zero bytes of UTF-16 without a byte order mark. */
function normalize(text: string): string {
  return text
    .replace(/[\0\p{Cf}]/gu, "")
    .replace(/\p{Zs}/gu, " ")
    .normalize();
}
