/** The Sites page: deploy a folder, and manage each site's deploys and custom domains. Also lists Walrus Sites. */

import { useNavigate, useSearch } from "@tanstack/react-router";
import { FolderUp, Globe } from "lucide-react";
import { useState } from "react";
import { useApiList } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { FilePickerButton } from "@/pages/uploads/choose";
import { FullPageDropZone } from "@/pages/uploads/drop";
import type { SelectedFile } from "@/pages/uploads/queue";
import { words as shellWords } from "@/shell/words";
import { PageHeader } from "@/ui/page-header";
import { Panel, TwoColumnLayout } from "@/ui/panel";
import { EmptyState, QueryStateView } from "@/ui/state-view";
import { DeployDialog } from "./deploy-dialog";
import { DeploysPanel } from "./deploys";
import { SiteDetails } from "./details";
import { DomainsPanel } from "./domains";
import { type SiteFolder, toSiteFolder } from "./folder";
import { SiteList } from "./list";
import { sitesStatus } from "./status";
import { WalrusSiteDetails } from "./walrus/details";
import { WalrusSitesPanel } from "./walrus/panel";
import { useWalrusSites } from "./walrus/query";
import { isObjectId } from "./walrus/site";
import { words } from "./words";

/** The largest page that the API returns. */
const PAGE_SIZE = 1_000;

export function SitesPage() {
  const { site: openName, walrusSite = "" } = useSearch({ from: "/sites" });
  const navigate = useNavigate({ from: "/sites" });
  const canDeploy = useCanCall("createDeploy");
  const [folder, setFolder] = useState<SiteFolder>();
  const sites = useApiList("listSites", { limit: PAGE_SIZE }, { pollSeconds: 10 });
  const domains = useApiList("listDomains", { limit: PAGE_SIZE }, { pollSeconds: 30 });
  const selected = sites.items?.find(({ name }) => name === openName);
  const walrusSites = useWalrusSites();
  const isWalrusSiteOpen = !selected && walrusSites.isAllowed && isObjectId(walrusSite);
  const status =
    sites.items &&
    sitesStatus(sites.items, domains.items ?? [], sites.hasNextPage, {
      count: walrusSites.items?.length ?? 0,
      hasMore: walrusSites.hasNextPage,
    });
  const open = (site?: string, walrusSite?: string) =>
    void navigate({ search: (search) => ({ ...search, site, walrusSite }) });
  const review = (files: SelectedFile[]) => setFolder(toSiteFolder(files));
  return (
    <>
      <PageHeader
        name={shellWords.pages.sites}
        tone={status?.tone ?? "ok"}
        summary={status?.summary}
        detail={status?.detail}
        actions={
          canDeploy && (
            <FilePickerButton pickerType="folder" kind="primary" choose={review}>
              <FolderUp /> {words.chooseFolder}
            </FilePickerButton>
          )
        }
      />
      {selected ? (
        <TwoColumnLayout
          key={selected.name}
          aside={<SiteDetails site={selected} close={() => open()} />}
        >
          <DeploysPanel site={selected.name} />
          <DomainsPanel site={selected.name} />
        </TwoColumnLayout>
      ) : isWalrusSiteOpen ? (
        <WalrusSiteDetails
          key={walrusSite}
          objectId={walrusSite.toLowerCase()}
          sites={walrusSites}
          close={() => open()}
        />
      ) : (
        <Panel title={words.list} note={canDeploy && words.dropNote}>
          <QueryStateView
            query={{ ...sites, data: sites.items }}
            resourceName={words.sitesNoun}
            empty={(items) =>
              items.length === 0 && (
                <EmptyState icon={Globe} title={words.none} command="wcdn deploy DIR --site NAME">
                  {canDeploy ? words.noneDetail : words.noneReadOnly}
                </EmptyState>
              )
            }
          >
            {(items) => (
              <SiteList items={items} pagination={sites} open={({ name }) => open(name)} />
            )}
          </QueryStateView>
        </Panel>
      )}
      {walrusSites.isAllowed && !selected && !isWalrusSiteOpen && (
        <WalrusSitesPanel
          sites={walrusSites}
          domains={domains.items ?? []}
          open={(objectId) => open(undefined, objectId)}
        />
      )}
      {canDeploy && (
        <FullPageDropZone
          message={folder ? words.dropBlocked : words.dropHere}
          onFiles={folder ? undefined : review}
        />
      )}
      {folder && (
        <DeployDialog
          folder={folder}
          sites={sites.items ?? []}
          initialSite={selected?.name}
          onDeployed={open}
          close={() => setFolder(undefined)}
        />
      )}
    </>
  );
}
