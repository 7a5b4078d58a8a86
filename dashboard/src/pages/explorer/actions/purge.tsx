/** Action that purges a blob from every edge. */

import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { bytes, formatInteger, formatQuantity } from "@/format/numbers";
import { useReceiptToast } from "@/pages/purges/receipt-toast";
import { Button } from "@/ui/button";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { summarizeCache } from "../cache-summary";
import { words } from "../words";
import { type ActionProps, ActionRow } from "./row";

export function PurgeAction({ explanation, isPatch }: ActionProps) {
  const { id, pinned } = explanation;
  const [isAsking, setAsking] = useState(false);
  const told = useReceiptToast();
  const purge = useApiMutation("purgeOne", { outdates: ["explain"], failed: words.notPurged });
  const { inMemory, length = 0, regions } = summarizeCache(explanation);
  const size = formatQuantity(bytes(inMemory * length));
  const line = `wcdn purge ${id}${pinned ? " --force" : ""} --wait`;
  const also = [pinned && words.purgePinned, isPatch && words.purgePatch].filter(Boolean).join(" ");
  const run = () =>
    purge.mutate(
      { id, ...(pinned && { force: true }) },
      {
        onSuccess: ({ purge }) => told(words.purgeDone, purge),
        onSettled: () => setAsking(false),
      },
    );
  return (
    <ActionRow
      title={words.purge}
      line={line}
      button={
        <Button kind="risk" onClick={() => setAsking(true)}>
          {words.purge}…
        </Button>
      }
    >
      {regions.length === 0
        ? words.purgeNone
        : words.purgeSome(inMemory, size, words.regionsOf(regions.length))}{" "}
      {also}
      <ConfirmDialog
        isOpen={isAsking}
        close={() => setAsking(false)}
        title={words.purgeSure}
        action={words.purgeIt}
        run={run}
        isRunning={purge.isPending}
        harms
        reach={[
          [words.reach.nodes, formatInteger(inMemory)],
          [words.reach.bytes, size],
          [words.reach.regions, formatInteger(regions.length)],
        ]}
        line={line}
      >
        {also} {words.purgeBrowsers}
      </ConfirmDialog>
    </ActionRow>
  );
}
