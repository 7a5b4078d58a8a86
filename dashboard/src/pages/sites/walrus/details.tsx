/** The page of one Walrus Site: its properties, its actions and its custom domains. */

import type { WalrusSite } from "@wcdn/client";
import { Download, RotateCw } from "lucide-react";
import { useEffect } from "react";
import { useApiMutation } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { escapeInvisible, formatInlineName } from "@/format/escape";
import { formatInteger } from "@/format/numbers";
import { PreloadProgress } from "@/pages/explorer/actions/preload";
import { VisitSiteLink } from "@/pages/files/site";
import { Tag } from "@/ui/badge";
import { Button } from "@/ui/button";
import { CopyableId } from "@/ui/copy";
import { DescriptionList } from "@/ui/description-list";
import { Notice } from "@/ui/notice";
import { PageHeader } from "@/ui/page-header";
import { Panel, PanelBody, TwoColumnLayout } from "@/ui/panel";
import { QueryStateView } from "@/ui/state-view";
import { toast } from "@/ui/toast";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedByteSize, FormattedTimestamp } from "@/ui/value";
import { AllSitesLink } from "../back-link";
import { useChangeToast } from "../change";
import { DomainsPanel } from "../domains";
import { Expiry } from "../expiry";
import { SiteUrl } from "../url";
import { useWalrusSites } from "./query";
import { displayName, hasExpired, readableUrl } from "./site";
import { words } from "./words";

export function WalrusSiteDetails({ objectId }: { objectId: string }) {
  const sites = useWalrusSites();
  const { items, hasNextPage, isFetching, error, fetchNextPage } = sites;
  const site = items?.find((item) => item.objectId === objectId);
  // The API has no call for one site, so pages are loaded until one contains it.
  const isSearching = !site && hasNextPage;
  useEffect(() => {
    if (isSearching && items && !isFetching && !error) void fetchNextPage();
  }, [isSearching, items, isFetching, error, fetchNextPage]);
  const details = (
    <Panel title={words.details}>
      <QueryStateView
        query={{ ...sites, data: isSearching ? undefined : items }}
        resourceName={words.title}
      >
        {() => (
          <PanelBody className="grid grid-cols-[minmax(0,1fr)] gap-4">
            {site ? <Properties site={site} /> : <Notice>{words.unlistedDetail}</Notice>}
            {site && <Actions site={site} />}
          </PanelBody>
        )}
      </QueryStateView>
    </Panel>
  );
  return (
    <>
      <AllSitesLink />
      <PageHeader
        name={site ? formatInlineName(displayName(site)) : words.kind}
        summary={
          <>
            {site && words.kind} <CopyableId value={objectId} />{" "}
            {site?.suinsNames.length === 0 && <Tag>{words.noSuinsName}</Tag>}
          </>
        }
        detail={site && <SiteUrl url={readableUrl(site)} needsPin={site.needsPin} />}
        actions={site && !site.needsPin && <VisitSiteLink url={readableUrl(site)} />}
      />
      <TwoColumnLayout aside={details}>
        <DomainsPanel site={objectId} />
      </TwoColumnLayout>
    </>
  );
}

function Properties({ site }: { site: WalrusSite }) {
  const { problem, ignoredEntries, name, suinsNames, bytes } = site;
  const names = suinsNames.join(", ");
  return (
    <>
      {problem && (
        <Notice tone="warn">
          <UntrustedText text={problem} />
        </Notice>
      )}
      {hasExpired(site) && <Notice tone="bad">{words.expiredDetail}</Notice>}
      {ignoredEntries > 0 && <Notice>{words.ignored(ignoredEntries)}</Notice>}
      <DescriptionList
        items={[
          [words.suinsNames, names ? <UntrustedText key="suins" text={names} /> : undefined],
          [words.ownerName, name ? <UntrustedText key="name" text={name} /> : undefined],
          [words.version, String(site.version)],
          [words.files, formatInteger(site.files)],
          [words.size, bytes ? <FormattedByteSize key="size" value={bytes} /> : "–"],
          [words.expires, <Expiry key="expires" at={site.expiresAt} />],
          [words.updated, <FormattedTimestamp key="updated" at={site.updatedAt} relative />],
        ]}
      />
    </>
  );
}

function Actions({ site: { objectId } }: { site: WalrusSite }) {
  const showChange = useChangeToast();
  const refresh = useApiMutation("refreshWalrusSites", {
    invalidates: ["listWalrusSites"],
    errorMessage: words.refresh.failed,
  });
  const preload = useApiMutation("preloadWalrusSite", {
    successMessage: () => words.preload.started,
    errorMessage: words.preload.failed,
  });
  const job = preload.data?.id;
  const canWatchPreload = useCanCall("getPreload");
  const refreshSite = () =>
    refresh.mutate(
      { body: { site: objectId } },
      {
        onSuccess: ({ sites: [site], change }) => {
          if (site?.problem) {
            toast.error(words.refresh.notUpdated, new Error(escapeInvisible(site.problem)));
          } else if (site) showChange(words.refresh.done(site.version), change);
        },
      },
    );
  return (
    <>
      <div className="flex flex-wrap gap-2">
        {useCanCall("refreshWalrusSites") && (
          <Button disabled={refresh.isPending} onClick={refreshSite}>
            <RotateCw /> {refresh.isPending ? words.refresh.pending : words.refresh.action}
          </Button>
        )}
        {useCanCall("preloadWalrusSite") && (
          <Button
            disabled={preload.isPending}
            onClick={() => preload.mutate({ site: objectId, body: {} })}
          >
            <Download /> {words.preload.action}
          </Button>
        )}
      </div>
      {job && canWatchPreload && <PreloadProgress key={job} job={job} />}
    </>
  );
}
