/** Status line of the Edges page: how many nodes serve traffic, and which do not. */

import type { Node } from "@wcdn/client";
import { isServing, isUnreachable } from "@/format/nodes";
import { appendTimeZone, formatDuration, formatTimeOfDay } from "@/format/times";
import type { PageStatus } from "@/ui/page-header";
import { downRegions, versionCounts } from "./node-state";
import { words } from "./words";

const { statusText } = words;

export function nodesStatus(nodes: readonly Node[], now = Date.now()): PageStatus {
  if (nodes.length === 0)
    return { tone: "warn", summary: statusText.noNodes, detail: words.emptyDetail };
  const down = downRegions(nodes);
  if (down.length > 0) {
    return {
      tone: "bad",
      summary: statusText.regionsDown(down.join(", ")),
      detail: statusText.regionsDownDetail,
    };
  }
  const serving = statusText.someServing(nodes.filter(isServing).length, nodes.length);
  const unreachable = nodes.filter(isUnreachable);
  const [first] = unreachable;
  if (first && unreachable.length === 1) {
    const since = appendTimeZone(formatTimeOfDay(new Date(now - first.confirmedAgoMs)));
    return {
      tone: "warn",
      summary: serving + statusText.unreachable(first.node, formatDuration(first.confirmedAgoMs)),
      detail: statusText.unreachableDetail(since),
    };
  }
  if (first) {
    const summary = serving + statusText.manyUnreachable(unreachable.length);
    return { tone: "warn", summary, detail: statusText.manyUnreachableDetail };
  }
  const cordoned = nodes.filter((node) => node.cordoned).length;
  if (cordoned > 0) return { tone: "warn", summary: serving + statusText.cordoned(cordoned) };
  const regions = new Set(nodes.map(({ region }) => region)).size;
  const versions = versionCounts(nodes);
  const detail = versions
    .map(([version, count]) => statusText.versionOf(version, count))
    .join(", ");
  return {
    tone: "ok",
    summary: statusText.allServing(nodes.length, regions),
    ...(versions.length > 1 && { detail: statusText.versions(detail) }),
  };
}
