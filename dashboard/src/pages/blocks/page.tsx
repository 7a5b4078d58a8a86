/** The Blocks page: blocked IDs, with the reason and author of each block. */

import { getRouteApi } from "@tanstack/react-router";
import type { Block } from "@wcdn/client";
import { Ban, Plus } from "lucide-react";
import { useMemo, useState } from "react";
import { useApiList, useApiMutation } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { BlobName } from "@/pages/explorer/blob-name";
import { useReceiptToast } from "@/pages/purges/receipt-toast";
import { toCanonicalId } from "@/shell/recognise";
import { words as shellWords } from "@/shell/words";
import { Button } from "@/ui/button";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { DataTable } from "@/ui/data-table";
import { SearchField } from "@/ui/field";
import { PageHeader } from "@/ui/page-header";
import { Panel } from "@/ui/panel";
import { EmptyState, QueryStateView } from "@/ui/state-view";
import { UntrustedText } from "@/ui/untrusted-text";
import { blockColumns } from "./columns";
import { ImportBlocklistDialog } from "./import";
import { blocksStatus } from "./status";
import { words } from "./words";

const route = getRouteApi("/blocks");

export function BlocksPage() {
  const { id } = route.useSearch();
  const [searchText, setSought] = useState(id ?? "");
  const [isBlocking, setBlocking] = useState(false);
  const [pendingRemoval, setPendingRemoval] = useState<Block>();
  const canUnblock = useCanCall("unblock");
  const canBlock = useCanCall("importBlocks");
  const blocks = useApiList("listBlocks", { limit: 1_000 });
  const found = useMemo(() => filterBlocks(blocks.items, searchText), [blocks.items, searchText]);
  const columns = useMemo(
    () => blockColumns(canUnblock ? setPendingRemoval : undefined),
    [canUnblock],
  );
  const showReceiptToast = useReceiptToast();
  const unblock = useApiMutation("unblock", {
    invalidates: ["listBlocks", "explain"],
    errorMessage: words.unblockFailed,
  });
  const emptyState =
    searchText === "" ? (
      <EmptyState
        icon={Ban}
        title={words.none}
        command={'wcdn blocks create ID --reason "court order" --wait'}
      >
        {words.noneDetail}
      </EmptyState>
    ) : (
      <EmptyState icon={Ban} title={words.noMatches}>
        {blocks.hasNextPage && words.partialSearchNote}
      </EmptyState>
    );
  return (
    <>
      <PageHeader
        name={shellWords.pages.blocks}
        {...blocksStatus(blocks.items, blocks.hasNextPage)}
        actions={
          canBlock && (
            <Button kind="primary" onClick={() => setBlocking(true)}>
              <Plus /> {words.new}
            </Button>
          )
        }
      />
      <Panel
        title={words.title}
        aside={
          <SearchField
            aria-label={words.search}
            placeholder={words.search}
            value={searchText}
            onChange={(event) => setSought(event.target.value)}
            className="w-60 max-w-full"
          />
        }
      >
        <QueryStateView
          query={{ ...blocks, data: found }}
          resourceName={words.blocksNoun}
          empty={(found) => found.length === 0 && emptyState}
        >
          {(found) => (
            <DataTable
              label={shellWords.pages.blocks}
              items={found}
              columns={columns}
              getId={(block) => block.id}
              openId={id}
              pagination={blocks}
            />
          )}
        </QueryStateView>
      </Panel>
      {canBlock && <ImportBlocklistDialog isOpen={isBlocking} close={() => setBlocking(false)} />}
      {pendingRemoval && (
        <ConfirmDialog
          isOpen
          close={() => setPendingRemoval(undefined)}
          title={words.unblockTitle}
          confirmLabel={words.unblock}
          isRunning={unblock.isPending}
          onConfirm={() =>
            unblock.mutate(
              { id: pendingRemoval.id },
              {
                onSuccess: ({ change }) => showReceiptToast(words.unblocked, change),
                onSettled: () => setPendingRemoval(undefined),
              },
            )
          }
          command={`wcdn blocks delete ${pendingRemoval.id} --wait`}
        >
          <p>
            <BlobName id={pendingRemoval.id} />
            {pendingRemoval.reason && (
              <span className="block">
                <UntrustedText text={pendingRemoval.reason} />
              </span>
            )}
          </p>
          <p>{words.unblockDetail}</p>
        </ConfirmDialog>
      )}
    </>
  );
}

/** Filters the loaded blocks by ID or reason. */
function filterBlocks(blocks: Block[] | undefined, searchText: string): Block[] | undefined {
  const text = toCanonicalId(searchText.trim()).toLowerCase();
  if (text === "") return blocks;
  return blocks?.filter((block) =>
    `${block.id}\n${block.reason ?? ""}`.toLowerCase().includes(text),
  );
}
