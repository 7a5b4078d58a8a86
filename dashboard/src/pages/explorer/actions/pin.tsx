/** Action that pins or unpins a blob, with an Undo button. */

import { useApiMutation } from "@/api/calls";
import { Button } from "@/ui/button";
import { toast } from "@/ui/toast";
import { words } from "../words";
import { type ActionProps, ActionRow } from "./row";

export function PinAction({ explanation: { id, pinned } }: ActionProps) {
  const invalidates = ["explain", "explainUrl", "getPin", "listPins"] as const;
  const pin = useApiMutation("pin", { invalidates, errorMessage: words.pinFailed });
  const unpin = useApiMutation("unpin", { invalidates, errorMessage: words.unpinFailed });
  const undo = (run: () => void) => ({ label: words.undo, run });
  const isPending = pin.isPending || unpin.isPending;
  if (pinned) {
    const run = () =>
      unpin.mutate(
        { id },
        {
          onSuccess: () =>
            toast.success(
              words.unpinDone,
              undo(() => pin.mutate({ id })),
            ),
        },
      );
    return (
      <ActionRow
        title={words.unpin}
        command={`wcdn cache pins delete ${id} --wait`}
        button={
          <Button disabled={isPending} onClick={run}>
            {words.unpin}
          </Button>
        }
      >
        {words.unpinDetail}
      </ActionRow>
    );
  }
  const run = () =>
    pin.mutate(
      { id },
      {
        onSuccess: () =>
          toast.success(
            words.pinDone,
            undo(() => unpin.mutate({ id })),
          ),
      },
    );
  return (
    <ActionRow
      title={words.pin}
      command={`wcdn cache pins create ${id} --wait`}
      button={
        <Button disabled={isPending} onClick={run}>
          {words.pin}
        </Button>
      }
    >
      {words.pinDetail}
    </ActionRow>
  );
}
