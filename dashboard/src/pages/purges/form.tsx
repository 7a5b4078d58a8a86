/** Dialog for a new purge. A dry run counts the matches before the user confirms. */

import { useState } from "react";
import { useApiMutation, useApiQuery } from "@/api/calls";
import { hasScope } from "@/api/scopes";
import { useCanCall, useSession } from "@/api/session";
import { formatInteger } from "@/format/numbers";
import { Button } from "@/ui/button";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { CopyableCommand } from "@/ui/copy";
import { Dialog } from "@/ui/dialog";
import { ErrorNotice } from "@/ui/error-notice";
import { Field, Input, TextArea } from "@/ui/field";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { Notice } from "@/ui/notice";
import { SegmentedControl } from "@/ui/segments";
import {
  EMPTY_FORM,
  hasPurgeTarget,
  type PurgeFormValues,
  toCliCommand,
  toPurgeRequest,
} from "./form-state";
import { words } from "./words";

const { form } = words;

interface Props {
  isOpen: boolean;
  close: () => void;
  /** Called with the change ID. */
  onCreated: (id: string) => void;
}

export function PurgeDialog({ isOpen, close, onCreated }: Props) {
  const [values, setValues] = useState<PurgeFormValues>(EMPTY_FORM);
  const [matchCount, setMatchCount] = useState<number>();
  const canPurgeAll = useSession(({ key }) => hasScope(key?.scopes ?? [], "cache:purge_all"));
  const purge = useApiMutation("purge", { invalidates: ["listAudit"] });
  const handleClose = () => {
    setValues(EMPTY_FORM);
    setMatchCount(undefined);
    purge.reset();
    close();
  };
  const onChange = (part: Partial<PurgeFormValues>) => {
    setValues({ ...values, ...part });
    setMatchCount(undefined);
    purge.reset();
  };
  const count = () =>
    purge.mutate(
      { body: { ...toPurgeRequest(values), dryRun: true } },
      { onSuccess: ({ matched }) => setMatchCount(matched ?? 0) },
    );
  const run = () =>
    purge.mutate(
      { body: toPurgeRequest(values) },
      {
        onSuccess: (response) => {
          handleClose();
          // A dry run creates no change.
          if ("purge" in response && response.purge) onCreated(response.purge.id);
        },
        // Return to the form, which shows the error.
        onError: () => setMatchCount(undefined),
      },
    );
  const isAll = values.type === "all";
  const hasNoMatches = matchCount === 0 && !isAll;
  const isConfirming = matchCount !== undefined && !hasNoMatches;
  return (
    <>
      <Dialog
        isOpen={isOpen && !isConfirming}
        close={handleClose}
        title={form.title}
        isBusy={purge.isPending}
        wide
        actions={
          <>
            <Button kind="ghost" onClick={handleClose}>
              {form.close}
            </Button>
            <Button
              kind="primary"
              disabled={!hasPurgeTarget(values)}
              onClick={isAll ? () => setMatchCount(0) : count}
            >
              {isAll ? form.next : form.review}
            </Button>
          </>
        }
      >
        <SegmentedControl
          label={form.type}
          value={values.type}
          onChange={(value) => onChange({ type: value })}
          options={[
            ["ids", form.ids],
            ["files", form.files],
            ...(canPurgeAll ? ([["all", form.all]] as const) : []),
          ]}
        />
        <PurgeFields values={values} onChange={onChange} />
        <LabeledCheckbox checked={values.force} onCheckedChange={(force) => onChange({ force })}>
          {form.force}
        </LabeledCheckbox>
        <CopyableCommand>{toCliCommand(values)}</CopyableCommand>
        {purge.error && <ErrorNotice error={purge.error} title={form.failed} />}
        {hasNoMatches && !purge.error && <Notice>{form.noMatches}</Notice>}
      </Dialog>
      <ConfirmPurgeDialog
        isOpen={isOpen && isConfirming}
        close={handleClose}
        blobs={isAll ? undefined : matchCount}
        run={run}
        isRunning={purge.isPending}
        command={toCliCommand(values)}
      />
    </>
  );
}

function PurgeFields({
  values,
  onChange,
}: {
  values: PurgeFormValues;
  onChange: (part: Partial<PurgeFormValues>) => void;
}) {
  const vaults = useApiQuery("listVaults", {}, { enabled: useCanCall("listVaults") });
  if (values.type === "all") return <p>{form.allNote}</p>;
  if (values.type === "ids") {
    return (
      <Field label={form.idsLabel} hint={form.idsHint}>
        {(control) => (
          <TextArea
            {...control}
            rows={6}
            spellCheck={false}
            className="font-mono text-xs"
            value={values.ids}
            onChange={(event) => onChange({ ids: event.target.value })}
          />
        )}
      </Field>
    );
  }
  return (
    <>
      <p className="text-muted-foreground">{form.filesNote}</p>
      <datalist id="purge-vaults">
        {vaults.data?.items.map(({ id, name }) => (
          <option key={id} value={name} />
        ))}
      </datalist>
      {(["vault", "prefix", "tag"] as const).map((name) => (
        <Field key={name} label={form[name]} hint={form[`${name}Hint`]}>
          {(control) => (
            <Input
              {...control}
              autoComplete="off"
              list={name === "vault" ? "purge-vaults" : undefined}
              value={values[name]}
              onChange={(event) => onChange({ [name]: event.target.value })}
            />
          )}
        </Field>
      ))}
    </>
  );
}

interface ConfirmPurgeProps {
  isOpen: boolean;
  close: () => void;
  /** The number of matching blobs, or undefined when purging everything. */
  blobs: number | undefined;
  run: () => void;
  isRunning: boolean;
  command: string;
}

function ConfirmPurgeDialog({ isOpen, close, blobs, run, isRunning, command }: ConfirmPurgeProps) {
  const canReadNodes = useCanCall("listNodes");
  const nodes = useApiQuery("listNodes", {}, { enabled: isOpen && canReadNodes });
  const isAll = blobs === undefined;
  return (
    <ConfirmDialog
      isOpen={isOpen}
      close={close}
      title={isAll ? form.confirmAllTitle : form.confirmTitle(blobs)}
      confirmLabel={isAll ? form.confirmAllAction : form.confirmAction(blobs)}
      onConfirm={run}
      isRunning={isRunning}
      isDestructive
      command={command}
      {...(isAll && { confirmationPhrase: form.confirmationPhrase })}
      impact={[
        [form.impactBlobs, isAll ? form.all : formatInteger(blobs)],
        [form.impactNodes, nodes.data ? formatInteger(nodes.data.items.length) : form.everyNode],
      ]}
    >
      {isAll ? form.allNote : form.consequence}
    </ConfirmDialog>
  );
}
