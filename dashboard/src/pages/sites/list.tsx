/** The table of sites. */

import { Link } from "@tanstack/react-router";
import type { Domain, Site, TenantLimits } from "@wcdn/client";
import { CircleDashed, Lock } from "lucide-react";
import { type ComponentProps, useMemo } from "react";
import { Badge } from "@/ui/badge";
import { type Column, DataTable } from "@/ui/data-table";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { useDomains, useLimits } from "./query";
import { renewalStatus, siteRestriction } from "./status";
import { primaryUrl, SiteUrl } from "./url";
import { words } from "./words";

const siteColumns = (
  limits: readonly TenantLimits[] | undefined,
  allDomains: readonly Domain[] = [],
): Column<Site>[] => [
  {
    id: "name",
    header: words.name,
    // A URL can break anywhere, so long text in another column would otherwise take its space.
    width: "20rem",
    sortKey: ({ name }) => name,
    cell: (site) => (
      <div className="grid justify-items-start gap-1 py-1">
        <Link
          to="/sites"
          search={{ site: site.name }}
          className="min-h-6 text-md font-semibold wrap-anywhere hover:underline"
        >
          {site.name}
        </Link>
        <SiteUrl url={primaryUrl(site)} needsPin={site.needsPin} />
      </div>
    ),
  },
  {
    id: "domains",
    header: words.domains.title,
    hidePriority: 3,
    cell: ({ name, domains }) => {
      const pending = allDomains.filter(({ site, state }) => site === name && state === "pending");
      const hosts = [...domains, ...pending.map(({ host }) => words.pendingDomain(host))];
      return <UntrustedText truncate="lines" text={hosts.join(", ")} placeholder="–" />;
    },
  },
  {
    id: "deployed",
    header: words.liveDeploy,
    hidePriority: 2,
    sortKey: ({ deployedAt }) => deployedAt ?? "",
    cell: ({ liveDeployMessage, deployedAt }) => (
      <>
        {liveDeployMessage && <UntrustedText truncate="lines" text={liveDeployMessage} />}
        <span className="text-muted-foreground">
          <FormattedTimestamp at={deployedAt} relative />
        </span>
      </>
    ),
  },
  {
    id: "owner",
    header: words.owner,
    hidePriority: 4,
    sortKey: ({ owner }) => owner,
    cell: ({ owner }) => <UntrustedText truncate="lines" text={owner} />,
  },
  {
    id: "status",
    header: words.status,
    cell: (site) => {
      const restriction = siteRestriction(site, limits) ?? renewalStatus(site);
      return (
        <div className="grid justify-items-start gap-1">
          {restriction ? (
            <Badge tone="bad">{restriction.summary}</Badge>
          ) : (
            <Badge icon={site.liveDeploy ? undefined : CircleDashed}>
              {site.liveDeploy ? words.live : words.notDeployed}
            </Badge>
          )}
          {site.protection !== "none" && (
            <Badge icon={Lock} className="text-xs">
              {words.protectionBadges[site.protection]}
            </Badge>
          )}
        </div>
      );
    },
  },
];

const getId = ({ name }: Site) => name;

type Props = Pick<ComponentProps<typeof DataTable<Site>>, "items" | "open" | "pagination">;

export function SiteList(props: Props) {
  const limits = useLimits();
  const domains = useDomains().items;
  const columns = useMemo(() => siteColumns(limits, domains), [limits, domains]);
  return <DataTable label={words.list} columns={columns} getId={getId} {...props} />;
}
