/** What an entry of the audit log says, in a sentence. */

import type { AuditEntry } from "@wcdn/client";
import { named, visible } from "@/format/visible";
import { words } from "./words";

export interface Happened {
  sentence: string;
  /** What else is to be known, such as a reason, for the line below. */
  note?: string | undefined;
  isTrouble: boolean;
}

/** What the entry does not have itself. */
export interface Known {
  /** The name of the file that its blob is. */
  file?: string | undefined;
  /** The name of the entry's target, if the entry has only its ID. */
  name?: string | undefined;
  /** Nodes that have applied the change, and all that are to. */
  nodes?: { done: number; all: number } | undefined;
}

type Detail = Readonly<Record<string, unknown>>;

const { happened } = words;

export function tell(entry: AuditEntry, known: Known = {}): Happened {
  const { action, outcome, target } = entry;
  if (outcome !== "done") {
    const what = happened.attempts[action] ?? happened.request(happened.plain(action));
    const reason = happened.reasons[target || text(detailOf(entry).reason)];
    const sentence = outcome === "failed" ? happened.failed(what) : happened.refused(what, reason);
    return { sentence, note: target || undefined, isTrouble: true };
  }
  const detail = detailOf(entry);
  const sentence = SENTENCES[action]?.(detail, entry, known) ?? other(entry, known);
  const { gone } = turned(detail);
  const reason = [detail.reason, detail.problem, detail.why, gone?.reason].map(text).find(Boolean);
  return { sentence, note: reason, isTrouble: gone !== undefined || TROUBLE.includes(action) };
}

const TROUBLE = [
  "node.lost",
  "alert.begin",
  "file.fail",
  "file.delay",
  "publisher.failing",
  "alert_channel.fail",
  "webhook.disable",
];

/** The one blob that an entry is about: it may be a file. */
export function blobOf(entry: AuditEntry): string | undefined {
  const detail = detailOf(entry);
  if (entry.action === "file.fail" || entry.action === "file.delay") {
    return detail.blobs === 1 ? (entry.target ?? undefined) : undefined;
  }
  const isOne = entry.action === "file.serve" ? detail.files === 1 : detail.ids === 1;
  return isOne && Array.isArray(detail.some) ? text(detail.some[0]) || undefined : undefined;
}

type Tell = (detail: Detail, entry: AuditEntry, known: Known) => string;

const SENTENCES: Readonly<Record<string, Tell>> = {
  purge: (detail, _, known) => happened.purge(purged(detail, known), known.nodes),
  pin: (detail, _, known) => happened.pin(blobs(detail, known)),
  unpin: (detail, _, known) => happened.unpin(blobs(detail, known)),
  block: (detail, _, known) => happened.block(blobs(detail, known), detail.list === true),
  unblock: (detail, _, known) => happened.unblock(blobs(detail, known)),
  preload: (detail, _, known) => happened.preload(blobs(detail, known)),
  certify: (detail, _, known) =>
    happened.certify(known.file ? named(known.file) : happened.files(number(detail.files))),
  "file.upload": (detail, entry, known) =>
    happened.upload(fileName(entry, known), number(detail.version)),
  "file.import": (_, entry, known) => happened.imported(fileName(entry, known)),
  "file.serve": ({ files, regions }, _, { file }) =>
    happened.serve(
      file ? named(file) : happened.files(number(files)),
      Array.isArray(regions) ? regions.length : 0,
    ),
  "file.delay": ({ blobs }, _, { file }) =>
    happened.delay(file ? named(file) : happened.files(number(blobs))),
  "file.fail": ({ blobs }, _, { file }) =>
    happened.fail(file ? named(file) : happened.files(number(blobs))),
  "file.update": ({ before, after }, entry, known) => {
    const [former, present] = [part(before, "name"), part(after, "name")];
    return former === present || !former || !present
      ? happened.update(fileName(entry, known))
      : happened.rename(named(former), named(present));
  },
  "file.use": (detail, entry, known) => happened.use(fileName(entry, known), number(detail.after)),
  "file.trash": (_, entry, known) => happened.trash(fileName(entry, known)),
  "file.restore": (_, entry, known) => happened.restore(fileName(entry, known)),
  "file.retry": ({ uploads }) => happened.retry(number(uploads)),
  "vault.expiring": ({ files, days }, entry, known) =>
    happened.expiring(number(files), targetName(entry, known), number(days)),
  "region.scale": ({ wanted }, { target }) => happened.scale(target ?? "", number(wanted)),
  "control_plane.start": ({ node }) => happened.started(named(text(node))),
  "alert.begin": ({ summary }, { target }) => visibleOr(summary, target),
  "alert.end": ({ rule, subject }) => happened.alertEnded(text(rule), text(subject)),
  origins,
};

/** Describes an action that needs only its target's name, or one that a newer control plane added. */
function other(entry: AuditEntry, known: Known): string {
  const name = targetName(entry, known);
  const plain = happened.plain(entry.action);
  return happened.simple[entry.action]?.(name) ?? (name ? `${plain}: ${name}` : plain);
}

/** An id says nothing to people. */
function isId(target: string): boolean {
  return /^[a-z]{3}_[0-9a-z]+$/.test(target) || /^[\w-]{43,50}$/.test(target);
}

/** Returns the name stored in the entry itself, or "". */
export function recordedName(entry: AuditEntry): string {
  const { name, after } = detailOf(entry);
  return text(name) || part(after, "name");
}

/** Returns the target's name, or "" if only its ID is known. */
function targetName(entry: AuditEntry, known: Known): string {
  const { target } = entry;
  return named(recordedName(entry) || known.name || (target && !isId(target) ? target : ""));
}

function fileName(entry: AuditEntry, known: Known): string {
  return targetName(entry, known) || happened.aFile;
}

function purged(detail: Detail, known: Known): string {
  if (detail.all === true) return happened.everything;
  const files = text(detail.files);
  return files ? named(files) : blobs(detail, known);
}

function blobs({ ids }: Detail, { file }: Known): string {
  return file ? named(file) : happened.blobs(number(ids));
}

function origins(detail: Detail): string {
  const { gone, back } = turned(detail);
  if (gone) return happened.ejected(named(text(gone.name)));
  return back ? happened.returned(named(text(back.name))) : happened.originsChanged;
}

/** An origin that was ejected by a change of the pool, and one that is asked again. */
function turned({ before, after }: Detail): { gone?: Detail; back?: Detail } {
  const all = (pool: unknown): Detail[] =>
    ["origins", "publishers"].flatMap((list) => {
      const some = isRecord(pool) ? pool[list] : undefined;
      return Array.isArray(some) ? some.filter(isRecord) : [];
    });
  const [former, present] = [all(before), all(after)];
  const change = (wanted: boolean) =>
    present.find(({ name, ejected }) => {
      const earlier = former.find((it) => it.name === name);
      return earlier && Boolean(ejected) === wanted && Boolean(earlier.ejected) !== wanted;
    });
  const [gone, back] = [change(true), change(false)];
  return { ...(gone && { gone }), ...(back && { back }) };
}

function detailOf({ detail }: AuditEntry): Detail {
  return isRecord(detail) ? detail : {};
}

function isRecord(value: unknown): value is Detail {
  return typeof value === "object" && value !== null;
}

function part(value: unknown, name: string): string {
  return isRecord(value) ? text(value[name]) : "";
}

function text(value: unknown): string {
  return typeof value === "string" ? value : "";
}

function number(value: unknown): number {
  return typeof value === "number" ? value : 0;
}

function visibleOr(value: unknown, otherwise: string | null | undefined): string {
  return visible(text(value) || otherwise || "");
}
