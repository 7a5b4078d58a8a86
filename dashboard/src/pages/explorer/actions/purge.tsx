/** Action that purges a blob from every edge. */

import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { byteQuantity, formatInteger, formatQuantity } from "@/format/numbers";
import { useReceiptToast } from "@/pages/purges/receipt-toast";
import { Button } from "@/ui/button";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { summarizeCache } from "../cache-summary";
import { words } from "../words";
import { type ActionProps, ActionRow } from "./row";

export function PurgeAction({ explanation, isPatch }: ActionProps) {
  const { id, pinned } = explanation;
  const [isConfirming, setConfirming] = useState(false);
  const showReceiptToast = useReceiptToast();
  const purge = useApiMutation("purgeOne", {
    invalidates: ["explain"],
    errorMessage: words.purgeFailed,
  });
  const { inMemory, onDisk, length = 0, regions } = summarizeCache(explanation);
  const size = formatQuantity(byteQuantity(inMemory * length));
  const command = `wcdn purge ${id}${pinned ? " --force" : ""} --wait`;
  const extraNotes = [pinned && words.purgePinned, isPatch && words.purgePatch]
    .filter(Boolean)
    .join(" ");
  const run = () =>
    purge.mutate(
      { id, ...(pinned && { force: true }) },
      {
        onSuccess: ({ purge }) => showReceiptToast(words.purgeDone, purge),
        onSettled: () => setConfirming(false),
      },
    );
  return (
    <ActionRow
      title={words.purge}
      command={command}
      button={
        <Button kind="danger" onClick={() => setConfirming(true)}>
          {words.purge}
        </Button>
      }
    >
      {regions.length === 0
        ? words.purgeNone
        : words.purgeSome(inMemory, onDisk, size, words.regionCount(regions.length))}{" "}
      {extraNotes}
      <ConfirmDialog
        isOpen={isConfirming}
        close={() => setConfirming(false)}
        title={words.purgeTitle}
        confirmLabel={words.purgeAction}
        onConfirm={run}
        isRunning={purge.isPending}
        isDestructive
        impact={[
          [words.impact.nodes, formatInteger(inMemory + onDisk)],
          [words.impact.bytes, size],
          [words.impact.regions, formatInteger(regions.length)],
        ]}
        command={command}
      >
        {extraNotes} {words.purgeBrowsers}
      </ConfirmDialog>
    </ActionRow>
  );
}
