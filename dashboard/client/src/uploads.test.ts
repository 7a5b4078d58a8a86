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
