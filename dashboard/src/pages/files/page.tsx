/** The Files page: vaults, their files, and warnings about failed or expiring files. */

import { Link, useLocation } from "@tanstack/react-router";
import { Folder, FolderPlus, Upload } from "lucide-react";
import { useState } from "react";
import { useApiList, useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { words as frame } from "@/shell/words";
import { Button, button } from "@/ui/button";
import { cn } from "@/ui/classes";
import { PageHeader } from "@/ui/page-header";
import { Panel } from "@/ui/panel";
import { EmptyState, StateView } from "@/ui/state-view";
import { Browser, SearchNames } from "./browser";
import { FilePanel } from "./file-panel";
import { showsFolders } from "./folders";
import { type FilesSearch, useUpdateSearch } from "./search";
import { filesStatus } from "./status";
import { VaultDialog } from "./vault-dialog";
import { VaultPanel } from "./vault-panel";
import { VaultList, Vaults } from "./vaults";
import { words } from "./words";

/** Number of files in subfolders that are checked for failures and expiry. */
const CHECKED_FILES = 500;

export function FilesPage(shown: FilesSearch) {
  const { vault: wanted, prefix, q, tag, trashed, id } = shown;
  const isListing = Boolean(wanted || prefix || q || tag || trashed || id);
  const vaults = useApiList("listVaults", { limit: 1_000 }, { every: 60 });
  const files = useApiList(
    "listFiles",
    {
      vault: wanted,
      prefix,
      q,
      tag,
      ...(trashed && { trashed: true }),
      ...(showsFolders(shown) && { delimiter: "/" }),
    },
    { enabled: isListing, every: 15 },
  );
  const hasFolders = showsFolders(shown) && files.data?.pages.some((it) => it.folders?.length);
  const nested = useApiQuery(
    "listFiles",
    { vault: wanted, prefix, limit: CHECKED_FILES },
    { enabled: Boolean(hasFolders), every: 60 },
  );
  const checked = hasFolders && !nested.isPlaceholderData ? (nested.data?.items ?? []) : [];
  const known = new Map([...checked, ...(files.items ?? [])].map((file) => [file.id, file]));
  const vault = vaults.items?.find((it) => it.id === wanted || it.name === wanted);
  const said = filesStatus({
    vaults: vaults.items,
    vault,
    files: isListing ? [...known.values()] : undefined,
    isTrash: trashed !== undefined,
  });
  return (
    <>
      <PageHeader
        name={frame.pages.files}
        tone={said.tone}
        sentence={said.sentence}
        detail={said.detail}
        actions={<Actions vault={vault?.name} />}
      />
      {!isListing && <AllVaults vaults={vaults} />}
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
          <VaultList vaults={vaults.items ?? []} chosen={vault} />
          {/* On narrow screens, the open file replaces the list. */}
          <div className={cn("min-w-0", id && "max-xl:hidden")}>
            <Browser shown={shown} vaults={vaults.items ?? []} files={files} />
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

function Actions({ vault }: { vault: string | undefined }) {
  // The Uploads page links to `/files#new-vault` when no vault exists.
  const [isMaking, setMaking] = useState(useLocation().hash === "new-vault");
  return (
    <>
      {useCanCall("createVault") && (
        <Button onClick={() => setMaking(true)}>
          <FolderPlus /> {words.newVault}
        </Button>
      )}
      {useCanCall("uploadFiles") && (
        <Link to="/uploads" search={vault ? { vault } : {}} className={button({ kind: "main" })}>
          <Upload /> {words.upload}
        </Link>
      )}
      {isMaking && <VaultDialog close={() => setMaking(false)} />}
    </>
  );
}

function AllVaults({ vaults }: { vaults: ReturnType<typeof useApiList<"listVaults">> }) {
  const show = useUpdateSearch();
  const query = { data: vaults.items, error: vaults.error, refetch: vaults.refetch };
  const search = (
    <SearchNames q={undefined} search={(q) => show({ q })} className="w-56 max-sm:w-40" />
  );
  return (
    <Panel title={words.vaults} aside={search}>
      <StateView
        query={query}
        what={words.theVaults}
        empty={(items) =>
          items.length === 0 && (
            <EmptyState icon={Folder} title={words.noVaults} line="wcdn vaults create NAME">
              {words.noVaultsDetail}
            </EmptyState>
          )
        }
      >
        {(items) => <Vaults vaults={items} />}
      </StateView>
    </Panel>
  );
}
