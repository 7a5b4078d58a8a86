/** The Walrus Sites section of the Sites page, and the form that adds a site. */

import { Link } from "@tanstack/react-router";
import type { Domain } from "@wcdn/client";
import { Globe, Plus, SearchX } from "lucide-react";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { Button } from "@/ui/button";
import { ErrorNotice } from "@/ui/error-notice";
import { Input } from "@/ui/field";
import { Panel, PanelFoot } from "@/ui/panel";
import { EmptyState, QueryStateView } from "@/ui/state-view";
import { toast } from "@/ui/toast";
import { WalrusSiteList } from "./list";
import type { WalrusSitesQuery } from "./query";
import { isObjectId } from "./site";
import { words } from "./words";

interface Props {
  sites: WalrusSitesQuery;
  /** The custom domains of all sites. */
  domains: readonly Domain[];
  /** Lowercase search text. */
  filter: string;
  open: (objectId: string) => void;
}

export function WalrusSitesPanel({ sites, domains, filter, open }: Props) {
  const canAdd = useCanCall("refreshWalrusSites");
  const emptyState = sites.domain ? (
    <EmptyState icon={Globe} title={words.none} command="wcdn sites walrus refresh NAME.sui">
      {words.noneDetail}
    </EmptyState>
  ) : (
    <EmptyState icon={Globe} title={words.disabled}>
      {words.disabledDetail}
    </EmptyState>
  );
  const matches = sites.items?.filter(({ name, objectId, suinsNames }) => {
    const hosts = domains.filter(({ site }) => site === objectId).map(({ host }) => host);
    return (
      objectId.startsWith(filter) ||
      [name, ...suinsNames, ...hosts].some((text) => text.toLowerCase().includes(filter))
    );
  });
  return (
    <Panel title={words.title} note={sites.domain && words.note(sites.domain)}>
      {canAdd && sites.domain && <AddSiteForm onAdded={open} />}
      <QueryStateView
        query={{ ...sites, data: sites.items }}
        resourceName={words.title}
        empty={(items) => (items.length === 0 || !sites.domain) && emptyState}
      >
        {() =>
          matches?.length || sites.hasNextPage ? (
            <WalrusSiteList
              items={matches ?? []}
              pagination={sites}
              open={(site) => open(site.objectId)}
            />
          ) : (
            <EmptyState icon={SearchX} title={words.noMatches} />
          )
        }
      </QueryStateView>
      <UnlistedObjects sites={sites} domains={domains} />
    </Panel>
  );
}

function AddSiteForm({ onAdded }: { onAdded: (objectId: string) => void }) {
  const [input, setInput] = useState("");
  const site = input.trim();
  const add = useApiMutation("refreshWalrusSites", { invalidates: ["listWalrusSites"] });
  // A request without a site would refresh all sites.
  const isReady = site !== "" && !add.isPending;
  const submit = () =>
    add.mutate(
      { body: { site } },
      {
        onSuccess: ({ sites: [added] }) => {
          toast.success(words.add.done);
          if (added) onAdded(added.objectId);
        },
      },
    );
  return (
    <form
      className="grid grid-cols-[minmax(0,1fr)] gap-2 border-b px-4 py-3 max-sm:px-3"
      onSubmit={(event) => {
        event.preventDefault();
        if (isReady) submit();
      }}
    >
      <div className="grid max-w-xl grid-cols-[minmax(0,1fr)_auto] gap-2">
        <Input
          aria-label={words.add.label}
          placeholder={words.add.placeholder}
          autoCapitalize="none"
          spellCheck={false}
          value={input}
          onChange={({ target }) => setInput(target.value)}
        />
        <Button type="submit" disabled={!isReady}>
          <Plus /> {add.isPending ? words.add.pending : words.add.action}
        </Button>
      </div>
      {add.error && <ErrorNotice error={add.error} />}
    </form>
  );
}

/** Links to objects that have a custom domain but no row, such as an NFT that points to a site. */
function UnlistedObjects({ sites, domains }: Omit<Props, "open" | "filter">) {
  if (!sites.items || sites.hasNextPage) return null;
  const listed = new Set(sites.domain ? sites.items.map(({ objectId }) => objectId) : []);
  const unlisted = domains.filter(({ site }) => isObjectId(site) && !listed.has(site));
  if (unlisted.length === 0) return null;
  return (
    <PanelFoot>
      {words.unlisted}
      {unlisted.map(({ host, site }) => (
        <Link key={host} to="/sites" search={{ walrusSite: site }} className="link wrap-anywhere">
          {host}
        </Link>
      ))}
    </PanelFoot>
  );
}
