/** Status line of the Overview page: whether viewers are being served, and the most serious problem. */

import type { Figures, Node, OriginHealth, Page, UsageSummary } from "@wcdn/client";
import { isServing, isUnreachable } from "@/format/nodes";
import { formatQuantity, percentQuantity } from "@/format/numbers";
import { appendTimeZone, formatDuration, formatTimeOfDay } from "@/format/times";
import { errorRate } from "@/format/traffic";
import { usageStatus } from "@/pages/usage/status";
import type { Tone } from "@/ui/badge";
import { words } from "./words";

export interface HealthInputs {
  nodes?: readonly Node[] | undefined;
  origins?: readonly OriginHealth[] | undefined;
  total?: Figures | undefined;
}

export interface OverviewStatus {
  tone: Tone;
  summary: string;
  detail?: string;
  /** The page with more information, and the node whose name precedes `detail`. */
  detailsLink?: { page: "nodes" | "origins"; node?: string };
}

/** Error rate at which requests are reported as failing. */
const ERROR_RATE_THRESHOLD = 0.05;

const { statusText } = words;

/** Summarizes the network's health. Inputs may be missing, because a key may lack the scopes to read them. */
export function overviewStatus(
  { nodes, origins, total }: HealthInputs,
  now = Date.now(),
): OverviewStatus {
  const failureRatio = total ? errorRate(total) : null;
  if (failureRatio !== null && failureRatio >= ERROR_RATE_THRESHOLD) {
    return {
      tone: "bad",
      summary: statusText.failing(formatQuantity(percentQuantity(failureRatio))),
      detail: statusText.failingDetail,
    };
  }
  if (!nodes) return statusFromErrorRate(failureRatio);
  if (nodes.length === 0)
    return { tone: "warn", summary: statusText.noEdges, detail: statusText.noEdgesDetail };
  const regions = [...new Set(nodes.map((node) => node.region))];
  const downRegions = regions.filter(
    (region) => !nodes.some((node) => node.region === region && isServing(node)),
  );
  const detailsLink = { page: "nodes" as const };
  if (downRegions.length > 0) {
    return {
      tone: "bad",
      summary: statusText.regionsDown(downRegions.join(", ")),
      detail: statusText.regionsDownDetail,
      detailsLink,
    };
  }
  const unreachable = nodes.filter(isUnreachable);
  const [first] = unreachable;
  if (first) {
    const since = appendTimeZone(formatTimeOfDay(new Date(now - first.confirmedAgoMs)));
    const isOne = unreachable.length === 1;
    return {
      tone: "warn",
      summary:
        statusText.served +
        (isOne
          ? statusText.oneUnreachable(nodes.length, formatDuration(first.confirmedAgoMs))
          : statusText.someUnreachable(unreachable.length, nodes.length)),
      detail: isOne ? statusText.staleWarning(since) : statusText.manyStaleWarning,
      detailsLink: isOne ? { ...detailsLink, node: first.node } : detailsLink,
    };
  }
  const cordoned = nodes.filter((node) => node.cordoned).length;
  if (cordoned > 0)
    return {
      tone: "warn",
      summary: statusText.served + statusText.cordoned(cordoned),
      detailsLink,
    };
  const ejected = origins?.filter(({ state }) => state === "ejected").length ?? 0;
  if (origins && ejected > 0) {
    const summary = statusText.served + statusText.ejected(ejected, origins.length);
    return {
      tone: "warn",
      summary,
      detail: statusText.ejectedDetail,
      detailsLink: { page: "origins" },
    };
  }
  return {
    tone: "ok",
    summary: statusText.served + statusText.fleetSize(nodes.length, regions.length),
  };
}

/** Builds the status line for a key that cannot see the network: its sites and vaults, and problems with its limits. */
export function tenantStatus(
  traffic: OverviewStatus,
  sites: Page<unknown> | undefined,
  vaults: Page<unknown> | undefined,
  usage: UsageSummary | undefined,
): OverviewStatus {
  const spend = usage && usageStatus(usage);
  if (traffic.tone === "bad") {
    return { tone: "bad", summary: traffic.summary, detail: spend?.detail };
  }
  const count = ({ items, next }: Page<unknown>, format: (count: number) => string) =>
    next ? statusText.moreThan(format(items.length)) : format(items.length);
  const counts = [
    sites && count(sites, statusText.sites),
    vaults && count(vaults, statusText.vaults),
  ];
  const isEmpty = sites?.items.length === 0 && vaults?.items.length === 0;
  const content = isEmpty ? statusText.empty : counts.filter(Boolean).join(", ");
  return { tone: "ok", ...spend, summary: content || traffic.summary || spend?.summary || "" };
}

function statusFromErrorRate(failureRatio: number | null): OverviewStatus {
  if (failureRatio === null) return { tone: "ok", summary: statusText.unknown };
  return {
    tone: "ok",
    summary: statusText.traffic(formatQuantity(percentQuantity(1 - failureRatio))),
  };
}
