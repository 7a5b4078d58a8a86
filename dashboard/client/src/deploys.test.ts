import { expect, it } from "vitest";
import { Client } from "./client.js";
import { DeployFailed } from "./errors.js";

const HELLO_DIGEST = "ea8f163db38682925e4491c5e58d4bb3506ef8c14eb78a86e908c5624a67200f";

/** Returns a client whose control plane lacks every file that starts with "new", and reports `stored` for the deploy. */
function mock(stored: object, instantError?: string, created: object = {}) {
  const sent = { manifest: undefined as unknown, batches: [] as number[], published: false };
  const respond = (url: string, body: unknown) => {
    if (url.endsWith("/deploys")) {
      const manifest = JSON.parse(body as string) as { files: { path: string }[] };
      sent.manifest = manifest;
      const missing = manifest.files.filter(({ path }) => path.startsWith("new"));
      const uploads = missing.map(({ path }) => ({ path, uploadName: `u/${path}` }));
      return { id: "d1", missing: uploads, warnings: [], review: { risks: [] }, ...created };
    }
    if (url.endsWith("/files")) return sent.batches.push((body as FormData).getAll("file").length);
    if (url.endsWith("/d1")) return { id: "d1", site: "blog", missingFiles: 0, ...stored };
    if (url.includes("/changes/")) return { settled: true };
    sent.published ||= url.includes("/publish");
    return { vaultId: "v1", change: { id: "c1" } };
  };
  const client = new Client({
    fetch: async (url, request) =>
      instantError && String(url).endsWith("?instant=true")
        ? Response.json({ error: { code: instantError } }, { status: 409 })
        : Response.json(respond(String(url), request?.body)),
  });
  return { client, sent };
}

it("does not go live because the branch is empty", async () => {
  const { client, sent } = mock({ state: "ready" });
  const files = [{ path: "index.html", content: "hello" }];
  await expect(client.deploy("blog", files, { branch: "" })).rejects.toThrow("branch is empty");
  expect(sent.manifest).toBeUndefined();
});

it("skips hidden files, and sends rule files as rules", async () => {
  const { client, sent } = mock({ state: "ready" });
  const kept = ["index.html", ".well-known/a", "./left-to-the-server"];
  const paths = [...kept, ".env", "a/.git/config", ".well-known/.b", "_redirects"];
  await client.deploy(
    "blog",
    paths.map((path) => ({ path, content: "hello" })),
  );
  expect(sent.manifest).toMatchObject({
    files: kept.map((path) => ({ path, digest: HELLO_DIGEST, size: 5 })),
    redirects: "hello",
    headers: null,
  });
  expect(sent.batches).toEqual([]);
});

it("sends paths in NFC, as the control plane reports them", async () => {
  const { client, sent } = mock({ state: "ready" });
  await client.deploy("blog", [{ path: "Ma\u0308rz", content: "" }]);
  expect(sent.manifest).toMatchObject({ files: [{ path: "M\u00e4rz" }] });
});

it("uploads only missing files, in batches", async () => {
  const { client, sent } = mock({ state: "ready" });
  const paths = ["index.html", ...Array.from({ length: 60 }, (_, n) => `new${n}`)];
  const stages = new Set<string>();
  const result = await client.deploy(
    "blog",
    paths.map((path) => ({ path, content: path })),
    { onProgress: ({ stage }) => stages.add(stage) },
  );
  expect(sent.batches).toEqual([50, 10]);
  expect(result).toMatchObject({ uploaded: 60, receipt: { settled: true } });
  expect([...stages]).toEqual(["hashing", "uploading", "storing", "publishing"]);
});

