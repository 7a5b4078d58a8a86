/** Status lines of the list of sites and of one site. */

import type { Domain, Site, TenantLimits } from "@wcdn/client";
import { escapeInvisible } from "@/format/escape";
import { formatRelative } from "@/format/times";
import { formatSentence } from "@/format/words";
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
  return statusWithDomains(domains, [
    (hasMore ? statusText.moreSites : statusText.sites)(sites.length),
    notDeployed > 0 && statusText.notDeployed(notDeployed),
    walrusSites.count > 0 &&
      (walrusSites.hasMore ? statusText.moreWalrusSites : statusText.walrusSites)(
        walrusSites.count,
      ),
  ]);
}

/** Builds the status line of one site. `detail` is set only if viewers are refused or its storage has a problem. */
export function siteStatus(
  site: Site,
  domains: readonly Domain[],
  limits: readonly TenantLimits[] | undefined,
): PageStatus {
  const { deployedAt, protection } = site;
  const { tone, summary } = statusWithDomains(domains, [
    deployedAt ? statusText.deployed(formatRelative(new Date(deployedAt))) : words.notDeployed,
    protection !== "none" && words.protectionBadges[protection].toLowerCase(),
  ]);
  return siteRestriction(site, limits) ?? renewalStatus(site) ?? { tone, summary };
}

/** Returns the problem of a live deploy whose files have not been renewed or have expired, if there is one. */
export function renewalStatus({ renewalProblem }: Site): PageStatus | undefined {
  if (!renewalProblem) return undefined;
  const detail = escapeInvisible(formatSentence(renewalProblem));
  return { tone: "bad", summary: statusText.storageProblem, detail };
}

/** Returns the suspension or exhausted traffic cap of a site or its owner, if there is one. */
export function siteRestriction(
  site: Site,
  limits: readonly TenantLimits[] = [],
): PageStatus | undefined {
  const applicable = limits.filter(
    ({ kind, name }) =>
      (kind === "site" && name === site.name) || (kind === "owner" && name === site.owner),
  );
  const codes = applicable.map(({ restriction }) => restriction).filter(Boolean);
  if (codes.length === 0) return undefined;
  if (codes.includes("SUSPENDED")) {
    const reason = escapeInvisible(applicable.find(({ reason }) => reason)?.reason ?? "");
    const detail = statusText.suspendedDetail(reason);
    return { tone: "bad", summary: statusText.suspended, detail };
  }
  const detail = statusText.cappedDetail(codes.includes("OWNER_TRAFFIC_CAP"));
  return { tone: "bad", summary: statusText.capped, detail };
}

/** Joins the parts of a status line, and appends the domains that need attention. */
function statusWithDomains(domains: readonly Domain[], parts: (string | false)[]): PageStatus {
  const pending = domains.filter(({ state }) => state === "pending").length;
  const failing = domains.filter(({ state }) => state === "failing");
  const summary = [
    ...parts,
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
