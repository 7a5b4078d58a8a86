import { expect, it } from "vitest";
import { Client } from "./client.js";

function file(status: string, served = ["eu", "us"]) {
  return { id: "fil_1", vault: "v", name: "n", status, urls: { eu: "", us: "" }, served };
}

it("polls after the control plane's deadline, through transient errors only", async () => {
  const responses = [
    Response.json({ files: [file("received")] }),
    Response.json(file("storing")),
    new Response(null, { status: 503 }),
    Response.json(file("certified")),
    new Response(null, { status: 403 }),
  ];
  const urls: string[] = [];
  const client = new Client({
    fetch: async (url) => responses[urls.push(String(url)) - 1] as Response,
  });
  const stored = await client.upload("v", "x", "n", { wait: 600 });
  expect(stored.status).toBe("certified");
  expect(urls.slice(0, 2)).toEqual([
    "/api/v1/files?wait=25000ms",
    "/api/v1/files/fil_1?wait=25000ms",
  ]);
  await expect(client.waitForFile(stored)).rejects.toMatchObject({ status: 403 });
});

it("polls until every region serves the file", async () => {
  const bodies = [{ files: [file("certified", [])] }, file("certified", ["eu"]), file("certified")];
  const client = new Client({ fetch: async () => Response.json(bodies.shift()) });
  expect((await client.upload("v", "x", "n", { wait: 600 })).served).toEqual(["eu", "us"]);
});

it("polls until every region serves a split file", async () => {
  const split = { split: true, urls: {}, urlsByName: { eu: "", us: "" } };
  const bodies = [
    { files: [{ ...file("certified", []), ...split }] },
    { ...file("certified"), ...split },
  ];
  const client = new Client({ fetch: async () => Response.json(bodies.shift()) });
  expect((await client.upload("v", "x", "n", { wait: 600 })).served).toEqual(["eu", "us"]);
});

it("rejects streams, promises and other objects before any request", async () => {
  let requests = 0;
  const client = new Client({ fetch: async () => Response.json(requests++) });
  for (const content of [new ReadableStream(), Promise.resolve("x"), {}, [1], 1, null, undefined]) {
    const upload = client.upload("v", content as never, "n");
    await expect(upload).rejects.toThrow(TypeError);
    await expect(upload).rejects.toThrow("pass a Blob, ArrayBuffer");
  }
  for (const name of [undefined, "", { wait: 10 }]) {
    await expect(client.upload("v", "./a.txt", name as never)).rejects.toThrow("name is missing");
  }
  expect(requests).toBe(0);
});

it("uploads the bytes of a buffer or a view", async () => {
  const sent: string[] = [];
  const client = new Client({
    fetch: async (_, request) => {
      const form = request?.body as FormData;
      sent.push(await (form.get("file") as Blob).text());
      return Response.json({ files: [file("received")] });
    },
  });
  const { buffer } = new Uint8Array([97, 98, 99]);
  for (const content of [buffer, new DataView(buffer, 1), new Uint8Array(buffer, 2)]) {
    await client.upload("v", content, "n");
  }
  expect(sent).toEqual(["abc", "bc", "c"]);
});

it("sends stored headers and the number of remaining files before the file", async () => {
  let fields: unknown[] = [];
  const client = new Client({
    fetch: async (_, request) => {
      const form = request?.body as FormData;
      fields = [...form].slice(1, -1);
      return Response.json({ files: [file("received")] });
    },
  });
  await client.upload("v", "x", "n", { headers: { Expires: "0" }, remainingFiles: 0 });
  expect(fields).toEqual([
    ["header", "Expires: 0"],
    ["remainingFiles", "0"],
  ]);
  await client.upload("v", "x", "n");
  expect(fields).toEqual([]);
});

it("uploads a risky file only if the caller accepts its risks", async () => {
  const sent: unknown[] = [];
  const risks = [{ field: "allow", value: ".env" }];
  const client = new Client({
    fetch: async (_, request) => {
      const form = request?.body as FormData;
      sent.push([...form].map(([name, value]) => (name === "file" ? name : `${name}=${value}`)));
      return form.has("allow")
        ? Response.json({ files: [file("received")] })
        : Response.json({ error: { code: "RISKS_NOT_ACCEPTED", risks } }, { status: 409 });
    },
  });
  await expect(client.upload("v", "x", ".env")).rejects.toMatchObject({ risks });
  await client.upload("v", "x", ".env", { allow: [".env"], accept: ["unsupported-rule"] });
  expect(sent).toEqual([
    ["vault=v", "file"],
    ["vault=v", "allow=.env", "accept=unsupported-rule", "file"],
  ]);
});

it("reviews a long list in pages that each have the rules", async () => {
  const pages: unknown[] = [];
  const client = new Client({
    fetch: async (_, request) => {
      const { files, redirects } = JSON.parse(request?.body as string);
      pages.push([files.length, files[0].name, redirects]);
      const risks = [{ subject: "_redirects line 1" }, { subject: files.at(-1).name }];
      return Response.json({ review: { risks, accepted: [], skipped: [] }, warnings: ["w"] });
    },
  });
  const content = new Blob(["/a /b"]);
  const names = [...Array.from({ length: 5_001 }, (_, n) => `f${n}`), "_redirects"];
  const files = names.map((name) => ({ name, content }));
  const { review, warnings } = await client.reviewUpload("v", files);
  expect(pages).toEqual([
    [5_001, "_redirects", "/a /b"],
    [2, "_redirects", "/a /b"],
  ]);
  expect(review.risks.map(({ subject }) => subject)).toEqual([
    "_redirects line 1",
    "f4999",
    "f5000",
  ]);
  expect(warnings).toEqual(["w"]);
});
