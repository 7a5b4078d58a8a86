/** Status line of the Sites page: the number of sites, and the domains that need attention. */

import type { Domain, Site } from "@wcdn/client";
import { escapeInvisible } from "@/format/escape";
import type { PageStatus } from "@/ui/page-header";
import { words } from "./words";

const { statusText } = words;

/** Builds the status line. `hasMore` is set if further pages of sites are not loaded yet. */
export function sitesStatus(
  sites: readonly Site[],
  domains: readonly Domain[],
  hasMore: boolean,
  walrusSites: { count: number; hasMore: boolean },
): PageStatus {
  if (sites.length + walrusSites.count + domains.length === 0) {
    return { tone: "ok", summary: statusText.none };
  }
  const notDeployed = sites.filter(({ liveDeploy }) => !liveDeploy).length;
  const pending = domains.filter(({ state }) => state === "pending").length;
  const failing = domains.filter(({ state }) => state === "failing");
  const summary = [
    (hasMore ? statusText.moreSites : statusText.sites)(sites.length),
    notDeployed > 0 && statusText.notDeployed(notDeployed),
    walrusSites.count > 0 &&
      (walrusSites.hasMore ? statusText.moreWalrusSites : statusText.walrusSites)(
        walrusSites.count,
      ),
    pending > 0 && statusText.pending(pending),
    failing.length > 0 && statusText.failing(failing.length),
  ]
    .filter(Boolean)
    .join(", ");
  const [first] = failing;
  if (!first) return { tone: "ok", summary };
  const detail = statusText.problem(first.host, first.site, first.problem ?? "");
  return { tone: "warn", summary, detail: escapeInvisible(detail) };
}
