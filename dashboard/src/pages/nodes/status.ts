/** Status line of the Nodes page: how many nodes serve traffic, and which do not. */

import type { Node } from "@wcdn/client";
import { isServing, isUnreachable } from "@/format/nodes";
import { formatClock, formatDuration, withZone } from "@/format/times";
import type { PageStatus } from "@/ui/page-header";
import { downRegions, versionCounts } from "./node-state";
import { words } from "./words";

const { say } = words;

export function nodesStatus(nodes: readonly Node[], now = Date.now()): PageStatus {
  if (nodes.length === 0) return { tone: "warn", sentence: say.nobody, detail: words.emptyDetail };
  const empty = downRegions(nodes);
  if (empty.length > 0) {
    return { tone: "bad", sentence: say.dark(empty.join(", ")), detail: say.darkDetail };
  }
  const taking = say.some(nodes.filter(isServing).length, nodes.length);
  const silent = nodes.filter(isUnreachable);
  const [first] = silent;
  if (first && silent.length === 1) {
    const since = withZone(formatClock(new Date(now - first.confirmedAgoMs)));
    return {
      tone: "warn",
      sentence: taking + say.silent(first.node, formatDuration(first.confirmedAgoMs)),
      detail: say.silentDetail(since),
    };
  }
  if (first) {
    const sentence = taking + say.manySilent(silent.length);
    return { tone: "warn", sentence, detail: say.manySilentDetail };
  }
  const cordoned = nodes.filter((node) => node.cordoned).length;
  if (cordoned > 0) return { tone: "warn", sentence: taking + say.cordoned(cordoned) };
  const regions = new Set(nodes.map(({ region }) => region)).size;
  const run = versionCounts(nodes);
  const detail = run.map(([version, count]) => say.versionOf(version, count)).join(", ");
  return {
    tone: "ok",
    sentence: say.all(nodes.length, regions),
    ...(run.length > 1 && { detail: say.versions(detail) }),
  };
}
