/** Sorts the files of a deploy into content and rule files. Mirrors `site_files.py` in the Python client. */

import type { NewDeploy } from "./generated/schemas.js";
import { checkContent } from "./uploads.js";

/** One file of a site. */
export interface SiteFile {
  /** Path below the site's root, such as "assets/app.js". */
  path: string;
  content: Blob | Uint8Array | string;
}

/** Files at the site's root that the control plane applies, and does not publish. */
export const CONFIG_FILES: readonly string[] = [
  "netlify.toml",
  "vercel.json",
  "ws-resources.json",
  ".assetsignore",
];

/** Matches the paths of misspelled and misplaced rule files. */
const RULE_FILE_LIKE =
  /(^_{0,2}(headers?|redirects?)|(^|\/)(_headers|_redirects|netlify\.toml|vercel\.json|ws-resources\.json))(\.txt|\.file)?$/i;

/** `role=:role` is a query parameter, not a condition. */
const ACCESS_RULE =
  /(?:^|[\s{,."'])(basic-auth(?=\s*["':=])|(?:roles?|sign|signed)(?=["']?\s*=(?!\s*["']?:))|(?:status|statuscode|action)["']?\s*[:=]\s*["']?(?:401|403|451|deny))/i;

/** Skips hidden files, and separates the rule files from the content. */
export async function collect(files: Iterable<SiteFile>) {
  const contents = new Map<string, Blob>();
  for (const { path: name, content } of files) {
    // The control plane names the missing files in NFC.
    const path = name.normalize();
    if (isSkippedAsHidden(path)) continue;
    checkContent(content);
    if (contents.has(path)) throw new TypeError(`the path ${path} is listed twice`);
    contents.set(
      path,
      content instanceof Blob ? content : new Blob([content as Uint8Array<ArrayBuffer> | string]),
    );
  }
  const take = async (path: string) => {
    const content = contents.get(path);
    contents.delete(path);
    return content ? readText(content) : null;
  };
  const rules: Pick<NewDeploy, "redirects" | "headers" | "configs"> = {
    redirects: await take("_redirects"),
    headers: await take("_headers"),
  };
  for (const name of CONFIG_FILES) {
    const content = await take(name);
    if (content !== null) rules.configs = [...(rules.configs ?? []), { name, content }];
  }
  for (const [path, content] of contents) {
    if (RULE_FILE_LIKE.test(normalize(path).trim())) {
      checkMisplacedRules(path, await readText(content));
    }
  }
  return { contents, rules };
}

/** Returns whether a deploy skips a path because it is hidden. */
export function isSkippedAsHidden(path: string): boolean {
  if (CONFIG_FILES.includes(path)) return false;
  const segments = path.replace(/^\.well-known\//, "").split("/");
  // The control plane rejects "." and "..", so those files are not dropped silently.
  return segments.some((segment) => segment.startsWith(".") && !/^\.\.?$/.test(segment));
}

/** Decodes UTF-8, or UTF-16 with a byte order mark. */
export async function readText(content: Blob): Promise<string> {
  const bytes = new Uint8Array(await content.arrayBuffer());
  const encoding = bytes[0] === 0xff ? "utf-16le" : bytes[0] === 0xfe ? "utf-16be" : "utf-8";
  return new TextDecoder(encoding).decode(bytes);
}

/** Rejects an access rule in a file that is published as content. The review sees only the name of such a file. */
function checkMisplacedRules(path: string, text: string): void {
  const lines = normalize(text).split(/\r\n?|\n/);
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

/** Removes invisible characters, including the zero bytes of UTF-16 without a byte order mark. */
function normalize(text: string): string {
  return text.replace(/[\0\p{Cf}]/gu, "").replace(/\p{Zs}/gu, " ");
}
