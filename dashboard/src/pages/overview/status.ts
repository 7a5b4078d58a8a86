/** Status line of the Overview page: the control plane's health report, or a summary of a tenant's own content. */

import type { Figures, HealthReport, Page, UsageSummary } from "@wcdn/client";
import { formatQuantity, percentQuantity } from "@/format/numbers";
import { errorRate } from "@/format/traffic";
import { usageStatus } from "@/pages/usage/status";
import type { Tone } from "@/ui/badge";
import type { PageStatus } from "@/ui/page-header";
import { words } from "./words";

/** Error rate at which a tenant's requests are reported as failing. */
const ERROR_RATE_THRESHOLD = 0.05;

const { statusText } = words;

/** Returns the tone of a health state. A state that is unknown, or new to this version, is never "ok". */
export function healthTone(state: string): Tone {
  if (state === "ok") return "ok";
  return state === "critical" ? "bad" : "warn";
}

/** Builds the status line for a key that can see the whole deployment. */
export function healthStatus(report: HealthReport | undefined, isLoading: boolean): PageStatus {
  if (report) return { tone: healthTone(report.state), summary: report.summary };
  return isLoading ? { tone: "ok", summary: "" } : { tone: "warn", ...statusText.unknown };
}

/** Describes the error rate of the traffic that a key can see. */
export function trafficStatus(total: Figures | undefined): PageStatus {
  const ratio = total ? errorRate(total) : null;
  if (ratio === null) return { tone: "ok", summary: "" };
  const percent = (ratio: number) => formatQuantity(percentQuantity(ratio));
  return ratio >= ERROR_RATE_THRESHOLD
    ? { tone: "bad", summary: statusText.failing(percent(ratio)) }
    : { tone: "ok", summary: statusText.traffic(percent(1 - ratio)) };
}

/** Builds the status line for a key that cannot see the network: its sites and vaults, and problems with its limits. */
export function tenantStatus(
  traffic: PageStatus,
  sites: Page<unknown> | undefined,
  vaults: Page<unknown> | undefined,
  usage: UsageSummary | undefined,
): PageStatus {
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
