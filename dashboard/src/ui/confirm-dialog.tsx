/** Asks by what is at stake: one sentence; its reach in figures; and, for everything, the words typed. */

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
  /** What it does, and how it can be taken back. */
  children: ReactNode;
  /** A verb with its object: "Purge 3 files". */
  action: string;
  run: () => void;
  isRunning?: boolean;
  /** Viewers or origins will feel it: the button is red. */
  harms?: boolean;
  /** How far it goes: `[["Copies", "31"], ["Nodes", "14"]]`. */
  reach?: readonly (readonly [name: string, value: ReactNode])[];
  /** What has to be typed first, only for what touches everything: "purge production". */
  typed?: string;
  /** The same in a shell. */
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
      {reach && <Reach of={reach} harms={typed !== undefined} />}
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

function Reach({ of, harms }: { of: NonNullable<Props["reach"]>; harms: boolean }) {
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
