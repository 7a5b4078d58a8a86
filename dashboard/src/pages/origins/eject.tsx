/** Controls to eject an origin with a reason, and to restore it. */

import type { OriginHealth } from "@wcdn/client";
import { useCanCall } from "@/api/session";
import { wcdnCommand } from "@/format/shell";
import { Button } from "@/ui/button";
import { Field, Input } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { useEditOrigin } from "./edit";
import { words } from "./words";

interface ButtonProps {
  origin: OriginHealth;
  /** Opens the confirmation dialog for ejecting. */
  onRequestConfirm: (origin: OriginHealth) => void;
  /** Whether this is the only origin of its kind. The last aggregator cannot be ejected. */
  isOnly: boolean;
}

export function EjectOrRestoreButton({ origin, onRequestConfirm, isOnly }: ButtonProps) {
  const edit = useEditOrigin();
  const canRead = useCanCall("getOrigins");
  const canSet = useCanCall("setOrigins");
  if (!canRead || !canSet) return null;
  if (origin.state === "ejected") {
    const { name, kind } = origin;
    return (
      <Button disabled={edit.isPending} onClick={() => edit.mutate({ name, kind })}>
        {words.restore}
      </Button>
    );
  }
  if (isOnly && origin.kind === "aggregator") return null;
  return <Button onClick={() => onRequestConfirm(origin)}>{words.eject}</Button>;
}

interface DialogProps {
  origin: OriginHealth;
  /** The origin's share of edge fetches, formatted, or undefined if unknown. */
  share: string | undefined;
  close: () => void;
}

export function EjectDialog({ origin: { name, kind }, share: ratio, close }: DialogProps) {
  const edit = useEditOrigin();
  const { confirm: confirmText } = words;
  const submit = (fields: FormData) => {
    const reason = String(fields.get("reason")).trim();
    edit.mutate({ name, kind, reason }, { onSuccess: close });
  };
  return (
    <FormDialog
      title={confirmText.title(name)}
      submitLabel={confirmText.action}
      close={close}
      onSubmit={submit}
      mutation={edit}
      command={(fields) =>
        wcdnCommand("origins eject", [name], {
          publisher: kind === "publisher",
          reason: String(fields.get("reason")).trim() || "TEXT",
        })
      }
    >
      <p>
        {ratio && confirmText.share(ratio)}{" "}
        {kind === "publisher" ? confirmText.detailPublisher : confirmText.detail}
      </p>
      <Field label={confirmText.reason} hint={confirmText.reasonHint}>
        {(control) => (
          <Input {...control} name="reason" required maxLength={200} autoComplete="off" />
        )}
      </Field>
    </FormDialog>
  );
}
