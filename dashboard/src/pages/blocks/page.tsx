/** The Blocks page: blocked IDs, with the reason and author of each block. */

import { getRouteApi } from "@tanstack/react-router";
import type { Block } from "@wcdn/client";
import { Ban, Plus } from "lucide-react";
import { useMemo, useState } from "react";
import { useApiList, useApiMutation } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { useReceiptToast } from "@/pages/purges/receipt-toast";
import { words as frame } from "@/shell/words";
import { Button } from "@/ui/button";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { Id } from "@/ui/copy";
import { DataTable } from "@/ui/data-table";
import { SearchField } from "@/ui/field";
import { PageHeader } from "@/ui/page-header";
import { Panel } from "@/ui/panel";
import { EmptyState, StateView } from "@/ui/state-view";
import { UntrustedText } from "@/ui/untrusted-text";
import { columnsWith } from "./columns";
import { ImportBlocks } from "./import";
import { blocksStatus } from "./status";
import { words } from "./words";

const route = getRouteApi("/blocks");

export function Blocks() {
  const { id } = route.useSearch();
  const [sought, setSought] = useState(id ?? "");
  const [isBlocking, setBlocking] = useState(false);
  const [leaving, setLeaving] = useState<Block>();
  const mayUnblock = useCanCall("unblock");
  const mayBlock = useCanCall("importBlocks");
  const blocks = useApiList("listBlocks", { limit: 1_000 });
  const found = useMemo(() => find(blocks.items, sought), [blocks.items, sought]);
  const columns = useMemo(() => columnsWith(mayUnblock ? setLeaving : undefined), [mayUnblock]);
  const told = useReceiptToast();
  const unblock = useApiMutation("unblock", {
    outdates: ["listBlocks", "explain"],
    failed: words.notUnblocked,
  });
  const none =
    sought === "" ? (
      <EmptyState
        icon={Ban}
        title={words.none}
        line={'wcdn block ID --reason "court order" --wait'}
      >
        {words.noneDetail}
      </EmptyState>
    ) : (
      <EmptyState icon={Ban} title={words.nothingSo}>
        {blocks.hasNextPage && words.nothingYet}
      </EmptyState>
    );
  return (
    <>
      <PageHeader
        name={frame.pages.blocks}
        {...blocksStatus(blocks.items, blocks.hasNextPage)}
        actions={
          mayBlock && (
            <Button kind="main" onClick={() => setBlocking(true)}>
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
            value={sought}
            onChange={(event) => setSought(event.target.value)}
            className="w-60 max-w-full"
          />
        }
      >
        <StateView
          query={{ ...blocks, data: found }}
          what={words.theBlocks}
          empty={(found) => found.length === 0 && none}
        >
          {(found) => (
            <DataTable
              label={frame.pages.blocks}
              items={found}
              columns={columns}
              idOf={(block) => block.id}
              openId={id}
              more={blocks}
            />
          )}
        </StateView>
      </Panel>
      {mayBlock && <ImportBlocks isOpen={isBlocking} close={() => setBlocking(false)} />}
      {leaving && (
        <ConfirmDialog
          isOpen
          close={() => setLeaving(undefined)}
          title={words.unblockSure}
          action={words.unblock}
          isRunning={unblock.isPending}
          run={() =>
            unblock.mutate(
              { id: leaving.id },
              {
                onSuccess: ({ change }) => told(words.unblocked, change),
                onSettled: () => setLeaving(undefined),
              },
            )
          }
          line={`wcdn unblock ${leaving.id} --wait`}
        >
          <p>
            <Id of={leaving.id} />
            {leaving.reason && (
              <span className="block">
                <UntrustedText of={leaving.reason} />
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
function find(blocks: Block[] | undefined, sought: string): Block[] | undefined {
  const text = sought.trim().toLowerCase();
  if (text === "") return blocks;
  return blocks?.filter((it) => `${it.id}\n${it.reason ?? ""}`.toLowerCase().includes(text));
}
