/** The files of a vault, or those of all that match, with what narrows them down. */

import { Link } from "@tanstack/react-router";
import type { Vault } from "@wcdn/client";
import { ChevronRight, Files as FilesIcon, Search, Trash2, X } from "lucide-react";
import { type ReactNode, useEffect, useMemo, useState } from "react";
import type { useList } from "@/api/calls";
import { visible } from "@/format/visible";
import { Button, button } from "@/ui/button";
import { SearchField, Select } from "@/ui/field";
import { Foreign } from "@/ui/foreign";
import { Panel } from "@/ui/panel";
import { Segments } from "@/ui/segments";
import { Blank, StateView } from "@/ui/state-view";
import { Tick } from "@/ui/tick";
import { canShowFolders, rowsOf, showsFolders } from "./folders";
import { type Shown, useShow } from "./search";
import { Files } from "./table";
import { words } from "./words";

interface Props {
  shown: Shown;
  vaults: readonly Vault[];
  files: ReturnType<typeof useList<"listFiles">>;
}

export function Browser({ shown, vaults, files }: Props) {
  const show = useShow();
  // The previous folder's rows must not appear under the new path while it loads.
  const pages = files.isPlaceholderData && showsFolders(shown) ? undefined : files.data?.pages;
  const rows = useMemo(() => pages && rowsOf(pages), [pages]);
  const query = { data: rows, error: files.error, refetch: files.refetch };
  const vault = vaults.find(({ id, name }) => id === shown.vault || name === shown.vault);
  return (
    <div className="grid min-w-0 grid-cols-[minmax(0,1fr)] gap-2">
      <div className="flex flex-wrap items-center gap-2">
        <Select
          aria-label={words.vault}
          value={vault?.name ?? ""}
          onChange={({ target }) =>
            show({ vault: target.value || undefined, prefix: undefined, id: undefined })
          }
          className="max-w-52 min-[1400px]:hidden"
        >
          <option value="">{words.allVaults}</option>
          {vaults.map(({ id, name }) => (
            <option key={id} value={name}>
              {visible(name)}
            </option>
          ))}
        </Select>
        <Path shown={shown} vault={vault?.name ?? shown.vault} />
        <SearchNames
          q={shown.q}
          search={(q) => show({ q })}
          className="ml-auto w-48 max-sm:w-full"
        />
        {canShowFolders(shown) && (
          <Tick
            checked={Boolean(shown.flat)}
            change={(isOn) => show({ flat: isOn ? "yes" : undefined })}
          >
            {words.flat}
          </Tick>
        )}
        <Segments
          label={words.shown}
          value={shown.trashed ? "trash" : "files"}
          change={(now) => show({ trashed: now === "trash" ? "yes" : undefined, id: undefined })}
          of={[
            ["files", words.files],
            ["trash", words.trash],
          ]}
        />
      </div>
      <Panel>
        <StateView
          query={query}
          what={words.theFiles}
          empty={(items) => items.length === 0 && <Nothing shown={shown} />}
        >
          {(items) => (
            <Files key={`${shown.vault}/${shown.prefix}`} rows={items} shown={shown} more={files} />
          )}
        </StateView>
      </Panel>
    </div>
  );
}

/** Where in the vault, each part of which leads there; and the tag. */
function Path({ shown: { prefix = "", tag }, vault }: { shown: Shown; vault: string | undefined }) {
  const show = useShow();
  const parts = prefix.split("/").filter(Boolean);
  return (
    <nav aria-label={words.breadcrumbs} className="flex min-w-0 flex-wrap items-center gap-1">
      <Link to="/files" search={{}} className="link">
        {words.allVaults}
      </Link>
      {vault && <Step name={vault} prefix={undefined} />}
      {parts.map((part, at) => {
        const path = `${parts.slice(0, at + 1).join("/")}/`;
        return <Step key={path} name={part} prefix={path} />;
      })}
      {tag && (
        <Button title={words.clearTag} onClick={() => show({ tag: undefined })}>
          {words.tagged(visible(tag))} <X />
        </Button>
      )}
    </nav>
  );
}

function Step({ name, prefix }: { name: string; prefix: string | undefined }) {
  return (
    <span className="inline-flex min-w-0 items-center gap-1">
      <ChevronRight aria-hidden className="size-3.5 text-muted-foreground" />
      <Link to="/files" search={(known) => ({ ...known, prefix })} className="link max-w-40">
        <Foreign fit="line" of={name} />
      </Link>
    </span>
  );
}

interface SearchProps {
  q: string | undefined;
  search: (q: string | undefined) => void;
  className?: string;
}

/** Asks once typing has paused. */
export function SearchNames({ q = "", search, className }: SearchProps) {
  const [text, setText] = useState(q);
  useEffect(() => setText(q), [q]);
  useEffect(() => {
    if (text === q) return;
    const timer = setTimeout(() => search(text || undefined), 250);
    return () => clearTimeout(timer);
  }, [text, q, search]);
  return (
    <SearchField
      aria-label={words.search}
      placeholder={words.search}
      value={text}
      onChange={({ target }) => setText(target.value)}
      className={className ?? ""}
    />
  );
}

/** Says which of what was chosen hides files, or how they come here. */
function Nothing({ shown: { vault, prefix, q, tag, trashed } }: { shown: Shown }): ReactNode {
  const show = useShow();
  if (q || tag || prefix) {
    const all = { q: undefined, tag: undefined, prefix: undefined };
    const clear = <Button onClick={() => show(all)}>{words.clear}</Button>;
    return (
      <Blank icon={Search} title={words.nothingFound} actions={clear}>
        {words.nothingFoundDetail}
      </Blank>
    );
  }
  if (trashed) {
    return (
      <Blank icon={Trash2} title={words.trashEmpty}>
        {words.trashEmptyDetail}
      </Blank>
    );
  }
  const upload = (
    <Link to="/uploads" search={vault ? { vault } : {}} className={button({ kind: "main" })}>
      {words.upload}
    </Link>
  );
  return (
    <Blank icon={FilesIcon} title={words.noFiles} actions={upload}>
      {words.noFilesDetail}
    </Blank>
  );
}
