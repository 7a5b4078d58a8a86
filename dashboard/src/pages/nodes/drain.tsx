/** Controls to drain a region (take it out of DNS) and to resume it. */

import type { RegionStatus } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { wcdnCommand } from "@/format/shell";
import { Badge } from "@/ui/badge";
import { Button } from "@/ui/button";
import { Field, Input } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { Notice } from "@/ui/notice";
import { UntrustedText } from "@/ui/untrusted-text";
import { words } from "./words";

const MUTATION_OPTIONS = { invalidates: ["listRegions" as const, "getStatus" as const] };

/** Shows that a region is drained, and the reason. */
export function DrainState({ status }: { status: RegionStatus | undefined }) {
  if (status?.state !== "drained") return null;
  return (
    <div>
      <Badge tone="warn">{words.drain.state}</Badge>
      {status.drainReason && (
        <small className="line-clamp-2 max-w-[44ch] text-xs break-words text-muted-foreground">
          <UntrustedText text={status.drainReason} />
        </small>
      )}
    </div>
  );
}

interface ButtonProps {
  status: RegionStatus;
  /** Whether no other region is serving. */
  isLast: boolean;
}

export function DrainButton({ status, isLast }: ButtonProps) {
  // Fixed when the dialog opens, so that a later poll cannot turn the drain into a forced one.
  const [dialog, setDialog] = useState<{ force: boolean }>();
  const resume = useApiMutation("resumeRegion", {
    ...MUTATION_OPTIONS,
    successMessage: (_, { id }) => words.drain.resumed(id),
    errorMessage: words.drain.resumeFailed,
  });
  const canDrain = useCanCall("drainRegion");
  const close = () => setDialog(undefined);
  if (!canDrain) return null;
  return (
    <>
      {status.state === "drained" ? (
        <Button disabled={resume.isPending} onClick={() => resume.mutate({ id: status.region })}>
          {words.drain.resume}
        </Button>
      ) : (
        <Button onClick={() => setDialog({ force: isLast })}>{words.drain.open}</Button>
      )}
      {dialog && <DrainDialog region={status.region} force={dialog.force} close={close} />}
    </>
  );
}

interface DialogProps {
  region: string;
  force: boolean;
  close: () => void;
}

function DrainDialog({ region, force, close }: DialogProps) {
  const drain = useApiMutation("drainRegion", {
    ...MUTATION_OPTIONS,
    successMessage: (_, { id }) => words.drain.drained(id),
  });
  const reasonOf = (fields: FormData) => String(fields.get("reason") ?? "").trim();
  const submit = (fields: FormData) => {
    drain.mutate({ id: region, body: { reason: reasonOf(fields), force } }, { onSuccess: close });
  };
  const command = (fields: FormData) =>
    wcdnCommand("regions drain", [region], { reason: reasonOf(fields) || "TEXT", force });
  return (
    <FormDialog
      title={words.drain.title(region)}
      submitLabel={force ? words.drain.force : words.drain.submit}
      close={close}
      onSubmit={submit}
      mutation={drain}
      isDestructive={force}
      command={command}
    >
      {force && <Notice tone="bad">{words.drain.lastRegionWarning}</Notice>}
      <p>{words.drain.detail}</p>
      <Field label={words.confirm.reason} hint={words.drain.reasonHint}>
        {(control) => (
          <Input {...control} name="reason" required maxLength={200} autoComplete="off" />
        )}
      </Field>
    </FormDialog>
  );
}
