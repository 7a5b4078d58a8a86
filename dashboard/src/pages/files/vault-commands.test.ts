import type { Vault } from "@wcdn/client";
import { expect, it } from "vitest";
import {
  createEncryptedVaultCommand,
  createVaultCommand,
  updateVaultCommand,
  type VaultFormValues,
} from "./vault-commands";

const values: VaultFormValues = {
  name: "",
  access: "public",
  site: false,
  compress: false,
  maxBytes: null,
  renew: false,
  epochs: null,
};

it("a line makes the vault that the form describes", () => {
  expect(createVaultCommand(values)).toBe("wcdn vaults create NAME");
  const all = { access: "key", site: true, maxBytes: 5e10, renew: true, epochs: 12 };
  expect(createVaultCommand({ ...values, ...all, name: "it's" })).toBe(
    "wcdn vaults create 'it'\\''s' --access key --website --renew --epochs 12 --max-bytes 50000000000B",
  );
  expect(createVaultCommand({ ...values, name: "-x", site: true })).toBe(
    "wcdn vaults create --website -- '-x'",
  );
  expect(createEncryptedVaultCommand("my notes")).toBe("wcdn vaults create 'my notes' --encrypted");
});

it("a line changes what the form changes, and nothing else", () => {
  const vault = { ...values, name: "photos", site: true, maxBytes: 5e10, epochs: 12 } as Vault;
  const same = { ...values, name: "photos", site: true, maxBytes: 5e10, epochs: 12 };
  expect(updateVaultCommand(vault, same)).toBe("");
  expect(updateVaultCommand(vault, { ...same, compress: true })).toBe(
    "wcdn vaults update photos --compress",
  );
  expect(updateVaultCommand(vault, { ...same, renew: true })).toBe(
    "wcdn vaults update photos --renew",
  );
  expect(updateVaultCommand(vault, { ...values, name: "my photos", access: "private" })).toBe(
    "wcdn vaults update photos --name 'my photos' --access private --website=false --epochs 0 --max-bytes 0",
  );
});

it("states public access for a vault with server-side encryption, whose default is private", () => {
  expect(createVaultCommand({ ...values, serverSideEncryption: true })).toBe(
    "wcdn vaults create NAME --access public --server-side-encryption",
  );
});
