/** The sentence of files: how much there is, and what will be lost if nobody looks. */

import type { File, Vault } from "@wcdn/client";
import { bytes, percent, text } from "@/format/numbers";
import { visible } from "@/format/visible";
import type { Said } from "@/ui/page-header";
import { words } from "./words";

export interface Known {
  vaults?: readonly Vault[] | undefined;
  /** The one that is shown. */
  vault?: Vault | undefined;
  /** Those of its files that are known by now. */
  files?: readonly File[] | undefined;
  isTrash?: boolean;
}

const DAY_MS = 86_400_000;

/** Long enough to store files again. */
const SOON_DAYS = 14;

const FULL = 0.9;

const { say } = words;

const sentences = (lines: readonly string[]) => lines.map((line) => `${line}.`).join(" ");

export function holdings({ vaults, vault, files = [], isTrash }: Known, now = Date.now()): Said {
  if (isTrash) return { tone: "ok", sentence: say.trash };
  const shown = vault ? [vault] : (vaults ?? []);
  const full = shown.find((it) => it.maxBytes && it.bytes >= it.maxBytes * FULL);
  const troubles: string[] = [];
  const failed = files.filter(({ status }) => status === "failed").length;
  if (failed > 0) troubles.push(say.failed(failed));
  const ending = vault && !vault.renew ? files.filter((file) => endsSoon(file, now)).length : 0;
  if (ending > 0) troubles.push(say.ending(ending, SOON_DAYS));
  if (full?.maxBytes) {
    const share = text(percent(Math.min(1, full.bytes / full.maxBytes)));
    const detail = sentences(troubles) || say.fullDetail;
    return { tone: "warn", sentence: say.full(visible(full.name), share), detail };
  }
  const [first, ...others] = troubles;
  if (first) return { tone: "warn", sentence: first, detail: sentences(others) };
  if (vault) {
    const count = words.fileCount(vault.files);
    const sentence = say.one(visible(vault.name), count, text(bytes(vault.bytes)));
    return { tone: "ok", sentence, ...(vault.encrypted && { detail: say.sealed }) };
  }
  if (!vaults) return { tone: "ok", sentence: "" };
  if (vaults.length === 0) return { tone: "ok", sentence: say.none };
  const sum = (of: (vault: Vault) => number) => vaults.reduce((all, it) => all + of(it), 0);
  const count = words.fileCount(sum((it) => it.files));
  return {
    tone: "ok",
    sentence: say.all(count, vaults.length, text(bytes(sum((it) => it.bytes)))),
  };
}

/** Whether Walrus is about to forget it. */
export function endsSoon({ status, endsAt }: File, now = Date.now()): boolean {
  return status === "certified" && endsAt != null && Date.parse(endsAt) - now < SOON_DAYS * DAY_MS;
}
