/** Confirmation dialog that scales with the risk: a sentence, then impact counts, then a phrase to type. */

import { type ReactNode, useId, useState } from "react";
import { translated } from "@/format/words";
import { Button } from "./button";
import { cn } from "./classes";
import { CopyLine } from "./copy";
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
  action: string;
  run: () => void;
  isRunning?: boolean;
  /** Whether the action affects viewers or origins. Makes the button red. */
  harms?: boolean;
  /** Counts of what the action affects: `[["Copies", "31"], ["Nodes", "14"]]`. */
  reach?: readonly (readonly [name: string, value: ReactNode])[];
  /** A phrase that the user must type, only for actions that affect everything: "purge production". */
  typed?: string;
  /** The equivalent CLI command. */
  line?: string;
}

const words = translated({ en: { cancel: "Cancel", type: "To confirm, type" } });

export function ConfirmDialog({ isOpen, close, children, action, run, ...rest }: Props) {
  const { title, isRunning = false, harms = false, reach, typed, line } = rest;
  const [text, setText] = useState("");
  const id = useId();
  const isReady = !isRunning && (typed === undefined || text.trim() === typed);
  const leave = () => {
    setText("");
    close();
  };
  const actions = (
    <>
      <Button kind="bare" onClick={leave}>
        {words.cancel}
      </Button>
      <Button kind={harms ? "harm" : "main"} disabled={!isReady} type="submit" form={id}>
        {action}
      </Button>
    </>
  );
  return (
    <Dialog isOpen={isOpen} close={leave} title={title} actions={actions}>
      {reach && <ImpactSummary of={reach} harms={typed !== undefined} />}
      <div>{children}</div>
      {line && <CopyLine>{line}</CopyLine>}
      <form
        id={id}
        onSubmit={(event) => {
          event.preventDefault();
          if (isReady) run();
        }}
      >
        {typed && (
          <label htmlFor={`${id}-typed`} className="grid gap-1.5">
            <span>
              {words.type} <b>{typed}</b>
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

function ImpactSummary({ of, harms }: { of: NonNullable<Props["reach"]>; harms: boolean }) {
  return (
    <dl className="flex flex-wrap divide-x border-y">
      {of.map(([name, value]) => (
        <div key={name} className="flex-1 px-3 py-2 first:pl-0">
          <dt className="text-xs text-muted-foreground">{name}</dt>
          <dd
            className={cn("text-lg font-semibold whitespace-nowrap", harms && "text-destructive")}
          >
            {value}
          </dd>
        </div>
      ))}
    </dl>
  );
}
