import { expect, it } from "vitest";
import { Client } from "./client.js";
import type { LinkImage } from "./generated/schemas.js";
import type { FileTarget, FolderTarget } from "./sign-targets.js";
import { signFileOffline, signFolderOffline } from "./signing.js";

const secret = { secret: "ab".repeat(32), number: 1 };

function recordingClient() {
  const bodies: unknown[] = [];
  const client = new Client({
    fetch: async (_url, init) => {
      bodies.push(JSON.parse(String(init?.body)));
      return Response.json({});
    },
  });
  return { client, bodies };
}

it.each([undefined, null, "", "/", "users/", "users//a", "/a", "a/../b", 7])(
  "does not sign %j as a file",
  async (path) => {
    const { client, bodies } = recordingClient();
    const target = { vault: "v", path } as FileTarget;
    await expect(client.signFile(target)).rejects.toThrow(/^path /);
    await expect(signFileOffline(secret, target)).rejects.toThrow(/^path /);
    expect(bodies).toEqual([]);
  },
);

it.each([
  {},
  { path: "" },
  { path: "/" },
  { path: "users" },
  { path: "users//" },
  { wholeVault: "false" },
  { path: "users/", wholeVault: true },
])("does not sign %j as a folder", async (fields) => {
  const { client, bodies } = recordingClient();
  const target = { vault: "v", ...fields } as FolderTarget;
  await expect(client.signFolder(target)).rejects.toThrow(/path /);
  await expect(signFolderOffline(secret, target)).rejects.toThrow(/path /);
  expect(bodies).toEqual([]);
});

it("states what a folder's URL covers, and rejects an empty network", async () => {
  const { client, bodies } = recordingClient();
  await client.signFile({ vault: "v", path: "a", expiresIn: "1m" });
  await client.signFolder({ vault: "v", path: "a/" });
  await client.signFolder({ vault: "v", wholeVault: true });
  await expect(client.signFile({ vault: "v", path: "a", network: "" })).rejects.toThrow("network");
  expect(bodies).toEqual([
    { vault: "v", path: "a", expiresIn: "1m" },
    { vault: "v", path: "a/", covers: "folder" },
    { vault: "v", path: "", covers: "vault" },
  ]);
});

it.each([
  { width: 0 },
  { height: 1.5 },
  { fit: "fill" },
  { fit: "cover" },
  { format: "" },
  { widht: 64 },
])("rejects the image options %j", async (image) => {
  const target = { vault: "v", path: "a", image: image as LinkImage };
  await expect(signFileOffline(secret, target)).rejects.toThrow(/^image\./);
});
