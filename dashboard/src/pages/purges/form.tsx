/** Dialog for a new purge. A dry run counts the matches before the user confirms. */

import { useState } from "react";
import { useApiMutation, useApiQuery } from "@/api/calls";
import { hasScope } from "@/api/scopes";
import { useCanCall, useSession } from "@/api/session";
import { formatInteger } from "@/format/numbers";
import { Button } from "@/ui/button";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { CopyLine } from "@/ui/copy";
import { Dialog } from "@/ui/dialog";
import { ErrorNotice } from "@/ui/error-notice";
import { Field, Input, TextArea } from "@/ui/field";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { Notice } from "@/ui/notice";
import { SegmentedControl } from "@/ui/segments";
import {
  EMPTY_FORM,
  hasSelection,
  type PurgeForm,
  toCliCommand,
  toInvalidation,
} from "./form-state";
import { words } from "./words";

const { form } = words;

interface Props {
  isOpen: boolean;
  close: () => void;
  /** Called with the change ID. */
  made: (id: string) => void;
}

export function PurgeDialog({ isOpen, close, made }: Props) {
  const [typed, setTyped] = useState<PurgeForm>(EMPTY_FORM);
  const [counted, setCounted] = useState<number>();
  const mayAll = useSession(({ key }) => hasScope(key?.scopes ?? [], "cache:purge_all"));
  const purge = useApiMutation("purge", { outdates: ["listAudit"] });
  const leave = () => {
    setTyped(EMPTY_FORM);
    setCounted(undefined);
    purge.reset();
    close();
  };
  const change = (part: Partial<PurgeForm>) => {
    setTyped({ ...typed, ...part });
    setCounted(undefined);
    purge.reset();
  };
  const count = () =>
    purge.mutate(
      { body: { ...toInvalidation(typed), dryRun: true } },
      { onSuccess: ({ matched }) => setCounted(matched ?? 0) },
    );
  const run = () =>
    purge.mutate(
      { body: toInvalidation(typed) },
      {
        onSuccess: (gives) => {
          leave();
          // A dry run creates no change.
          if ("purge" in gives && gives.purge) made(gives.purge.id);
        },
        // Return to the form, which shows the error.
        onError: () => setCounted(undefined),
      },
    );
  const isAll = typed.of === "all";
  const isNothing = counted === 0 && !isAll;
  const isAsked = counted !== undefined && !isNothing;
  return (
    <>
      <Dialog
        isOpen={isOpen && !isAsked}
        close={leave}
        title={form.title}
        wide
        actions={
          <>
            <Button kind="bare" onClick={leave}>
              {form.close}
            </Button>
            <Button
              kind="main"
              disabled={!hasSelection(typed) || purge.isPending}
              onClick={isAll ? () => setCounted(0) : count}
            >
              {isAll ? form.next : form.count}
            </Button>
          </>
        }
      >
        <SegmentedControl
          label={form.of}
          value={typed.of}
          change={(of) => change({ of })}
          of={[
            ["ids", form.ids],
            ["files", form.files],
            ...(mayAll ? ([["all", form.all]] as const) : []),
          ]}
        />
        <Fields typed={typed} change={change} />
        <LabeledCheckbox checked={typed.force} change={(force) => change({ force })}>
          {form.force}
        </LabeledCheckbox>
        <CopyLine>{toCliCommand(typed)}</CopyLine>
        {purge.error && <ErrorNotice error={purge.error} title={form.failed} />}
        {isNothing && !purge.error && <Notice>{form.nothing}</Notice>}
      </Dialog>
      <ConfirmPurge
        isOpen={isOpen && isAsked}
        close={leave}
        blobs={isAll ? undefined : counted}
        run={run}
        isRunning={purge.isPending}
        line={toCliCommand(typed)}
      />
    </>
  );
}

function Fields({
  typed,
  change,
}: {
  typed: PurgeForm;
  change: (part: Partial<PurgeForm>) => void;
}) {
  const vaults = useApiQuery("listVaults", {}, { enabled: useCanCall("listVaults") });
  if (typed.of === "all") return <p>{form.allNote}</p>;
  if (typed.of === "ids") {
    return (
      <Field label={form.idsLabel} hint={form.idsHint}>
        {(control) => (
          <TextArea
            {...control}
            rows={6}
            spellCheck={false}
            className="font-mono text-xs"
            value={typed.ids}
            onChange={(event) => change({ ids: event.target.value })}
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
              value={typed[name]}
              onChange={(event) => change({ [name]: event.target.value })}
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
  line: string;
}

function ConfirmPurge({ isOpen, close, blobs, run, isRunning, line }: ConfirmPurgeProps) {
  const seesNodes = useCanCall("listNodes");
  const nodes = useApiQuery("listNodes", {}, { enabled: isOpen && seesNodes });
  const isAll = blobs === undefined;
  return (
    <ConfirmDialog
      isOpen={isOpen}
      close={close}
      title={isAll ? form.sureAll : form.sure(blobs)}
      action={isAll ? form.runAll : form.run(blobs)}
      run={run}
      isRunning={isRunning}
      harms
      line={line}
      {...(isAll && { typed: form.typed })}
      reach={[
        [form.reachBlobs, isAll ? form.all : formatInteger(blobs)],
        [form.reachNodes, nodes.data ? formatInteger(nodes.data.items.length) : form.everyNode],
      ]}
    >
      {isAll ? form.allNote : form.consequence}
    </ConfirmDialog>
  );
}
