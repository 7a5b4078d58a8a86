/** Status line of the Files page: totals, or warnings about quotas and failed or expiring files. */

import type { File, Vault } from "@wcdn/client";
import { escapeInvisible } from "@/format/escape";
import { byteQuantity, formatQuantity, percentQuantity } from "@/format/numbers";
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

export const DAY_MS = 86_400_000;

/** Days before expiry at which to warn, leaving enough time to store the files again. */
const EXPIRY_WARNING_DAYS = 14;

const QUOTA_WARNING_RATIO = 0.9;

const { statusText } = words;

const joinSentences = (lines: readonly string[]) => lines.map((line) => `${line}.`).join(" ");

export function filesStatus(
  { vaults, vault, files = [], isTrash }: FilesStatusInput,
  now = Date.now(),
): PageStatus {
  if (isTrash) return { tone: "ok", summary: statusText.trash };
  const visibleVaults = vault ? [vault] : (vaults ?? []);
  const full = visibleVaults.find(
    (vault) => vault.maxBytes && vault.bytes >= vault.maxBytes * QUOTA_WARNING_RATIO,
  );
  const warnings: string[] = [];
  const failed = files.filter(({ status }) => status === "failed").length;
  if (failed > 0) warnings.push(statusText.failed(failed));
  const notRenewed = files.filter(({ skipsRenewal }) => vault && (!vault.renew || skipsRenewal));
  const expiringCount = notRenewed.filter((file) => expiresSoon(file, now)).length;
  if (expiringCount > 0) warnings.push(statusText.expiring(expiringCount, EXPIRY_WARNING_DAYS));
  if (full?.maxBytes) {
    const ratio = formatQuantity(percentQuantity(Math.min(1, full.bytes / full.maxBytes)));
    const detail = joinSentences(warnings) || statusText.nearQuotaDetail;
    return {
      tone: "warn",
      summary: statusText.nearQuota(escapeInvisible(full.name), ratio),
      detail,
    };
  }
  const [first, ...others] = warnings;
  if (first) return { tone: "warn", summary: first, detail: joinSentences(others) };
  if (vault) {
    const count = words.fileCount(vault.files);
    const summary = statusText.oneVault(
      escapeInvisible(vault.name),
      count,
      formatQuantity(byteQuantity(vault.bytes)),
    );
    return {
      tone: "ok",
      summary,
      ...(vault.encrypted && { detail: statusText.encrypted }),
    };
  }
  if (!vaults) return { tone: "ok", summary: "" };
  if (vaults.length === 0) return { tone: "ok", summary: statusText.none };
  const sum = (getValue: (vault: Vault) => number) =>
    vaults.reduce((all, vault) => all + getValue(vault), 0);
  const count = words.fileCount(sum((vault) => vault.files));
  return {
    tone: "ok",
    summary: statusText.allVaults(
      count,
      vaults.length,
      formatQuantity(byteQuantity(sum((vault) => vault.bytes))),
    ),
  };
}

/** Summarizes the loaded files of a list that is filtered by expiry. */
export function expiryFilterStatus(
  { vaults = [], files }: FilesStatusInput,
  days: number,
  hasMore: boolean,
): PageStatus {
  if (!files) return { tone: "ok", summary: "" };
  const summary = words.expiry.summary(files.length, hasMore, days);
  const notRenewed = new Set(vaults.filter(({ renew }) => !renew).map(({ id }) => id));
  const atRisk = files.filter((file) => file.skipsRenewal || notRenewed.has(file.vaultId)).length;
  if (atRisk === 0) return { tone: "ok", summary };
  return { tone: "warn", summary, detail: words.expiry.atRisk(atRisk) };
}

/** Returns whether a file's storage on Walrus is about to expire. */
export function expiresSoon({ status, endsAt }: File, now = Date.now()): boolean {
  return (
    status === "certified" &&
    endsAt != null &&
    Date.parse(endsAt) - now < EXPIRY_WARNING_DAYS * DAY_MS
  );
}
