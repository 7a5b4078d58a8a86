/** Status line of the Overview page: whether viewers are being served, and the most serious problem. */

import type { Figures, Node, OriginHealth } from "@wcdn/client";
import { isServing, isUnreachable } from "@/format/nodes";
import { formatQuantity, percent } from "@/format/numbers";
import { formatClock, formatDuration, withZone } from "@/format/times";
import { errorRate } from "@/format/traffic";
import type { Tone } from "@/ui/badge";
import { words } from "./words";

export interface HealthInputs {
  nodes?: readonly Node[] | undefined;
  origins?: readonly OriginHealth[] | undefined;
  total?: Figures | undefined;
}

export interface OverviewStatus {
  tone: Tone;
  sentence: string;
  detail?: string;
  /** The page with more information, and the node whose name precedes `detail`. */
  about?: { page: "nodes" | "origins"; node?: string };
}

/** Error rate at which requests are reported as failing. */
const ERROR_RATE_THRESHOLD = 0.05;

const { say } = words;

/** Summarizes the network's health. Inputs may be missing, because a key may lack the scopes to read them. */
export function overviewStatus(
  { nodes, origins, total }: HealthInputs,
  now = Date.now(),
): OverviewStatus {
  const failing = total ? errorRate(total) : null;
  if (failing !== null && failing >= ERROR_RATE_THRESHOLD) {
    return {
      tone: "bad",
      sentence: say.failing(formatQuantity(percent(failing))),
      detail: say.failingDetail,
    };
  }
  if (!nodes) return statusFromErrorRate(failing);
  if (nodes.length === 0) return { tone: "warn", sentence: say.nobody, detail: say.nobodyDetail };
  const regions = [...new Set(nodes.map((node) => node.region))];
  const dark = regions.filter(
    (region) => !nodes.some((it) => it.region === region && isServing(it)),
  );
  const about = { page: "nodes" as const };
  if (dark.length > 0) {
    return { tone: "bad", sentence: say.dark(dark.join(", ")), detail: say.darkDetail, about };
  }
  const silent = nodes.filter(isUnreachable);
  const [first] = silent;
  if (first) {
    const since = withZone(formatClock(new Date(now - first.confirmedAgoMs)));
    const isOne = silent.length === 1;
    return {
      tone: "warn",
      sentence:
        say.served +
        (isOne
          ? say.oneSilent(nodes.length, formatDuration(first.confirmedAgoMs))
          : say.someSilent(silent.length, nodes.length)),
      detail: isOne ? say.mayBeOld(since) : say.manyMayBeOld,
      about: isOne ? { ...about, node: first.node } : about,
    };
  }
  const cordoned = nodes.filter((node) => node.cordoned).length;
  if (cordoned > 0) return { tone: "warn", sentence: say.served + say.cordoned(cordoned), about };
  const ejected = origins?.filter(({ state }) => state === "ejected").length ?? 0;
  if (origins && ejected > 0) {
    const sentence = say.served + say.ejected(ejected, origins.length);
    return { tone: "warn", sentence, detail: say.ejectedDetail, about: { page: "origins" } };
  }
  return { tone: "ok", sentence: say.served + say.by(nodes.length, regions.length) };
}

function statusFromErrorRate(failing: number | null): OverviewStatus {
  if (failing === null) return { tone: "ok", sentence: say.unknown };
  return { tone: "ok", sentence: say.traffic(formatQuantity(percent(1 - failing))) };
}
