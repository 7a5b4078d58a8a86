/** Dialog that deletes a webhook and its pending deliveries. */

import type { Webhook } from "@wcdn/client";
import { useApiMutation } from "@/api/calls";
import { inlineName } from "@/format/escape";
import { formatInteger } from "@/format/numbers";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { words } from "./words";

interface Props {
  of: Webhook;
  close: () => void;
  deleted: () => void;
}

const { end } = words;

export function DeleteWebhook({ of: { id, name, waiting }, close, deleted }: Props) {
  const change = useApiMutation("deleteWebhook", {
    outdates: ["listWebhooks"],
    done: () => end.done(inlineName(name)),
    failed: end.failed,
  });
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={end.title(inlineName(name))}
      action={end.action}
      run={() => change.mutate({ id }, { onSuccess: deleted })}
      isRunning={change.isPending}
      harms
      reach={[[end.waiting, formatInteger(waiting)]]}
      line={`wcdn webhooks delete ${id}`}
    >
      {end.detail}
    </ConfirmDialog>
  );
}
