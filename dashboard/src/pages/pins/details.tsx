/** Detail panel for one pin, with its progress and an unpin button. */

import { Link } from "@tanstack/react-router";
import { ApiError } from "@wcdn/client";
import { Pin as Icon } from "lucide-react";
import { useApiMutation, useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { BlobName } from "@/pages/explorer/blob-name";
import { Button, buttonVariants, CloseButton } from "@/ui/button";
import { DescriptionList } from "@/ui/description-list";
import { Panel, PanelBody } from "@/ui/panel";
import { EmptyState, QueryStateView } from "@/ui/state-view";
import { toast } from "@/ui/toast";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { PinStateBadge } from "./columns";
import { words } from "./words";

export function PinDetails({ id, close }: { id: string; close: () => void }) {
  const pin = useApiQuery("getPin", { id }, { pollSeconds: 5 });
  const canPin = useCanCall("pin");
  const canUnpin = useCanCall("unpin");
  const invalidates = ["listPins", "getPin"] as const;
  const repin = useApiMutation("pin", {
    invalidates: [...invalidates],
    errorMessage: words.failed(1),
  });
  const unpin = useApiMutation("unpin", {
    invalidates: [...invalidates],
    errorMessage: words.unpinFailed,
  });
  const isNotPinned = pin.error instanceof ApiError && pin.error.status === 404;
  const unpinWithUndo = (note: string) =>
    unpin.mutate(
      { id },
      {
        onSuccess: () => {
          const undo = { label: words.undo, run: () => repin.mutate({ id, body: { note } }) };
          toast.success(words.unpinned(1), canPin ? undo : undefined);
          close();
        },
      },
    );
  const explore = (
    <Link to="/explorer" search={{ id }} className={buttonVariants()}>
      {words.explore}
    </Link>
  );
  return (
    <Panel title={words.detailsTitle} aside={<CloseButton close={close} />}>
      {isNotPinned ? (
        <EmptyState icon={Icon} title={words.notPinned} actions={explore}>
          {words.notPinnedDetail}
        </EmptyState>
      ) : (
        <QueryStateView query={pin} resourceName={words.pinNoun}>
          {(pin) => (
            <PanelBody className="grid grid-cols-[minmax(0,1fr)] gap-3">
              <DescriptionList
                items={[
                  [words.content, <BlobName key="id" id={pin.id} />],
                  [words.state, <PinStateBadge key="state" pin={pin} />],
                  [
                    words.nodes,
                    pin.standing && words.cachedOn(pin.standing.held, pin.standing.expected),
                  ],
                  [words.reason, pin.standing?.reason ?? undefined],
                  [words.note, pin.note ? <UntrustedText key="note" text={pin.note} /> : undefined],
                  [words.pinnedBy, <UntrustedText key="by" text={pin.by} />],
                  [words.pinnedAt, <FormattedTimestamp key="since" at={pin.pinnedAt} />],
                ]}
              />
              <div className="flex flex-wrap gap-2">
                {explore}
                {canUnpin && (
                  <Button disabled={unpin.isPending} onClick={() => unpinWithUndo(pin.note ?? "")}>
                    {words.unpin}
                  </Button>
                )}
              </div>
            </PanelBody>
          )}
        </QueryStateView>
      )}
    </Panel>
  );
}
