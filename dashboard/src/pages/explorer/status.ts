/** Status line of the Explorer page: whether the blob is served, where it is cached and how it was verified. */

import type { Explanation, File, Version } from "@wcdn/client";
import { inlineName } from "@/format/escape";
import { formatDate, formatRelative } from "@/format/times";
import type { PageStatus } from "@/ui/page-header";
import { summarizeCache } from "./cache-summary";
import { words } from "./words";

const { say } = words;

interface ExplorerStatusInput {
  explanation: Explanation;
  isPatch: boolean;
  /** The file through which the blob was looked up, if any. */
  file?: File | undefined;
  /** The file version whose content is the blob, if any. */
  version?: Version | undefined;
}

export function explorerStatus(
  { explanation, isPatch, file, version = file }: ExplorerStatusInput,
  now = new Date(),
): PageStatus {
  const name = file ? inlineName(file.name) : isPatch ? say.thisPatch : say.thisBlob;
  const { regions, without, isFilling, level, unanswered } = summarizeCache(explanation);
  if (explanation.blocked) {
    return { tone: "warn", sentence: say.blocked(name), detail: say.blockedDetail };
  }
  const end = describeExpiry(version, now);
  const rest = [
    explanation.pinned ? say.pinned : "",
    end.text,
    unanswered > 0 ? say.silent(unanswered) : "",
  ];
  const detail = (first = "") => [first, ...rest].filter(Boolean).join(" ");
  const tone = end.isOver ? "warn" : "ok";
  if (regions.length === 0) {
    if (isFilling) return { tone, sentence: say.filling(name), detail: detail() };
    return {
      tone,
      sentence: say.nowhere(name),
      detail: detail(end.isOver ? "" : say.nowhereDetail),
    };
  }
  const all = regions.length + without.length;
  const where =
    without.length === 0 ? say.everywhere(name, all) : say.some(name, regions.length, all);
  return {
    tone: level === "origin" ? "warn" : tone,
    sentence: where + (say.levels[level ?? ""] ?? ""),
    detail: detail(),
  };
}

function describeExpiry(version: Version | undefined, now: Date) {
  if (!version?.endsAt) return { text: "", isOver: false };
  const end = new Date(version.endsAt);
  const isOver = end <= now;
  const text = isOver
    ? say.ended(formatDate(end, now))
    : say.ends(formatDate(end, now), formatRelative(end, now));
  return { text, isOver };
}
