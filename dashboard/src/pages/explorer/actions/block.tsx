/** Action that blocks or unblocks a blob. */

import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { wcdnCommand } from "@/format/shell";
import { useReceiptToast } from "@/pages/purges/receipt-toast";
import { Button } from "@/ui/button";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { Field, Input } from "@/ui/field";
import { words } from "../words";
import { type ActionProps, ActionRow } from "./row";

export function BlockAction({ explanation: { id, blocked, nodes } }: ActionProps) {
  const [isConfirming, setConfirming] = useState(false);
  const [reason, setReason] = useState("");
  const showReceiptToast = useReceiptToast();
  const invalidates = ["explain", "explainUrl", "listBlocks"] as const;
  const block = useApiMutation("block", { invalidates, errorMessage: words.blockFailed });
  const unblock = useApiMutation("unblock", { invalidates, errorMessage: words.unblockFailed });
  if (blocked) {
    const run = () =>
      unblock.mutate(
        { id },
        {
          onSuccess: ({ change }) => showReceiptToast(words.unblockDone, change),
          onSettled: () => setConfirming(false),
        },
      );
    return (
      <ActionRow
        title={words.unblock}
        command={`wcdn blocks delete ${id} --wait`}
        button={<Button onClick={() => setConfirming(true)}>{words.unblock}</Button>}
      >
        {words.unblockDetail}
        <ConfirmDialog
          isOpen={isConfirming}
          close={() => setConfirming(false)}
          title={words.unblockTitle}
          confirmLabel={words.unblock}
          onConfirm={run}
          isRunning={unblock.isPending}
          command={`wcdn blocks delete ${id} --wait`}
        >
          {words.unblockDetail}
        </ConfirmDialog>
      </ActionRow>
    );
  }
  const run = () =>
    block.mutate(
      { id, body: { reason } },
      {
        onSuccess: ({ change }) => showReceiptToast(words.blockDone, change),
        onSettled: () => setConfirming(false),
      },
    );
  return (
    <ActionRow
      title={words.block}
      command={`wcdn blocks create ${id} --wait`}
      button={
        <Button kind="danger" onClick={() => setConfirming(true)}>
          {words.block}
        </Button>
      }
    >
      {words.blockDetail(nodes.length)} {words.blockUndo}
      <ConfirmDialog
        isOpen={isConfirming}
        close={() => setConfirming(false)}
        title={words.blockTitle}
        confirmLabel={words.blockAction}
        onConfirm={run}
        isRunning={block.isPending}
        isDestructive
        command={wcdnCommand("blocks create", [id], { reason: reason || undefined, wait: true })}
      >
        <div className="grid gap-3">
          <p>
            {words.blockDetail(nodes.length)} {words.blockUndo}
          </p>
          <Field label={words.reason}>
            {(control) => (
              <Input
                {...control}
                value={reason}
                onChange={(event) => setReason(event.target.value)}
              />
            )}
          </Field>
        </div>
      </ConfirmDialog>
    </ActionRow>
  );
}
