/** Dialog that deletes a webhook and its pending deliveries. */

import type { Webhook } from "@wcdn/client";
import { useApiMutation } from "@/api/calls";
import { formatInlineName } from "@/format/escape";
import { formatInteger } from "@/format/numbers";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { words } from "./words";

interface Props {
  webhook: Webhook;
  close: () => void;
  onDeleted: () => void;
}

const { deleteDialog } = words;

export function DeleteWebhookDialog({ webhook: { id, name, waiting }, close, onDeleted }: Props) {
  const change = useApiMutation("deleteWebhook", {
    invalidates: ["listWebhooks"],
    successMessage: () => deleteDialog.done(formatInlineName(name)),
    errorMessage: deleteDialog.failed,
  });
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={deleteDialog.title(formatInlineName(name))}
      confirmLabel={deleteDialog.action}
      onConfirm={() => change.mutate({ id }, { onSuccess: onDeleted })}
      isRunning={change.isPending}
      isDestructive
      impact={[[deleteDialog.waiting, formatInteger(waiting)]]}
      command={`wcdn webhooks delete ${id}`}
    >
      {deleteDialog.detail}
    </ConfirmDialog>
  );
}
