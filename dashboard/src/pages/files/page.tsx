/** The Files page: vaults, their files, and warnings about failed or expiring files. */

import { Link, useLocation } from "@tanstack/react-router";
import { Folder, FolderPlus, Upload } from "lucide-react";
import { useMemo, useState } from "react";
import { useApiList, useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { findVault } from "@/api/vault";
import { DomainsPanel } from "@/pages/sites/domains";
import { words as shellWords } from "@/shell/words";
import { Button, buttonVariants } from "@/ui/button";
import { cn } from "@/ui/classes";
import { DebouncedSearch } from "@/ui/debounced-search";
import { PageHeader } from "@/ui/page-header";
import { Panel } from "@/ui/panel";
import { EmptyState, QueryStateView } from "@/ui/state-view";
import { FileBrowser } from "./browser";
import { ExpiryFilter } from "./expiry";
import { FilePanel } from "./file-panel";
import { isFolderView } from "./folders";
import { RestrictionNotice } from "./restriction";
import { EXPIRY_FILTER_DAYS, type FilesSearchParams, useUpdateSearchParams } from "./search";
import { SiteVaultNotice, useSiteVault, WITHOUT_SITE_VAULTS } from "./site-vaults";
import { DAY_MS, expiryFilterStatus, filesStatus } from "./status";
import { VaultForm } from "./vault-dialog";
import { VaultPanel } from "./vault-panel";
import { VaultSideNav, VaultsTable } from "./vaults";
import { words } from "./words";

/** Number of files in subfolders that are checked for failures and expiry. */
const STATUS_CHECK_FILE_LIMIT = 500;

export function FilesPage(params: FilesSearchParams) {
  const days = EXPIRY_FILTER_DAYS.find((days) => params.expires === `${days}d`);
  const view = days ? params : { ...params, expires: undefined };
  // The time is part of the query key, so it must not change on every render.
  const expiresBefore = useMemo(
    () => (days ? new Date(Date.now() + days * DAY_MS).toISOString() : undefined),
    [days],
  );
  const { vault: vaultParam, prefix, q, tag, trashed, id } = view;
  const canListDomains = useCanCall("listDomains");
  const isListing = Boolean(vaultParam || prefix || q || tag || days || trashed || id);
  const vaults = useApiList("listVaults", WITHOUT_SITE_VAULTS, { pollSeconds: 60 });
  const files = useApiList(
    "listFiles",
    {
      vault: vaultParam,
      prefix,
      q,
      tag,
      expiresBefore,
      ...(!vaultParam && { excludeSites: true }),
      ...(trashed && { trashed: true }),
      ...(isFolderView(view) && { delimiter: "/" }),
    },
    // An expiry filter with few matches reads every file, which takes many requests.
    { enabled: isListing, pollSeconds: days ? undefined : 15 },
  );
  const hasFolders = isFolderView(view) && files.data?.pages.some((item) => item.folders?.length);
  const nested = useApiQuery(
    "listFiles",
    { vault: vaultParam, prefix, limit: STATUS_CHECK_FILE_LIMIT },
    { enabled: Boolean(hasFolders), pollSeconds: 60 },
  );
  const checked = hasFolders && !nested.isPlaceholderData ? (nested.data?.items ?? []) : [];
  const filesById = new Map([...checked, ...(files.items ?? [])].map((file) => [file.id, file]));
  const openFile = useApiQuery("getFile", { id: id ?? "" }, { enabled: id !== undefined });
  const siteVault = useSiteVault(vaults.items, vaultParam ?? (id && openFile.data?.vaultId));
  const shownVaults = useMemo(
    () => [...(vaults.items ?? []), ...(siteVault ? [siteVault] : [])],
    [vaults.items, siteVault],
  );
  const vault = findVault(shownVaults, vaultParam);
  const openVault = vault ?? findVault(shownVaults, id && openFile.data?.vaultId);
  const matches = files.isPlaceholderData ? undefined : files.items;
  const pageStatus =
    days && !trashed
      ? expiryFilterStatus({ vaults: shownVaults, files: matches }, days, files.hasNextPage)
      : filesStatus({
          vaults: vaults.items,
          vault,
          files: isListing ? [...filesById.values()] : undefined,
          isTrash: trashed !== undefined,
        });
  return (
    <>
      <PageHeader
        name={shellWords.pages.files}
        tone={pageStatus.tone}
        summary={pageStatus.summary}
        detail={pageStatus.detail}
        actions={<FilesPageActions vault={vault?.name} />}
      />
      <SiteVaultNotice vault={siteVault} />
      {openVault && <RestrictionNotice vault={openVault} />}
      {!isListing && <AllVaultsView vaults={vaults} />}
      {isListing && (
        <div
          className={cn(
            "grid grid-cols-[minmax(0,1fr)] items-start gap-4 xl:grid-cols-[minmax(0,1fr)_minmax(0,320px)]",
            "min-[1400px]:grid-cols-[168px_minmax(0,1fr)_320px]",
            !id &&
              !vault &&
              "xl:grid-cols-[minmax(0,1fr)] min-[1400px]:grid-cols-[168px_minmax(0,1fr)]",
          )}
        >
          <VaultSideNav vaults={vaults.items ?? []} selected={vault} />
          {/* On narrow screens, the open file replaces the list. */}
          <div className={cn("min-w-0", id && "max-xl:hidden")}>
            <FileBrowser view={view} vaults={shownVaults} files={files} />
            {canListDomains && vault && !vault.hostedSite && !prefix && !id && (
              <div className="mt-4">
                <DomainsPanel vault={vault.name} />
              </div>
            )}
          </div>
          {(id || vault) && (
            <div className="grid min-w-0 grid-cols-[minmax(0,1fr)] gap-4">
              {id ? (
                <FilePanel key={id} id={id} />
              ) : (
                vault && <VaultPanel key={vault.id} vault={vault} prefix={prefix} />
              )}
            </div>
          )}
        </div>
      )}
    </>
  );
}

function FilesPageActions({ vault }: { vault: string | undefined }) {
  // The Uploads page links to `/files#new-vault` when no vault exists.
  const [isCreating, setCreating] = useState(useLocation().hash === "new-vault");
  return (
    <>
      {useCanCall("createVault") && (
        <Button onClick={() => setCreating(true)}>
          <FolderPlus /> {words.newVault}
        </Button>
      )}
      {useCanCall("uploadFiles") && (
        <Link
          to="/uploads"
          search={vault ? { vault } : {}}
          className={buttonVariants({ kind: "primary" })}
        >
          <Upload /> {words.upload}
        </Link>
      )}
      {isCreating && <VaultForm close={() => setCreating(false)} />}
    </>
  );
}

function AllVaultsView({ vaults }: { vaults: ReturnType<typeof useApiList<"listVaults">> }) {
  const updateSearch = useUpdateSearchParams();
  const query = { data: vaults.items, error: vaults.error, refetch: vaults.refetch };
  const search = vaults.items?.length !== 0 && (
    <div className="grid gap-2 sm:flex">
      <ExpiryFilter />
      <DebouncedSearch
        label={words.search}
        q={undefined}
        search={(q) => updateSearch({ q })}
        className="sm:w-56"
      />
    </div>
  );
  return (
    <Panel title={words.vaults} aside={search}>
      <QueryStateView
        query={query}
        resourceName={words.vaultsNoun}
        empty={(items) =>
          items.length === 0 && (
            <EmptyState icon={Folder} title={words.noVaults} command="wcdn vaults create NAME">
              {words.noVaultsDetail}
            </EmptyState>
          )
        }
      >
        {(items) => <VaultsTable vaults={items} />}
      </QueryStateView>
    </Panel>
  );
}
