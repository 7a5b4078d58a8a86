import { expect, it } from "vitest";
import { Client } from "./client.js";
import { uploadToUrl } from "./upload-urls.js";

it("resumes at the saved offset after a dropped connection", async () => {
  let saved = "";
  const requests: string[] = [];
  const server: typeof fetch = async (url, request) => {
    requests.push(`${request?.method} ${url}`);
    if (request?.body instanceof Blob) saved += await request.body.text();
    if (requests.length === 2) {
      saved = saved.slice(0, 3);
      throw new TypeError("connection reset");
    }
    const headers = { location: "/u/1", "upload-offset": String(saved.length) };
    return Response.json({ file: { size: saved.length } }, { headers });
  };
  const file = await uploadToUrl("/u", new Blob(["abcdefg"]), { chunkBytes: 4, fetch: server });
  expect(file.size).toBe(7);
  expect(saved).toBe("abcdefg");
  expect(requests).toEqual(["POST /u", "PATCH /u/1", "HEAD /u/1", "PATCH /u/1", "GET /u"]);
});

it("does not retry a used URL", async () => {
  const error = { code: "UPLOAD_URL_USED" };
  const server = async () => Response.json({ error }, { status: 409 });
  await expect(uploadToUrl("/u", new Blob(["a"]), { fetch: server })).rejects.toMatchObject(error);
});

it("completes the URL if the control plane has no public URL", async () => {
  const server = async () => Response.json({ path: "/api/v1/upload-urls/t", url: null });
  const client = new Client({ url: "https://control.example", fetch: server });
  const { url } = await client.createUploadUrl({ vault: "v", name: "n", maxBytes: 1 });
  expect(url).toBe("https://control.example/api/v1/upload-urls/t");
});
