/** The sentence of the explorer: whether viewers get it, from where, and what the bytes are worth. */

import type { Explanation, File, Version } from "@wcdn/client";
import { day, relative } from "@/format/times";
import { named } from "@/format/visible";
import type { Said } from "@/ui/page-header";
import { heldBy } from "./held";
import { words } from "./words";

const { say } = words;

interface Known {
  explanation: Explanation;
  isPatch: boolean;
  /** If it was found by that. */
  file?: File | undefined;
  /** That is the blob, if any here is. */
  version?: Version | undefined;
}

export function explored(
  { explanation, isPatch, file, version = file }: Known,
  now = new Date(),
): Said {
  const name = file ? named(file.name) : isPatch ? say.thisPatch : say.thisBlob;
  const { regions, without, isFilling, level, unanswered } = heldBy(explanation);
  if (explanation.blocked) {
    return { tone: "warn", sentence: say.blocked(name), detail: say.blockedDetail };
  }
  const end = endOf(version, now);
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

function endOf(version: Version | undefined, now: Date) {
  if (!version?.endsAt) return { text: "", isOver: false };
  const end = new Date(version.endsAt);
  const isOver = end <= now;
  const text = isOver ? say.ended(day(end, now)) : say.ends(day(end, now), relative(end, now));
  return { text, isOver };
}
