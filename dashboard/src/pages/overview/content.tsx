/** The overview's panels of sites, vaults and usage. */

import type { UseQueryResult } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { Page, Site, UsageSummary, Vault } from "@wcdn/client";
import { Clock, Globe } from "lucide-react";
import type { RequestError } from "@/api/calls";
import { formatWal } from "@/format/cost";
import { formatInteger } from "@/format/numbers";
import { words as usageWords } from "@/pages/usage/words";
import { Badge } from "@/ui/badge";
import { DescriptionList } from "@/ui/description-list";
import { Panel, PanelBody } from "@/ui/panel";
import { QueryStateView, SkeletonRows } from "@/ui/state-view";
import { type Column, Table } from "@/ui/table";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedByteSize, FormattedTimestamp } from "@/ui/value";
import { words } from "./words";

interface Props<Data> {
  query: UseQueryResult<Data, RequestError>;
}

const MAX_SITES = 3;
const MAX_VAULTS = 5;

/** Shows the most recently deployed sites. */
export function SitesPanel({ query }: Props<Page<Site>>) {
  return (
    <Panel
      title={words.sites}
      aside={
        <Link to="/sites" className="link">
          {words.allSites}
        </Link>
      }
    >
      <QueryStateView
        query={query}
        resourceName={words.sitesNoun}
        loading={<SkeletonRows rows={3} />}
        empty={emptyText(words.noSites)}
      >
        {({ items }) => (
          <ul className="grid grid-cols-[minmax(0,1fr)] max-md:divide-y md:grid-cols-3 md:divide-x">
            {items
              .toSorted((a, b) => deployTime(b) - deployTime(a))
              .slice(0, MAX_SITES)
              .map((site) => (
                <SiteCard key={site.name} site={site} />
              ))}
          </ul>
        )}
      </QueryStateView>
    </Panel>
  );
}

const deployTime = ({ deployedAt }: Site) => (deployedAt ? Date.parse(deployedAt) : 0);

function emptyText(text: string) {
  return ({ items }: { items: readonly unknown[] }) =>
    items.length === 0 && <PanelBody className="text-muted-foreground">{text}</PanelBody>;
}

function SiteCard({ site }: { site: Site }) {
  const { name, url, primaryDomain, deployedAt, liveDeployMessage } = site;
  return (
    <li>
      <Link
        to="/sites"
        search={{ site: name }}
        className="flex h-full gap-3 px-4 py-3 hover:bg-muted/55 max-sm:px-3"
      >
        <span className="grid size-9 flex-none place-items-center rounded-md bg-accent text-primary">
          <Globe aria-hidden />
        </span>
        <div className="min-w-0">
          <b className="block truncate text-md font-semibold">{name}</b>
          <div className="truncate text-muted-foreground">
            {primaryDomain ?? url?.replace(/^https?:\/\/|\/$/g, "")}
          </div>
          {liveDeployMessage && <UntrustedText truncate="line" text={liveDeployMessage} />}
          <Badge icon={deployedAt ? undefined : Clock} className="mt-1 text-xs">
            {deployedAt ? words.deployed : words.notDeployed}{" "}
            {deployedAt && <FormattedTimestamp at={deployedAt} relative />}
          </Badge>
        </div>
      </Link>
    </li>
  );
}

/** Shows the largest vaults. */
export function VaultsPanel({ query }: Props<Page<Vault>>) {
  return (
    <Panel
      title={words.vaults}
      aside={
        <Link to="/files" className="link">
          {words.allVaults}
        </Link>
      }
    >
      <QueryStateView
        query={query}
        resourceName={words.vaultsNoun}
        empty={emptyText(words.noVaults)}
      >
        {({ items }) => (
          <Table
            label={words.vaults}
            items={items.toSorted((a, b) => b.bytes - a.bytes).slice(0, MAX_VAULTS)}
            columns={VAULT_COLUMNS}
            getId={({ id }) => id}
          />
        )}
      </QueryStateView>
    </Panel>
  );
}

const VAULT_COLUMNS: readonly Column<Vault>[] = [
  {
    id: "name",
    header: usageWords.name,
    cell: ({ name }) => (
      <Link to="/files" search={{ vault: name }} className="link">
        <UntrustedText text={name} />
      </Link>
    ),
  },
  { id: "files", header: words.files, isNumeric: true, cell: ({ files }) => formatInteger(files) },
  {
    id: "bytes",
    header: usageWords.stored,
    isNumeric: true,
    cell: ({ bytes }) => <FormattedByteSize value={bytes} />,
  },
];

export function UsagePanel({ query }: Props<UsageSummary>) {
  return (
    <Panel
      title={usageWords.summary}
      aside={
        <Link to="/usage" className="link">
          {words.viewUsage}
        </Link>
      }
    >
      <QueryStateView
        query={query}
        resourceName={usageWords.summaryNoun}
        loading={<SkeletonRows rows={3} />}
      >
        {({ costFrost, trafficBytes, storedBytes }) => (
          <PanelBody className="grid gap-3 [&_dd]:text-right [&_dd]:font-semibold">
            <DescriptionList
              items={[
                [usageWords.spend, formatWal(costFrost)],
                [usageWords.dataTransfer, <FormattedByteSize key="sent" value={trafficBytes} />],
                [usageWords.stored, <FormattedByteSize key="stored" value={storedBytes} />],
              ]}
            />
          </PanelBody>
        )}
      </QueryStateView>
    </Panel>
  );
}
