/** Describes audit log entries in plain sentences. */

import type { AuditEntry } from "@wcdn/client";
import { escapeInvisible, formatInlineName } from "@/format/escape";
import { eventText } from "./event-words";

export interface EventDescription {
  summary: string;
  /** Extra information for the second line, such as a reason. */
  note?: string | undefined;
  isWarning: boolean;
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

type EventDetail = Readonly<Record<string, unknown>>;

export function describeEvent(entry: AuditEntry, context: EventContext = {}): EventDescription {
  const { action, outcome, target } = entry;
  if (outcome !== "done") {
    const subject = eventText.attempts[action] ?? eventText.request(eventText.fallback(action));
    const reason = eventText.reasons[target || asString(eventDetail(entry).reason)];
    const summary =
      outcome === "failed" ? eventText.failed(subject) : eventText.rejected(subject, reason);
    return { summary, note: target || undefined, isWarning: true };
  }
  const detail = eventDetail(entry);
  const summary =
    FORMATTER_BY_ACTION[action]?.(detail, entry, context) ?? describeGenericEvent(entry, context);
  const { ejected } = findEjectionChanges(detail);
  const reason = [detail.reason, detail.problem, detail.why, ejected?.reason]
    .map(asString)
    .find(Boolean);
  const isLoss = action === "file.expire" && detail.renews === true;
  return {
    summary,
    note: reason,
    isWarning: ejected !== undefined || isLoss || WARNING_AUDIT_ACTIONS.includes(action),
  };
}

const WARNING_AUDIT_ACTIONS = [
  "node.lost",
  "alert.begin",
  "file.fail",
  "file.delay",
  "publisher.failing",
  "alert_channel.fail",
  "webhook.disable",
];

/** Returns the ID of the blob that an entry refers to, if there is exactly one. */
export function singleBlobId(entry: AuditEntry): string | undefined {
  const detail = eventDetail(entry);
  if (entry.action === "file.fail" || entry.action === "file.delay") {
    return detail.blobs === 1 ? (entry.target ?? undefined) : undefined;
  }
  const isOne = entry.action === "file.serve" ? detail.files === 1 : detail.ids === 1;
  return isOne && Array.isArray(detail.some) ? asString(detail.some[0]) || undefined : undefined;
}

type EventFormatter = (detail: EventDetail, entry: AuditEntry, context: EventContext) => string;

const FORMATTER_BY_ACTION: Readonly<Record<string, EventFormatter>> = {
  purge: (detail, _, context) =>
    eventText.purge(describePurgeTarget(detail, context), context.nodes),
  pin: (detail, _, context) => eventText.pin(describeBlobs(detail, context)),
  unpin: (detail, _, context) => eventText.unpin(describeBlobs(detail, context)),
  block: (detail, _, context) =>
    eventText.block(describeBlobs(detail, context), detail.list === true),
  unblock: (detail, _, context) => eventText.unblock(describeBlobs(detail, context)),
  preload: (detail, _, context) => eventText.preload(describeBlobs(detail, context)),
  certify: (detail, _, context) =>
    eventText.certify(
      context.file ? formatInlineName(context.file) : eventText.files(asNumber(detail.files)),
    ),
  "file.upload": (detail, entry, context) =>
    eventText.upload(fileName(entry, context), asNumber(detail.version)),
  "file.import": (_, entry, context) => eventText.imported(fileName(entry, context)),
  "file.serve": ({ files, regions }, _, { file }) =>
    eventText.serve(
      file ? formatInlineName(file) : eventText.files(asNumber(files)),
      Array.isArray(regions) ? regions.length : 0,
    ),
  "file.delay": ({ blobs }, _, { file }) =>
    eventText.delay(file ? formatInlineName(file) : eventText.files(asNumber(blobs))),
  "file.fail": ({ blobs }, _, { file }) =>
    eventText.fail(file ? formatInlineName(file) : eventText.files(asNumber(blobs))),
  "file.expire": ({ files, renews }) => eventText.expired(asNumber(files), renews === true),
  "file.repack": ({ files }) => eventText.repacked(asNumber(files)),
  "file.update": ({ before, after }, entry, context) => {
    const [previous, current] = [stringField(before, "name"), stringField(after, "name")];
    return previous === current || !previous || !current
      ? eventText.update(fileName(entry, context))
      : eventText.rename(formatInlineName(previous), formatInlineName(current));
  },
  "file.use": (detail, entry, context) =>
    eventText.rollback(fileName(entry, context), asNumber(detail.after)),
  "file.trash": (_, entry, context) => eventText.trash(fileName(entry, context)),
  "file.restore": (_, entry, context) => eventText.restore(fileName(entry, context)),
  "file.retry": ({ uploads }) => eventText.retry(asNumber(uploads)),
  "vault.expiring": ({ files, days }, entry, context) =>
    eventText.expiring(asNumber(files), targetName(entry, context), asNumber(days)),
  "region.scale": ({ wanted }, { target }) => eventText.scale(target ?? "", asNumber(wanted)),
  "control_plane.start": ({ node }) => eventText.started(formatInlineName(asString(node))),
  "alert.begin": ({ summary }, { target }) => escapedTextOrFallback(summary, target),
  "alert.end": ({ rule, subject }) => eventText.alertEnded(asString(rule), asString(subject)),
  origins: describePoolChange,
};

/** Describes an action that needs only its target's name, or one that a newer control plane added. */
function describeGenericEvent(entry: AuditEntry, context: EventContext): string {
  const name = targetName(entry, context);
  const plain = eventText.fallback(entry.action);
  return eventText.simple[entry.action]?.(name) ?? (name ? `${plain}: ${name}` : plain);
}

/** Returns whether a target is an opaque ID, which is not worth showing to users. */
function isOpaqueId(target: string): boolean {
  return /^[a-z]{3}_[0-9a-z]+$/.test(target) || /^[\w-]{43,50}$/.test(target);
}

/** Returns the name stored in the entry itself, or "". */
export function recordedTargetName(entry: AuditEntry): string {
  const { name, after, site } = eventDetail(entry);
  if (entry.action.startsWith("site.") && asString(site)) return asString(site);
  return asString(name) || stringField(after, "name");
}

/** Returns the target's name, or "" if only its ID is known. */
function targetName(entry: AuditEntry, context: EventContext): string {
  const { target } = entry;
  return formatInlineName(
    recordedTargetName(entry) || context.name || (target && !isOpaqueId(target) ? target : ""),
  );
}

function fileName(entry: AuditEntry, context: EventContext): string {
  return targetName(entry, context) || eventText.aFile;
}

function describePurgeTarget(detail: EventDetail, context: EventContext): string {
  if (detail.all === true) return eventText.everything;
  const files = asString(detail.files);
  return files ? formatInlineName(files) : describeBlobs(detail, context);
}

function describeBlobs({ ids }: EventDetail, { file }: EventContext): string {
  return file ? formatInlineName(file) : eventText.blobs(asNumber(ids));
}

function describePoolChange(detail: EventDetail): string {
  const { ejected, restored } = findEjectionChanges(detail);
  if (ejected) return eventText.ejected(formatInlineName(asString(ejected.name)));
  return restored
    ? eventText.restored(formatInlineName(asString(restored.name)))
    : eventText.originsChanged;
}

/** Finds an origin that a pool update ejected, and one that it restored. */
function findEjectionChanges({ before, after }: EventDetail): {
  ejected?: EventDetail;
  restored?: EventDetail;
} {
  const all = (pool: unknown): EventDetail[] =>
    ["origins", "publishers"].flatMap((list) => {
      const subset = isRecord(pool) ? pool[list] : undefined;
      return Array.isArray(subset) ? subset.filter(isRecord) : [];
    });
  const [previous, current] = [all(before), all(after)];
  const change = (wanted: boolean) =>
    current.find(({ name, ejected }) => {
      const earlier = previous.find((item) => item.name === name);
      return earlier && Boolean(ejected) === wanted && Boolean(earlier.ejected) !== wanted;
    });
  const [ejected, restored] = [change(true), change(false)];
  return { ...(ejected && { ejected }), ...(restored && { restored }) };
}

function eventDetail({ detail }: AuditEntry): EventDetail {
  return isRecord(detail) ? detail : {};
}

function isRecord(value: unknown): value is EventDetail {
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

function escapedTextOrFallback(value: unknown, fallback: string | null | undefined): string {
  return escapeInvisible(asString(value) || fallback || "");
}
