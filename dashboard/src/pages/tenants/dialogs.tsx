/** Dialogs that create, suspend, resume and delete a tenant. */

import type { ChangedLimits } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { formatInlineName } from "@/format/escape";
import { wcdnCommand } from "@/format/shell";
import { useReceiptToast } from "@/pages/purges/receipt-toast";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { Field, Input } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { ReasonField } from "@/ui/reason-field";
import { words } from "./words";

interface CreateProps {
  /** The name of the existing vaults' owner, to prefill the form for adopting them. */
  adoptedName?: string;
  close: () => void;
  onCreated?: (name: string) => void;
}

export function CreateTenantDialog({ adoptedName, close, onCreated }: CreateProps) {
  const { create: text } = words;
  const [input, setInput] = useState(adoptedName ?? "");
  const [adopt, setAdopt] = useState(adoptedName !== undefined);
  // Adopting needs the keys:admin scope.
  const canAdopt = useCanCall("listKeys");
  const create = useApiMutation("createTenant", {
    invalidates: ["listTenants", "getTenant"],
    successMessage: (tenant) => text.done(formatInlineName(tenant.name)),
  });
  const name = input.trim();
  const onSuccess = () => {
    close();
    onCreated?.(name);
  };
  return (
    <FormDialog
      title={text.title}
      submitLabel={text.action}
      close={close}
      onSubmit={() => create.mutate({ body: { name, adopt } }, { onSuccess })}
      mutation={create}
      isReady={name !== ""}
      command={wcdnCommand("tenants create", [name || "NAME"], { adopt })}
    >
      <Field label={words.name} hint={text.nameHint}>
        {(control) => (
          <Input
            {...control}
            maxLength={100}
            autoComplete="off"
            spellCheck={false}
            value={input}
            onChange={(event) => setInput(event.target.value)}
          />
        )}
      </Field>
      {canAdopt && (
        <LabeledCheckbox checked={adopt} onCheckedChange={setAdopt}>
          {text.adopt}
        </LabeledCheckbox>
      )}
    </FormDialog>
  );
}

interface Props {
  name: string;
  close: () => void;
}

/** Returns the mutation options that link to the change's receipt and close the dialog. */
function useCloseWithReceipt(message: string, close: () => void) {
  const showReceiptToast = useReceiptToast();
  return {
    onSuccess: ({ change }: ChangedLimits) => {
      showReceiptToast(message, change);
      close();
    },
  };
}

export function SuspendTenantDialog({ name, close }: Props) {
  const { suspend: text } = words;
  const [input, setInput] = useState("");
  const reason = input.trim() || undefined;
  const suspend = useApiMutation("suspend", {
    invalidates: ["getUsageSummary"],
    errorMessage: text.failed,
  });
  const options = useCloseWithReceipt(text.done(formatInlineName(name)), close);
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={text.title(formatInlineName(name))}
      confirmLabel={text.open}
      onConfirm={() => suspend.mutate({ body: { owner: name, reason } }, options)}
      isRunning={suspend.isPending}
      isDestructive
      command={wcdnCommand("tenants suspend", [name], { reason, wait: true })}
    >
      <p className="mb-3">{text.detail}</p>
      <p className="mb-3">{text.blobUrls}</p>
      <ReasonField label={text.reason} hint={text.reasonHint} value={input} onChange={setInput} />
    </ConfirmDialog>
  );
}

export function ResumeTenantDialog({ name, close }: Props) {
  const { resume: text } = words;
  const resume = useApiMutation("resume", {
    invalidates: ["getUsageSummary"],
    errorMessage: text.failed,
  });
  const options = useCloseWithReceipt(text.done(formatInlineName(name)), close);
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={text.title(formatInlineName(name))}
      confirmLabel={text.open}
      onConfirm={() => resume.mutate({ body: { owner: name } }, options)}
      isRunning={resume.isPending}
      command={wcdnCommand("tenants resume", [name], { wait: true })}
    >
      {text.detail}
    </ConfirmDialog>
  );
}

export function DeleteTenantDialog({ name, close, onDeleted }: Props & { onDeleted: () => void }) {
  const { remove: text } = words;
  const remove = useApiMutation("deleteTenant", {
    invalidates: ["listTenants"],
    successMessage: () => text.done(formatInlineName(name)),
    errorMessage: text.failed,
  });
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={text.title(formatInlineName(name))}
      confirmLabel={text.open}
      onConfirm={() => remove.mutate({ id: name }, { onSuccess: onDeleted })}
      isRunning={remove.isPending}
      isDestructive
      command={wcdnCommand("tenants delete", [name])}
    >
      {text.detail}
    </ConfirmDialog>
  );
}
