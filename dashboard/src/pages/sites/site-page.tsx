/** The page of one site, with tabs for its deploys, domains, traffic and settings. */

import { Link, useSearch } from "@tanstack/react-router";
import type { Site } from "@wcdn/client";
import { SearchX } from "lucide-react";
import type { ReactNode } from "react";
import { useCanCall } from "@/api/session";
import { escapeInvisible, formatInlineName } from "@/format/escape";
import { VisitSiteLink } from "@/pages/files/site";
import { Notice } from "@/ui/notice";
import { PageHeader } from "@/ui/page-header";
import { Panel } from "@/ui/panel";
import { EmptyState, QueryStateView } from "@/ui/state-view";
import { AllSitesLink } from "./back-link";
import { DeploysPanel } from "./deploys";
import { DomainsPanel } from "./domains";
import { type SiteQuery, useDomains, useLimits } from "./query";
import { SiteSettings } from "./settings";
import { siteStatus } from "./status";
import { SiteTraffic } from "./traffic";
import { primaryUrl, SiteUrl } from "./url";
import { words } from "./words";

interface Props {
  name: string;
  query: SiteQuery;
  deployButton: ReactNode;
}

export function SitePage({ name, query, deployButton }: Props) {
  const site = query.data;
  const domains = useDomains(name).items ?? [];
  const limits = useLimits();
  const status = site && siteStatus(site, domains, limits);
  const url = site && primaryUrl(site);
  return (
    <>
      <AllSitesLink />
      <PageHeader
        name={site ? escapeInvisible(site.name) : formatInlineName(name)}
        tone={status?.tone ?? "ok"}
        summary={status?.summary}
        detail={site && <SiteUrl url={url} needsPin={site.needsPin} />}
        actions={
          <>
            {url && site?.liveDeploy && !site.needsPin && <VisitSiteLink url={url} />}
            {deployButton}
          </>
        }
      />
      {status?.detail && <Notice tone={status.tone}>{status.detail}</Notice>}
      {query.isMissing ? (
        <Panel title={words.missing.title}>
          <EmptyState icon={SearchX} title={words.missing.summary(formatInlineName(name))}>
            {words.missing.detail}
          </EmptyState>
        </Panel>
      ) : (
        <QueryStateView query={query} resourceName={words.siteNoun}>
          {(site) => <SiteTabs site={site} />}
        </QueryStateView>
      )}
    </>
  );
}

const TABS = ["deploys", "domains", "traffic", "settings"] as const;

/** Shows the tabs that the API key can read. Any other tab in the URL falls back to the deploys. */
function SiteTabs({ site }: { site: Site }) {
  const search = useSearch({ from: "/sites" });
  const canListDomains = useCanCall("listDomains");
  const canReadTraffic = useCanCall("getTraffic");
  const content = {
    deploys: <DeploysPanel site={site.name} renews={site.renews} />,
    domains: canListDomains && <DomainsPanel site={site.name} />,
    traffic: canReadTraffic && <SiteTraffic vault={site.vaultId} />,
    settings: <SiteSettings site={site} />,
  };
  const tabs = TABS.filter((tab) => content[tab]);
  const current = tabs.find((tab) => tab === search.tab) ?? "deploys";
  return (
    <>
      <nav aria-label={words.tabsLabel} className="flex flex-wrap border-b">
        {tabs.map((tab) => (
          <Link
            key={tab}
            to="/sites"
            search={{ site: site.name, tab }}
            resetScroll={false}
            aria-current={tab === current ? "page" : undefined}
            className="px-3 py-2 font-medium text-muted-foreground hover:text-foreground aria-[current]:text-foreground aria-[current]:shadow-[inset_0_-2px_var(--primary)]"
          >
            {words.tabs[tab]}
          </Link>
        ))}
      </nav>
      {content[current]}
    </>
  );
}
