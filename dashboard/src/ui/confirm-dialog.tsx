/** Confirmation dialog that scales with the risk: a sentence, then impact counts, then a phrase to type. */

import { type ReactNode, useId, useState } from "react";
import { selectTranslation } from "@/format/words";
import { Button } from "./button";
import { cn } from "./classes";
import { CopyableCommand } from "./copy";
import { Dialog } from "./dialog";
import { Input } from "./field";

interface Props {
  isOpen: boolean;
  close: () => void;
  /** A question: "Purge 3 files?" */
  title: string;
  /** What the action does, and how to undo it. */
  children: ReactNode;
  /** A verb with its object: "Purge 3 files". */
  confirmLabel: string;
  onConfirm: () => void;
  /** Whether the action is in progress. The dialog cannot be closed until it ends. */
  isRunning?: boolean;
  /** Whether all required input is present. */
  isReady?: boolean;
  /** Whether the action affects viewers or origins. Makes the button red. */
  isDestructive?: boolean;
  /** Counts of what the action affects: `[["Copies", "31"], ["Nodes", "14"]]`. */
  impact?: readonly (readonly [name: string, value: ReactNode])[];
  /** A phrase that the user must type, only for actions that affect everything: "purge production". */
  confirmationPhrase?: string;
  /** The equivalent CLI command. */
  command?: string;
}

const words = selectTranslation({ en: { cancel: "Cancel", type: "To confirm, type" } });

export function ConfirmDialog({
  isOpen,
  close,
  children,
  confirmLabel,
  onConfirm,
  ...rest
}: Props) {
  const {
    title,
    isRunning = false,
    isReady = true,
    isDestructive = false,
    impact,
    confirmationPhrase,
    command,
  } = rest;
  const [text, setText] = useState("");
  const id = useId();
  // Each confirmation needs the phrase again.
  if (!isOpen && text !== "") setText("");
  const canConfirm =
    isReady && (confirmationPhrase === undefined || text.trim() === confirmationPhrase);
  const actions = (
    <>
      <Button kind="ghost" onClick={close}>
        {words.cancel}
      </Button>
      <Button
        kind={isDestructive ? "dangerSolid" : "primary"}
        disabled={!canConfirm}
        type="submit"
        form={id}
      >
        {confirmLabel}
      </Button>
    </>
  );
  return (
    <Dialog isOpen={isOpen} close={close} title={title} actions={actions} isBusy={isRunning}>
      {impact && <ImpactSummary items={impact} isDestructive={confirmationPhrase !== undefined} />}
      <div>{children}</div>
      {command && <CopyableCommand>{command}</CopyableCommand>}
      <form
        id={id}
        onSubmit={(event) => {
          event.preventDefault();
          if (canConfirm && !isRunning) onConfirm();
        }}
      >
        {confirmationPhrase && (
          <label htmlFor={`${id}-typed`} className="grid gap-1.5">
            <span>
              {words.type} <b>{confirmationPhrase}</b>
            </span>
            <Input
              id={`${id}-typed`}
              value={text}
              onChange={(event) => setText(event.target.value)}
              autoComplete="off"
            />
          </label>
        )}
      </form>
    </Dialog>
  );
}

function ImpactSummary({
  items,
  isDestructive,
}: {
  items: NonNullable<Props["impact"]>;
  isDestructive: boolean;
}) {
  return (
    <dl className="flex flex-wrap divide-x border-y">
      {items.map(([name, value]) => (
        <div key={name} className="flex-1 px-3 py-2 first:pl-0">
          <dt className="text-xs text-muted-foreground">{name}</dt>
          <dd
            className={cn(
              "text-lg font-semibold whitespace-nowrap",
              isDestructive && "text-destructive",
            )}
          >
            {value}
          </dd>
        </div>
      ))}
    </dl>
  );
}
