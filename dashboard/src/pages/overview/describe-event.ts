/** Describes audit log entries in plain sentences. */

import type { AuditEntry } from "@wcdn/client";
import { escapeInvisible, inlineName } from "@/format/escape";
import { words } from "./words";

export interface EventDescription {
  sentence: string;
  /** Extra information for the second line, such as a reason. */
  note?: string | undefined;
  isTrouble: boolean;
}

/** Data that an audit entry does not contain, looked up separately. */
export interface EventContext {
  /** The name of the file that the entry's blob belongs to. */
  file?: string | undefined;
  /** The name of the entry's target, if the entry has only its ID. */
  name?: string | undefined;
  /** The number of nodes that have applied the change, and the number expected to. */
  nodes?: { done: number; all: number } | undefined;
}

type Detail = Readonly<Record<string, unknown>>;

const { happened } = words;

export function describeEvent(entry: AuditEntry, known: EventContext = {}): EventDescription {
  const { action, outcome, target } = entry;
  if (outcome !== "done") {
    const what = happened.attempts[action] ?? happened.request(happened.plain(action));
    const reason = happened.reasons[target || asString(detailOf(entry).reason)];
    const sentence = outcome === "failed" ? happened.failed(what) : happened.refused(what, reason);
    return { sentence, note: target || undefined, isTrouble: true };
  }
  const detail = detailOf(entry);
  const sentence = FORMATTERS[action]?.(detail, entry, known) ?? describeGenericEvent(entry, known);
  const { gone } = findEjectionChanges(detail);
  const reason = [detail.reason, detail.problem, detail.why, gone?.reason]
    .map(asString)
    .find(Boolean);
  return {
    sentence,
    note: reason,
    isTrouble: gone !== undefined || WARNING_ACTIONS.includes(action),
  };
}

const WARNING_ACTIONS = [
  "node.lost",
  "alert.begin",
  "file.fail",
  "file.delay",
  "publisher.failing",
  "alert_channel.fail",
  "webhook.disable",
];

/** Returns the ID of the blob that an entry refers to, if there is exactly one. */
export function blobOf(entry: AuditEntry): string | undefined {
  const detail = detailOf(entry);
  if (entry.action === "file.fail" || entry.action === "file.delay") {
    return detail.blobs === 1 ? (entry.target ?? undefined) : undefined;
  }
  const isOne = entry.action === "file.serve" ? detail.files === 1 : detail.ids === 1;
  return isOne && Array.isArray(detail.some) ? asString(detail.some[0]) || undefined : undefined;
}

type EventFormatter = (detail: Detail, entry: AuditEntry, known: EventContext) => string;

const FORMATTERS: Readonly<Record<string, EventFormatter>> = {
  purge: (detail, _, known) => happened.purge(describePurgeTarget(detail, known), known.nodes),
  pin: (detail, _, known) => happened.pin(describeBlobs(detail, known)),
  unpin: (detail, _, known) => happened.unpin(describeBlobs(detail, known)),
  block: (detail, _, known) => happened.block(describeBlobs(detail, known), detail.list === true),
  unblock: (detail, _, known) => happened.unblock(describeBlobs(detail, known)),
  preload: (detail, _, known) => happened.preload(describeBlobs(detail, known)),
  certify: (detail, _, known) =>
    happened.certify(known.file ? inlineName(known.file) : happened.files(asNumber(detail.files))),
  "file.upload": (detail, entry, known) =>
    happened.upload(fileName(entry, known), asNumber(detail.version)),
  "file.import": (_, entry, known) => happened.imported(fileName(entry, known)),
  "file.serve": ({ files, regions }, _, { file }) =>
    happened.serve(
      file ? inlineName(file) : happened.files(asNumber(files)),
      Array.isArray(regions) ? regions.length : 0,
    ),
  "file.delay": ({ blobs }, _, { file }) =>
    happened.delay(file ? inlineName(file) : happened.files(asNumber(blobs))),
  "file.fail": ({ blobs }, _, { file }) =>
    happened.fail(file ? inlineName(file) : happened.files(asNumber(blobs))),
  "file.update": ({ before, after }, entry, known) => {
    const [former, present] = [stringField(before, "name"), stringField(after, "name")];
    return former === present || !former || !present
      ? happened.update(fileName(entry, known))
      : happened.rename(inlineName(former), inlineName(present));
  },
  "file.use": (detail, entry, known) =>
    happened.use(fileName(entry, known), asNumber(detail.after)),
  "file.trash": (_, entry, known) => happened.trash(fileName(entry, known)),
  "file.restore": (_, entry, known) => happened.restore(fileName(entry, known)),
  "file.retry": ({ uploads }) => happened.retry(asNumber(uploads)),
  "vault.expiring": ({ files, days }, entry, known) =>
    happened.expiring(asNumber(files), targetName(entry, known), asNumber(days)),
  "region.scale": ({ wanted }, { target }) => happened.scale(target ?? "", asNumber(wanted)),
  "control_plane.start": ({ node }) => happened.started(inlineName(asString(node))),
  "alert.begin": ({ summary }, { target }) => visibleOr(summary, target),
  "alert.end": ({ rule, subject }) => happened.alertEnded(asString(rule), asString(subject)),
  origins: describePoolChange,
};

/** Describes an action that needs only its target's name, or one that a newer control plane added. */
function describeGenericEvent(entry: AuditEntry, known: EventContext): string {
  const name = targetName(entry, known);
  const plain = happened.plain(entry.action);
  return happened.simple[entry.action]?.(name) ?? (name ? `${plain}: ${name}` : plain);
}

/** Returns whether a target is an opaque ID, which is not worth showing to users. */
function isId(target: string): boolean {
  return /^[a-z]{3}_[0-9a-z]+$/.test(target) || /^[\w-]{43,50}$/.test(target);
}

/** Returns the name stored in the entry itself, or "". */
export function recordedName(entry: AuditEntry): string {
  const { name, after } = detailOf(entry);
  return asString(name) || stringField(after, "name");
}

/** Returns the target's name, or "" if only its ID is known. */
function targetName(entry: AuditEntry, known: EventContext): string {
  const { target } = entry;
  return inlineName(recordedName(entry) || known.name || (target && !isId(target) ? target : ""));
}

function fileName(entry: AuditEntry, known: EventContext): string {
  return targetName(entry, known) || happened.aFile;
}

function describePurgeTarget(detail: Detail, known: EventContext): string {
  if (detail.all === true) return happened.everything;
  const files = asString(detail.files);
  return files ? inlineName(files) : describeBlobs(detail, known);
}

function describeBlobs({ ids }: Detail, { file }: EventContext): string {
  return file ? inlineName(file) : happened.blobs(asNumber(ids));
}

function describePoolChange(detail: Detail): string {
  const { gone, back } = findEjectionChanges(detail);
  if (gone) return happened.ejected(inlineName(asString(gone.name)));
  return back ? happened.returned(inlineName(asString(back.name))) : happened.originsChanged;
}

/** Finds an origin that a pool update ejected (`gone`), and one that it restored (`back`). */
function findEjectionChanges({ before, after }: Detail): { gone?: Detail; back?: Detail } {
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

function stringField(value: unknown, name: string): string {
  return isRecord(value) ? asString(value[name]) : "";
}

function asString(value: unknown): string {
  return typeof value === "string" ? value : "";
}

function asNumber(value: unknown): number {
  return typeof value === "number" ? value : 0;
}

function visibleOr(value: unknown, otherwise: string | null | undefined): string {
  return escapeInvisible(asString(value) || otherwise || "");
}
