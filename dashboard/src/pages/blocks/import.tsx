/** Dialog that blocks a list of IDs, after previewing the effect with a dry run. */

import type { Imported } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { formatInteger } from "@/format/numbers";
import { wcdn } from "@/format/shell";
import { useReceiptToast } from "@/pages/purges/receipt-toast";
import { Button } from "@/ui/button";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { CopyLine } from "@/ui/copy";
import { Dialog } from "@/ui/dialog";
import { ErrorNotice } from "@/ui/error-notice";
import { Field, Input, TextArea } from "@/ui/field";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { UntrustedText } from "@/ui/untrusted-text";
import { words } from "./words";

/** Largest list that the control plane accepts in one request. */
const MAX_IMPORT_BYTES = 8 * 2 ** 20;

export function ImportBlocks({ isOpen, close }: { isOpen: boolean; close: () => void }) {
  const [list, setList] = useState("");
  const [reason, setReason] = useState("");
  const [isTooLarge, setTooLarge] = useState(false);
  const [found, setFound] = useState<Imported>();
  const told = useReceiptToast();
  const load = useApiMutation("importBlocks", { outdates: ["listBlocks", "explain"] });
  const leave = () => {
    setList("");
    setReason("");
    setTooLarge(false);
    setFound(undefined);
    load.reset();
    close();
  };
  const takes = { body: list, ...(reason.trim() && { reason: reason.trim() }) };
  const line = (lenient: boolean) =>
    wcdn("blocks import", ["FILE"], { reason: reason.trim() || undefined, lenient });
  const count = () =>
    // Lenient mode counts the invalid lines instead of failing on the first.
    load.mutate({ ...takes, dryRun: true, lenient: true }, { onSuccess: setFound });
  const run = (lenient: boolean) =>
    load.mutate(
      { ...takes, lenient },
      {
        onSuccess: ({ blocked, changes }) => {
          const last = changes.at(-1);
          if (last) told(words.done(blocked), last);
          leave();
        },
        onError: () => setFound(undefined),
      },
    );
  const read = async (file: File | undefined) => {
    setTooLarge((file?.size ?? 0) > MAX_IMPORT_BYTES);
    if (file && file.size <= MAX_IMPORT_BYTES) setList(await file.text());
  };
  const actions = (
    <>
      <Button kind="bare" onClick={leave}>
        {words.cancel}
      </Button>
      <Button kind="main" disabled={list.trim() === "" || load.isPending} onClick={count}>
        {words.count}
      </Button>
    </>
  );
  if (found && isOpen)
    return (
      <ConfirmImport
        found={found}
        close={() => setFound(undefined)}
        run={run}
        isRunning={load.isPending}
        line={line}
      />
    );
  return (
    <Dialog isOpen={isOpen} close={leave} title={words.new} actions={actions} wide>
      <Field label={words.list} hint={words.listHint}>
        {(control) => (
          <TextArea
            {...control}
            rows={7}
            spellCheck={false}
            className="font-mono text-xs"
            value={list}
            onChange={(event) => setList(event.target.value)}
          />
        )}
      </Field>
      <Field label={words.file} problem={isTooLarge ? words.tooLarge : undefined}>
        {(control) => (
          <input
            {...control}
            type="file"
            accept=".txt,.deny,.csv,text/plain"
            onChange={(event) => void read(event.target.files?.[0])}
          />
        )}
      </Field>
      <Field label={words.otherwise} hint={words.otherwiseHint}>
        {(control) => (
          <Input {...control} value={reason} onChange={(event) => setReason(event.target.value)} />
        )}
      </Field>
      <CopyLine>{line(false)}</CopyLine>
      {load.error && <ErrorNotice error={load.error} title={words.failed} />}
    </Dialog>
  );
}

interface ConfirmImportProps {
  found: Imported;
  close: () => void;
  run: (lenient: boolean) => void;
  isRunning: boolean;
  line: (lenient: boolean) => string;
}

function ConfirmImport({ found, close, run, isRunning, line }: ConfirmImportProps) {
  const { blocked, already, allowed, damaged, damagedLines, notServed } = found;
  const [isLenient, setLenient] = useState(false);
  const elsewhere = notServed.hashed + notServed.ipfs + notServed.ipns;
  const isDone = blocked === 0;
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={isDone ? words.nothingNew : words.sure(blocked)}
      action={isDone ? words.back : words.run(blocked)}
      run={() => (isDone ? close() : run(isLenient))}
      isRunning={isRunning || (!isDone && damaged > 0 && !isLenient)}
      harms={!isDone}
      {...(!isDone && { line: line(isLenient) })}
      reach={[
        [words.reach.new, formatInteger(blocked)],
        [words.reach.already, formatInteger(already)],
        [words.reach.damaged, formatInteger(damaged)],
      ]}
    >
      <div className="grid gap-2">
        {!isDone && <p>{words.effect}</p>}
        {elsewhere > 0 && <p>{words.notServed(elsewhere)}</p>}
        {allowed > 0 && <p>{words.allowed(allowed)}</p>}
        {damaged > 0 && (
          <>
            <ul aria-label={words.damaged} className="max-h-40 overflow-auto rounded-sm border">
              {damagedLines.map(({ number, problem, text }) => (
                <li key={number} className="border-b px-2 py-1 text-xs last:border-b-0">
                  <b>{words.line(number)}</b> {problem}
                  <span className="block font-mono text-muted-foreground">
                    <UntrustedText of={text} />
                  </span>
                </li>
              ))}
            </ul>
            {!isDone && (
              <LabeledCheckbox checked={isLenient} change={setLenient}>
                {words.lenient(damaged)}
              </LabeledCheckbox>
            )}
          </>
        )}
      </div>
    </ConfirmDialog>
  );
}
