/** Copyable code examples that call the API. */

export type ExampleLanguage = "curl" | "typescript" | "python";
export type ExampleTask = "nodes" | "purge" | "upload";

export const LANGUAGES = [
  ["curl", "curl"],
  ["typescript", "TypeScript"],
  ["python", "Python"],
] as const;

const SAMPLE_BLOB_ID = "wXZPZKidoGyM9Bn0sjQw0jeHb6hoFFGiCGEnhwCX0b8";

/** Returns an example that contains `key` if given, and otherwise reads the key from the environment. */
export function buildApiExample(
  language: ExampleLanguage,
  task: ExampleTask,
  url: string,
  key?: string,
): string {
  return { curl: curlExample, typescript: typescriptExample, python: pythonExample }[language](
    task,
    url,
    key,
  );
}

function curlExample(task: ExampleTask, url: string, key?: string): string {
  const header = key ? `'X-API-Key: ${key}'` : '"X-API-Key: $WCDN_API_KEY"';
  const prefix = `curl -H ${header}`;
  const calls = {
    nodes: `${prefix} ${url}/api/v1/nodes`,
    purge: `${prefix} -X DELETE ${url}/api/v1/cache/${SAMPLE_BLOB_ID}`,
    upload: `${prefix} -F vault=photos -F file=@cat.jpg \\\n  ${url}/api/v1/files`,
  };
  return calls[task];
}

function typescriptExample(task: ExampleTask, url: string, key?: string): string {
  const calls = {
    nodes: `const { items } = await wcdn.call("listNodes");
for (const { node, region, state } of items) console.log(node, region, state);`,
    purge: `await wcdn.call("purgeOne", { id: "${SAMPLE_BLOB_ID}" });`,
    upload: `const body = new FormData();
body.set("vault", "photos");
body.set("file", new Blob([await readFile("cat.jpg")]), "cat.jpg");
await wcdn.call("uploadFiles", { body });`,
  };
  const fsImport = task === "upload" ? 'import { readFile } from "node:fs/promises";\n' : "";
  const text = key ? JSON.stringify(key) : "process.env.WCDN_API_KEY";
  return `${fsImport}import { Client } from "@wcdn/client";

const wcdn = new Client({ url: "${url}", key: ${text} });
${calls[task]}`;
}

function pythonExample(task: ExampleTask, url: string, key?: string): string {
  const calls = {
    nodes: `for node in wcdn.list_nodes()["items"]:
    print(node["node"], node["region"], node["state"])`,
    purge: `wcdn.purge_one("${SAMPLE_BLOB_ID}")`,
    upload: `wcdn.upload("photos", "cat.jpg")`,
  };
  const text = key ? JSON.stringify(key) : 'os.environ["WCDN_API_KEY"]';
  return `${key ? "" : "import os\n"}from wcdn import Client

wcdn = Client("${url}", key=${text})
${calls[task]}`;
}
