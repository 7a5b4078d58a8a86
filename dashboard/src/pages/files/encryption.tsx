/** Labels and notices for encrypted vaults and files. */

import { ApiError, type Vault } from "@wcdn/client";
import { Lock } from "lucide-react";
import { Notice } from "@/ui/notice";
import { words } from "./words";

const { encryption: text } = words;

export function describeEncryption({ encrypted, serverSideEncryption }: Vault): string {
  if (encrypted) return text.endToEnd;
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
