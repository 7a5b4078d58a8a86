/** The page that lists deployed sites and Walrus Sites. */

import { useNavigate } from "@tanstack/react-router";
import { Globe, SearchX } from "lucide-react";
import { type ReactNode, useState } from "react";
import { useCanCall } from "@/api/session";
import { words as shellWords } from "@/shell/words";
import { Button } from "@/ui/button";
import { DebouncedSearch } from "@/ui/debounced-search";
import { PageHeader } from "@/ui/page-header";
import { Panel } from "@/ui/panel";
import { EmptyState, QueryStateView } from "@/ui/state-view";
import { SiteList } from "./list";
import { useDomains, useSites } from "./query";
import { sitesStatus } from "./status";
import { WalrusSitesPanel } from "./walrus/panel";
import { useWalrusSites } from "./walrus/query";
import { words } from "./words";

export function SiteListPage({ deployButton }: { deployButton: ReactNode }) {
  const navigate = useNavigate({ from: "/sites" });
  const canCreate = useCanCall("createSite");
  const [search = "", setSearch] = useState<string>();
  const sites = useSites();
  const filter = search.trim().toLowerCase();
  const matches = useSites(filter);
  const domains = useDomains().items?.filter((domain) => !domain.vault) ?? [];
  const walrusSites = useWalrusSites();
  const status =
    sites.items &&
    sitesStatus(sites.items, domains, sites.hasNextPage, {
      count: walrusSites.items?.length ?? 0,
      hasMore: walrusSites.hasNextPage,
    });
  const hasSites = Boolean(sites.items?.length);
  const emptyState = hasSites ? (
    <EmptyState
      icon={SearchX}
      title={words.noMatches}
      actions={<Button onClick={() => setSearch("")}>{words.clearSearch}</Button>}
    />
  ) : (
    <EmptyState
      icon={Globe}
      title={words.none}
      command={canCreate ? "wcdn deploy DIR --site NAME" : undefined}
    >
      {canCreate ? words.noneDetail : words.noneReadOnly}
    </EmptyState>
  );
  const searchField = (hasSites || Boolean(walrusSites.items?.length)) && (
    <DebouncedSearch label={words.search} q={search} search={setSearch} className="w-60" />
  );
  return (
    <>
      <PageHeader
        name={shellWords.pages.sites}
        tone={status?.tone ?? "ok"}
        summary={status?.summary}
        detail={status?.detail}
        actions={deployButton}
      />
      <Panel
        title={words.list}
        note={deployButton && <span className="max-sm:hidden">{words.dropNote}</span>}
        aside={searchField}
      >
        <QueryStateView
          query={{ ...matches, data: matches.items }}
          resourceName={words.sitesNoun}
          empty={(items) => items.length === 0 && emptyState}
        >
          {(items) => (
            <SiteList
              items={items}
              pagination={matches}
              open={({ name }) => void navigate({ search: { site: name } })}
            />
          )}
        </QueryStateView>
      </Panel>
      {walrusSites.isAllowed && (
        <WalrusSitesPanel
          sites={walrusSites}
          filter={filter}
          domains={domains}
          open={(walrusSite) => void navigate({ search: { walrusSite } })}
        />
      )}
    </>
  );
}
