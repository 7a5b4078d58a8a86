/** Labels and notices for encrypted vaults and files. */

import { ApiError, type Vault } from "@wcdn/client";
import { Lock } from "lucide-react";
import { Notice } from "@/ui/notice";
import { words } from "./words";

const { encryption: text } = words;

/** What decides whether a vault's new files are encrypted. Only "optional" leaves the choice to the user. */
type EncryptionRule = "endToEnd" | "requested" | "automatic" | "optional";

/** Returns the rule that applies to a vault, or to a new one, with this access mode. */
export function encryptionRule(vault: Vault | undefined, access: string): EncryptionRule {
  if (vault?.encrypted) return "endToEnd";
  if (vault?.serverSideEncryption && !vault.automaticEncryption) return "requested";
  // A site's password decides whether its files are secret, and not the access mode.
  return access === "public" || vault?.hostedSite ? "optional" : "automatic";
}

export function describeEncryption(vault: Vault): string {
  const { encrypted, serverSideEncryption, automaticEncryption } = vault;
  if (encrypted) return text.endToEnd;
  if (automaticEncryption) return text.whileNotPublic;
  return serverSideEncryption ? text.serverSide : text.none;
}

export function EncryptedIcon() {
  return <Lock aria-label={words.encrypted} className="flex-none text-muted-foreground" />;
}

/** Warns about files that were stored before encryption was enabled. */
export function PlainTextNotice({ count }: { count: number | undefined }) {
  return count ? <Notice tone="warn">{text.plainTextFiles(count)}</Notice> : null;
}

/** Gives the next step if a request failed because the master key is missing or wrong. */
export function MasterKeyNotice({ error }: { error: Error | null }) {
  if (!(error instanceof ApiError) || error.code !== "MASTER_KEY_UNAVAILABLE") return null;
  return <Notice tone="warn">{text.noMasterKey}</Notice>;
}
