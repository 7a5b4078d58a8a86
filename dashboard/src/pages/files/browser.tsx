/** File browser: the files of one vault or of a search, with filters. */

import { Link } from "@tanstack/react-router";
import type { Vault } from "@wcdn/client";
import { ChevronRight, Files as FilesIcon, Search, Trash2, X } from "lucide-react";
import { type ReactNode, useMemo } from "react";
import type { useApiList } from "@/api/calls";
import { findVault } from "@/api/vault";
import { escapeInvisible } from "@/format/escape";
import { Button, buttonVariants } from "@/ui/button";
import { DebouncedSearch } from "@/ui/debounced-search";
import { Select } from "@/ui/field";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { Panel } from "@/ui/panel";
import { SegmentedControl } from "@/ui/segments";
import { EmptyState, QueryStateView } from "@/ui/state-view";
import { UntrustedText } from "@/ui/untrusted-text";
import { ExpiryFilter } from "./expiry";
import { canShowFolders, rowsFromPages } from "./folders";
import { type FilesSearchParams, useUpdateSearchParams } from "./search";
import { FilesTable } from "./table";
import { words } from "./words";

interface Props {
  view: FilesSearchParams;
  vaults: readonly Vault[];
  files: ReturnType<typeof useApiList<"listFiles">>;
}

export function FileBrowser({ view, vaults, files }: Props) {
  const updateSearch = useUpdateSearchParams();
  // Rows of the previous folder or filter must not be selectable while the new ones load.
  const pages = files.isPlaceholderData ? undefined : files.data?.pages;
  const rows = useMemo(() => pages && rowsFromPages(pages), [pages]);
  const query = { data: rows, error: files.error, refetch: files.refetch };
  const vault = findVault(vaults, view.vault);
  return (
    <div className="grid min-w-0 grid-cols-[minmax(0,1fr)] gap-2">
      <div className="flex flex-wrap items-center gap-2">
        <Select
          aria-label={words.vault}
          value={vault?.name ?? ""}
          onChange={({ target }) =>
            updateSearch({ vault: target.value || undefined, prefix: undefined, id: undefined })
          }
          className="max-w-52 min-[1400px]:hidden"
        >
          <option value="">{words.allVaults}</option>
          {vaults.map(({ id, name }) => (
            <option key={id} value={name}>
              {escapeInvisible(name)}
            </option>
          ))}
        </Select>
        <Breadcrumbs view={view} vault={vault?.name ?? view.vault} />
        <DebouncedSearch
          label={words.search}
          q={view.q}
          search={(q) => updateSearch({ q })}
          className="ml-auto w-48 max-sm:w-full"
        />
        <ExpiryFilter value={view.expires} />
        {canShowFolders(view) && (
          <LabeledCheckbox
            checked={Boolean(view.flat)}
            onCheckedChange={(isOn) => updateSearch({ flat: isOn ? "yes" : undefined })}
          >
            {words.flat}
          </LabeledCheckbox>
        )}
        <SegmentedControl
          label={words.view}
          value={view.trashed ? "trash" : "files"}
          onChange={(now) =>
            updateSearch({ trashed: now === "trash" ? "yes" : undefined, id: undefined })
          }
          options={[
            ["files", words.files],
            ["trash", words.trash],
          ]}
        />
      </div>
      <Panel>
        <QueryStateView
          query={query}
          resourceName={words.filesNoun}
          empty={(items) => items.length === 0 && <NoFiles view={view} />}
        >
          {(items) => (
            <FilesTable
              // Changing a filter clears the selection. Opening a file does not.
              key={JSON.stringify([
                view.vault,
                view.prefix,
                view.q,
                view.tag,
                view.expires,
                view.trashed,
              ])}
              vaults={vaults}
              rows={items}
              view={view}
              pagination={files}
            />
          )}
        </QueryStateView>
      </Panel>
    </div>
  );
}

/** Breadcrumbs for the current folder, and the active tag filter. */
function Breadcrumbs({
  view: { prefix = "", tag },
  vault,
}: {
  view: FilesSearchParams;
  vault: string | undefined;
}) {
  const updateSearch = useUpdateSearchParams();
  const parts = prefix.split("/").filter(Boolean);
  return (
    <nav aria-label={words.breadcrumbs} className="flex min-w-0 flex-wrap items-center gap-1">
      <Link to="/files" search={{}} className="link">
        {words.allVaults}
      </Link>
      {vault && <Breadcrumb name={vault} prefix={undefined} />}
      {parts.map((part, index) => {
        const path = `${parts.slice(0, index + 1).join("/")}/`;
        return <Breadcrumb key={path} name={part} prefix={path} />;
      })}
      {tag && (
        <Button title={words.clearTag} onClick={() => updateSearch({ tag: undefined })}>
          {words.tagged(escapeInvisible(tag))} <X />
        </Button>
      )}
    </nav>
  );
}

function Breadcrumb({ name, prefix }: { name: string; prefix: string | undefined }) {
  return (
    <span className="inline-flex min-w-0 items-center gap-1">
      <ChevronRight aria-hidden className="size-3.5 text-muted-foreground" />
      <Link to="/files" search={(current) => ({ ...current, prefix })} className="link max-w-40">
        <UntrustedText truncate="line" text={name} />
      </Link>
    </span>
  );
}

/** Empty state, which offers to clear the filters or to upload files. */
function NoFiles({
  view: { vault, prefix, q, tag, expires, trashed },
}: {
  view: FilesSearchParams;
}): ReactNode {
  const updateSearch = useUpdateSearchParams();
  if (q || tag || prefix || expires) {
    const all = { q: undefined, tag: undefined, prefix: undefined, expires: undefined };
    const clear = <Button onClick={() => updateSearch(all)}>{words.clear}</Button>;
    return (
      <EmptyState icon={Search} title={words.nothingFound} actions={clear}>
        {words.nothingFoundDetail}
      </EmptyState>
    );
  }
  if (trashed) {
    return (
      <EmptyState icon={Trash2} title={words.trashEmpty}>
        {words.trashEmptyDetail}
      </EmptyState>
    );
  }
  const upload = (
    <Link
      to="/uploads"
      search={vault ? { vault } : {}}
      className={buttonVariants({ kind: "primary" })}
    >
      {words.upload}
    </Link>
  );
  return (
    <EmptyState icon={FilesIcon} title={words.noFiles} actions={upload}>
      {words.noFilesDetail}
    </EmptyState>
  );
}
