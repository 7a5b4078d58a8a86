/** Status line of the Files page: totals, or warnings about quotas and failed or expiring files. */

import type { File, Vault } from "@wcdn/client";
import { escapeInvisible } from "@/format/escape";
import { bytes, formatQuantity, percent } from "@/format/numbers";
import type { PageStatus } from "@/ui/page-header";
import { words } from "./words";

export interface FilesStatusInput {
  vaults?: readonly Vault[] | undefined;
  /** The selected vault. */
  vault?: Vault | undefined;
  /** The vault's files that are loaded so far. */
  files?: readonly File[] | undefined;
  isTrash?: boolean;
}

const DAY_MS = 86_400_000;

/** Days before expiry at which to warn, leaving enough time to store the files again. */
const EXPIRY_WARNING_DAYS = 14;

const QUOTA_WARNING_RATIO = 0.9;

const { say } = words;

const sentences = (lines: readonly string[]) => lines.map((line) => `${line}.`).join(" ");

export function filesStatus(
  { vaults, vault, files = [], isTrash }: FilesStatusInput,
  now = Date.now(),
): PageStatus {
  if (isTrash) return { tone: "ok", sentence: say.trash };
  const shown = vault ? [vault] : (vaults ?? []);
  const full = shown.find((it) => it.maxBytes && it.bytes >= it.maxBytes * QUOTA_WARNING_RATIO);
  const troubles: string[] = [];
  const failed = files.filter(({ status }) => status === "failed").length;
  if (failed > 0) troubles.push(say.failed(failed));
  const ending = vault && !vault.renew ? files.filter((file) => expiresSoon(file, now)).length : 0;
  if (ending > 0) troubles.push(say.ending(ending, EXPIRY_WARNING_DAYS));
  if (full?.maxBytes) {
    const share = formatQuantity(percent(Math.min(1, full.bytes / full.maxBytes)));
    const detail = sentences(troubles) || say.fullDetail;
    return { tone: "warn", sentence: say.full(escapeInvisible(full.name), share), detail };
  }
  const [first, ...others] = troubles;
  if (first) return { tone: "warn", sentence: first, detail: sentences(others) };
  if (vault) {
    const count = words.fileCount(vault.files);
    const sentence = say.one(
      escapeInvisible(vault.name),
      count,
      formatQuantity(bytes(vault.bytes)),
    );
    return { tone: "ok", sentence, ...(vault.encrypted && { detail: say.sealed }) };
  }
  if (!vaults) return { tone: "ok", sentence: "" };
  if (vaults.length === 0) return { tone: "ok", sentence: say.none };
  const sum = (of: (vault: Vault) => number) => vaults.reduce((all, it) => all + of(it), 0);
  const count = words.fileCount(sum((it) => it.files));
  return {
    tone: "ok",
    sentence: say.all(count, vaults.length, formatQuantity(bytes(sum((it) => it.bytes)))),
  };
}

/** Returns whether a file's storage on Walrus is about to expire. */
export function expiresSoon({ status, endsAt }: File, now = Date.now()): boolean {
  return (
    status === "certified" &&
    endsAt != null &&
    Date.parse(endsAt) - now < EXPIRY_WARNING_DAYS * DAY_MS
  );
}
