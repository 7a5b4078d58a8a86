/** Status line of the Explorer page: whether the blob is served, where it is cached and how it was verified. */

import type { Explanation, File, Version } from "@wcdn/client";
import { formatInlineName } from "@/format/escape";
import { fileLabel } from "@/format/files";
import { formatDate, formatRelative } from "@/format/times";
import type { PageStatus } from "@/ui/page-header";
import { summarizeCache } from "./cache-summary";
import { words } from "./words";

const { statusText } = words;

interface ExplorerStatusInput {
  explanation: Explanation;
  isPatch: boolean;
  /** The file that gives the blob its name, if any. */
  file?: File | undefined;
  /** The file version whose content is the blob, if any. */
  version?: Version | undefined;
  /** The HTTP status of a request by ID, if it is known. */
  status?: number | null | undefined;
}

export function explorerStatus(
  { explanation, isPatch, file, version = file, status }: ExplorerStatusInput,
  now = new Date(),
): PageStatus {
  const name = file
    ? formatInlineName(file.siteUrl ? fileLabel(file) : file.name)
    : isPatch
      ? statusText.thisPatch
      : statusText.thisBlob;
  const { regions, uncachedRegions, isFilling, level, unanswered } = summarizeCache(explanation);
  if (explanation.blocked) {
    return { tone: "warn", summary: statusText.blocked(name), detail: statusText.blockedDetail };
  }
  const end = describeExpiry(version, now);
  const rejection = status && status >= 400 ? words.urlResponse.idStatus(status) : "";
  const rest = [
    rejection,
    explanation.pinned ? statusText.pinned : "",
    end.text,
    unanswered > 0 ? statusText.unresponsive(unanswered) : "",
  ];
  const detail = (first = "") => [first, ...rest].filter(Boolean).join(" ");
  const tone = end.isExpired ? "warn" : "ok";
  if (regions.length === 0) {
    if (isFilling) return { tone, summary: statusText.filling(name), detail: detail() };
    return {
      tone,
      summary: statusText.notCached(name),
      detail: detail(end.isExpired || rejection ? "" : statusText.notCachedDetail),
    };
  }
  const all = new Set([...regions, ...uncachedRegions]).size;
  const where =
    regions.length === all
      ? statusText.cachedEverywhere(name, all)
      : statusText.partlyCached(name, regions.length, all);
  return {
    tone: level === "origin" ? "warn" : tone,
    summary: where + (statusText.levels[level ?? ""] ?? ""),
    detail: detail(),
  };
}

function describeExpiry(version: Version | undefined, now: Date) {
  if (!version?.endsAt) return { text: "", isExpired: false };
  const end = new Date(version.endsAt);
  const isExpired = end <= now;
  const text = isExpired
    ? statusText.expired(formatDate(end, now))
    : statusText.expires(formatDate(end, now), formatRelative(end, now));
  return { text, isExpired };
}