it.each([
  [{ state: "failed", problem: "the wallet is empty" }, "the wallet is empty"],
  [{ state: "uploading", missingFiles: 1 }, "changed or were deleted"],
  [{ state: "uploading", storingFiles: 1 }, "still being stored"],
])("does not publish a deploy that is %o", async (stored, reason) => {
  const { client, sent } = mock(stored);
  const deploying = client.deploy("blog", [{ path: "index.html", content: "" }], { timeout: 0 });
  await expect(deploying).rejects.toThrow(DeployFailed);
  await expect(deploying).rejects.toThrow(reason);
  expect(sent.published).toBe(false);
});

it("publishes an instant deploy before it is stored, or else waits for Walrus", async () => {
  const deploy = (state: string, instantError?: string) =>
    mock({ state }, instantError).client.deploy("blog", [], { instant: true, timeout: 0 });
  await deploy("uploading");
  await deploy("ready", "DEPLOY_NOT_READY");
  await expect(deploy("uploading", "DEPLOY_NOT_READY")).rejects.toThrow("still being stored");
  await expect(deploy("ready", "DEPLOY_CONFLICT")).rejects.toMatchObject({ status: 409 });
});

it("sends the same rules and acceptances to a review and to a deploy", async () => {
  const risks = [{ kind: "private-file", subject: "a.js", field: "allow", value: "a.js" }];
  const bodies: unknown[] = [];
  const client = new Client({
    fetch: async (url, request) => {
      if (request?.body) bodies.push(JSON.parse(request.body as string));
      return String(url).endsWith("/deploys")
        ? Response.json({ error: { code: "RISKS_NOT_ACCEPTED", risks } }, { status: 409 })
        : Response.json({ review: { risks } });
    },
  });
  const files = [
    { path: "a.js", content: "hello" },
    { path: "_headers", content: "/*" },
    { path: "netlify.toml", content: Buffer.from("\ufeff[build]", "utf16le") },
    { path: ".assetsignore", content: "!a" },
  ];
  const options = { spa: true, allow: ["b"], accept: ["dropped-passwords"] };
  expect((await client.reviewDeploy("blog", files, options)).review.risks).toEqual(risks);
  await expect(client.deploy("blog", files, options)).rejects.toMatchObject({ risks });
  const expected = {
    files: [{ path: "a.js" }],
    headers: "/*",
    configs: [
      { name: "netlify.toml", content: "[build]" },
      { name: ".assetsignore", content: "!a" },
    ],
    ...options,
  };
  expect(bodies).toMatchObject([expected, expected]);
});

it("reports an overtaken deploy, even if it lacks files", async () => {
  const client = new Client({
    fetch: async (url) =>
      String(url).endsWith("/publish")
        ? Response.json({ error: { code: "DEPLOY_CONFLICT" } }, { status: 409 })
        : Response.json({ id: "d1", missing: [], review: {}, state: "overtaken", missingFiles: 1 }),
  });
  await expect(client.deploy("blog", [])).rejects.toMatchObject({ code: "DEPLOY_CONFLICT" });
});

it.each([
  ["_headers.txt", "/*\n Basic-Auth: a:b"],
  ["a/_redirects", "/* /a 200! Role=admin"],
  ["a/netlify.toml", "signed = 'KEY'"],
  ["Vercel.json", '{"key": "Basic-Auth"}'],
])("fails if an access rule in the misplaced file %s would be lost", async (path, text) => {
  const { client, sent } = mock({ state: "ready" });
  for (const content of [text, Uint8Array.from(Buffer.from(`\ufeff${text}`, "utf16le"))]) {
    await expect(client.deploy("blog", [{ path, content }], { allow: [path] })).rejects.toThrow(
      path,
    );
  }
  expect(sent.manifest).toBeUndefined();
});

it("uploads nothing to a control plane that did not review the deploy", async () => {
  const { client, sent } = mock({ state: "ready" }, undefined, { review: undefined });
  const deploying = client.deploy("blog", [{ path: "new.html", content: "" }]);
  await expect(deploying).rejects.toThrow("too old to review");
  expect(sent).toMatchObject({ batches: [], published: false });
});
