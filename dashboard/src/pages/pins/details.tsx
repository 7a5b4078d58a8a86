/** Detail panel for one pin, with its progress and an unpin button. */

import { Link } from "@tanstack/react-router";
import { ApiError } from "@wcdn/client";
import { Pin as Shape } from "lucide-react";
import { useApiMutation, useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { Button, button, CloseButton } from "@/ui/button";
import { Id } from "@/ui/copy";
import { DescriptionList } from "@/ui/description-list";
import { Time } from "@/ui/figure";
import { Panel, PanelBody } from "@/ui/panel";
import { EmptyState, StateView } from "@/ui/state-view";
import { toast } from "@/ui/toast";
import { UntrustedText } from "@/ui/untrusted-text";
import { PinState } from "./columns";
import { words } from "./words";

export function PinDetails({ id, close }: { id: string; close: () => void }) {
  const pin = useApiQuery("getPin", { id }, { every: 5 });
  const mayPin = useCanCall("pin");
  const mayUnpin = useCanCall("unpin");
  const outdates = ["listPins", "getPin"] as const;
  const again = useApiMutation("pin", { outdates: [...outdates], failed: words.failed(1) });
  const unpin = useApiMutation("unpin", { outdates: [...outdates], failed: words.notUnpinned });
  const isNone = pin.error instanceof ApiError && pin.error.status === 404;
  const end = (note: string) =>
    unpin.mutate(
      { id },
      {
        onSuccess: () => {
          const undo = { label: words.undo, run: () => again.mutate({ id, body: { note } }) };
          toast.done(words.unpinned(1), mayPin ? undo : undefined);
          close();
        },
      },
    );
  const explore = (
    <Link to="/explorer" search={{ id }} className={button()}>
      {words.explore}
    </Link>
  );
  return (
    <Panel title={words.one} aside={<CloseButton close={close} />}>
      {isNone ? (
        <EmptyState icon={Shape} title={words.notPinned} actions={explore}>
          {words.notPinnedDetail}
        </EmptyState>
      ) : (
        <StateView query={pin} what={words.thePin}>
          {(pin) => (
            <PanelBody className="grid grid-cols-[minmax(0,1fr)] gap-3">
              <DescriptionList
                of={[
                  [words.id, <Id key="id" of={pin.id} />],
                  [words.state, <PinState key="state" of={pin} />],
                  [
                    words.held,
                    pin.standing && words.heldOf(pin.standing.held, pin.standing.expected),
                  ],
                  [words.reason, pin.standing?.reason ?? undefined],
                  [words.note, pin.note ? <UntrustedText key="note" of={pin.note} /> : undefined],
                  [words.by, <UntrustedText key="by" of={pin.by} />],
                  [words.since, <Time key="since" at={pin.pinnedAt} />],
                ]}
              />
              <div className="flex flex-wrap gap-2">
                {explore}
                {mayUnpin && (
                  <Button disabled={unpin.isPending} onClick={() => end(pin.note ?? "")}>
                    {words.unpin}
                  </Button>
                )}
              </div>
            </PanelBody>
          )}
        </StateView>
      )}
    </Panel>
  );
}
