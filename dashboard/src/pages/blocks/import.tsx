/** Dialog that blocks a list of IDs, after previewing the effect with a dry run. */

import type { Imported } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { formatInteger } from "@/format/numbers";
import { wcdnCommand } from "@/format/shell";
import { useReceiptToast } from "@/pages/purges/receipt-toast";
import { Button } from "@/ui/button";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { CopyableCommand } from "@/ui/copy";
import { Dialog } from "@/ui/dialog";
import { ErrorNotice } from "@/ui/error-notice";
import { Field, Input, TextArea } from "@/ui/field";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { UntrustedText } from "@/ui/untrusted-text";
import { words } from "./words";

/** Largest list that the control plane accepts in one request. */
const MAX_IMPORT_BYTES = 8 * 2 ** 20;

export function ImportBlocklistDialog({ isOpen, close }: { isOpen: boolean; close: () => void }) {
  const [list, setList] = useState("");
  const [reason, setReason] = useState("");
  const [isTooLarge, setTooLarge] = useState(false);
  const [preview, setPreview] = useState<Imported>();
  const showReceiptToast = useReceiptToast();
  const importMutation = useApiMutation("importBlocks", { invalidates: ["listBlocks", "explain"] });
  const handleClose = () => {
    setList("");
    setReason("");
    setTooLarge(false);
    setPreview(undefined);
    importMutation.reset();
    close();
  };
  const params = { body: list, ...(reason.trim() && { reason: reason.trim() }) };
  const buildCommand = (lenient: boolean) =>
    wcdnCommand("blocks import", ["FILE"], { reason: reason.trim() || undefined, lenient });
  const runDryRun = () =>
    // Lenient mode counts the invalid lines instead of failing on the first.
    importMutation.mutate({ ...params, dryRun: true, lenient: true }, { onSuccess: setPreview });
  const run = (lenient: boolean) =>
    importMutation.mutate(
      { ...params, lenient },
      {
        onSuccess: ({ blocked, changes }) => {
          const last = changes.at(-1);
          if (last) showReceiptToast(words.done(blocked), last);
          handleClose();
        },
        onError: () => setPreview(undefined),
      },
    );
  const read = async (file: File | undefined) => {
    setTooLarge((file?.size ?? 0) > MAX_IMPORT_BYTES);
    if (file && file.size <= MAX_IMPORT_BYTES) setList(await file.text());
  };
  const actions = (
    <>
      <Button kind="ghost" onClick={handleClose}>
        {words.cancel}
      </Button>
      <Button kind="primary" disabled={list.trim() === ""} onClick={runDryRun}>
        {words.review}
      </Button>
    </>
  );
  if (preview && isOpen)
    return (
      <ConfirmImportDialog
        preview={preview}
        close={() => setPreview(undefined)}
        run={run}
        isRunning={importMutation.isPending}
        buildCommand={buildCommand}
      />
    );
  return (
    <Dialog
      isOpen={isOpen}
      close={handleClose}
      title={words.new}
      actions={actions}
      isBusy={importMutation.isPending}
      wide
    >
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
      <Field label={words.defaultReason} hint={words.defaultReasonHint}>
        {(control) => (
          <Input {...control} value={reason} onChange={(event) => setReason(event.target.value)} />
        )}
      </Field>
      <CopyableCommand>{buildCommand(false)}</CopyableCommand>
      {importMutation.error && <ErrorNotice error={importMutation.error} title={words.failed} />}
    </Dialog>
  );
}

interface ConfirmImportProps {
  preview: Imported;
  close: () => void;
  run: (lenient: boolean) => void;
  isRunning: boolean;
  buildCommand: (lenient: boolean) => string;
}

function ConfirmImportDialog({ preview, close, run, isRunning, buildCommand }: ConfirmImportProps) {
  const { blocked, already, allowed, damaged, damagedLines, notServed } = preview;
  const [isLenient, setLenient] = useState(false);
  const notServedCount = notServed.hashed + notServed.ipfs + notServed.ipns;
  const isDone = blocked === 0;
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={isDone ? words.nothingNew : words.confirmTitle(blocked)}
      confirmLabel={isDone ? words.back : words.confirmAction(blocked)}
      onConfirm={() => (isDone ? close() : run(isLenient))}
      isRunning={isRunning}
      isReady={isDone || damaged === 0 || isLenient}
      isDestructive={!isDone}
      {...(!isDone && { command: buildCommand(isLenient) })}
      impact={[
        [words.impact.new, formatInteger(blocked)],
        [words.impact.alreadyBlocked, formatInteger(already)],
        [words.impact.invalid, formatInteger(damaged)],
      ]}
    >
      <div className="grid gap-2">
        {!isDone && <p>{words.effect}</p>}
        {notServedCount > 0 && <p>{words.notServed(notServedCount)}</p>}
        {allowed > 0 && <p>{words.allowed(allowed)}</p>}
        {damaged > 0 && (
          <>
            <ul
              aria-label={words.invalidLines}
              className="max-h-40 overflow-auto rounded-sm border"
            >
              {damagedLines.map(({ number, problem, text }) => (
                <li key={number} className="border-b px-2 py-1 text-xs last:border-b-0">
                  <b>{words.line(number)}</b> {problem}
                  <span className="block font-mono text-muted-foreground">
                    <UntrustedText text={text} />
                  </span>
                </li>
              ))}
            </ul>
            {!isDone && (
              <LabeledCheckbox checked={isLenient} onCheckedChange={setLenient}>
                {words.lenient(damaged)}
              </LabeledCheckbox>
            )}
          </>
        )}
      </div>
    </ConfirmDialog>
  );
}
