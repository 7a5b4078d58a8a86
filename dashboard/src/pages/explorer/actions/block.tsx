/** Action that blocks or unblocks a blob. */

import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { wcdn } from "@/format/shell";
import { useReceiptToast } from "@/pages/purges/receipt-toast";
import { Button } from "@/ui/button";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { Field, Input } from "@/ui/field";
import { words } from "../words";
import { type ActionProps, ActionRow } from "./row";

export function BlockAction({ explanation: { id, blocked, nodes } }: ActionProps) {
  const [isAsking, setAsking] = useState(false);
  const [reason, setReason] = useState("");
  const told = useReceiptToast();
  const outdates = ["explain" as const, "listBlocks" as const];
  const block = useApiMutation("block", { outdates, failed: words.notBlocked });
  const unblock = useApiMutation("unblock", { outdates, failed: words.notUnblocked });
  if (blocked) {
    const run = () =>
      unblock.mutate(
        { id },
        {
          onSuccess: ({ change }) => told(words.unblockDone, change),
          onSettled: () => setAsking(false),
        },
      );
    return (
      <ActionRow
        title={words.unblock}
        line={`wcdn unblock ${id} --wait`}
        button={<Button onClick={() => setAsking(true)}>{words.unblock}…</Button>}
      >
        {words.unblockDetail}
        <ConfirmDialog
          isOpen={isAsking}
          close={() => setAsking(false)}
          title={words.unblockSure}
          action={words.unblock}
          run={run}
          isRunning={unblock.isPending}
          line={`wcdn unblock ${id} --wait`}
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
        onSuccess: ({ change }) => told(words.blockDone, change),
        onSettled: () => setAsking(false),
      },
    );
  return (
    <ActionRow
      title={words.block}
      line={`wcdn block ${id} --wait`}
      button={
        <Button kind="risk" onClick={() => setAsking(true)}>
          {words.block}…
        </Button>
      }
    >
      {words.blockDetail(nodes.length)} {words.blockUndo}
      <ConfirmDialog
        isOpen={isAsking}
        close={() => setAsking(false)}
        title={words.blockSure}
        action={words.blockIt}
        run={run}
        isRunning={block.isPending}
        harms
        line={wcdn("block", [id], { reason: reason || undefined, wait: true })}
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
