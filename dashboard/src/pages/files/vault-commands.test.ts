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
  access: "private",
  site: false,
  compress: false,
  maxBytes: null,
  renew: true,
  epochs: null,
};

it("a line makes the vault that the form describes", () => {
  expect(createVaultCommand(values)).toBe("wcdn vaults create NAME");
  const all = { access: "key", site: true, maxBytes: 5e10, renew: false, epochs: 12 };
  expect(createVaultCommand({ ...values, ...all, name: "it's" })).toBe(
    "wcdn vaults create 'it'\\''s' --access key --website --renew=false --epochs 12 --max-bytes 50000000000B",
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
  expect(updateVaultCommand(vault, { ...same, renew: false })).toBe(
    "wcdn vaults update photos --renew=false",
  );
  expect(updateVaultCommand(vault, { ...values, name: "my photos", access: "public" })).toBe(
    "wcdn vaults update photos --name 'my photos' --access public --website=false --epochs 0 --max-bytes 0",
  );
});

it("requests encryption for a vault that becomes public, although it is encrypted now", () => {
  const vault = { ...values, name: "a", serverSideEncryption: true } as Vault;
  const opened = { ...values, name: "a", access: "public", serverSideEncryption: true } as const;
  expect(updateVaultCommand(vault, opened)).toBe(
    "wcdn vaults update a --access public --server-side-encryption",
  );
});
