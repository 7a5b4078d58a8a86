/** Dialog that contains a form. It shows errors from the control plane and keeps the user's input. */

import { type ReactNode, useEffect, useId, useReducer, useRef, useState } from "react";
import { translated } from "@/format/words";
import { Button } from "./button";
import { CopyLine } from "./copy";
import { Dialog } from "./dialog";
import { ErrorNotice } from "./error-notice";

type CliCommand = string | ((fields: FormData) => string);

interface Props {
  title: string;
  /** A verb with its object: "Cordon node". */
  action: string;
  close: () => void;
  /** Called with the form's fields. */
  submit: (fields: FormData) => void;
  /** The state of the form's mutation. */
  change: { isPending: boolean; error: Error | null };
  /** Whether the action affects viewers or origins. Makes the button red. */
  harms?: boolean;
  wide?: boolean;
  /** Prevents closing by a click outside, which could discard a lot of input. */
  isBinding?: boolean;
  /** Whether all required input is present. */
  isReady?: boolean;
  /** The equivalent CLI command, or a function that builds it from uncontrolled fields. */
  line?: CliCommand | undefined;
  children: ReactNode;
}

const words = translated({ en: { cancel: "Cancel" } });

/** Renders a dialog that is open while mounted: `{isOpen && <FormDialog …>}`. */
export function FormDialog({ title, action, close, submit, change, children, ...rest }: Props) {
  const { harms = false, wide = false, isBinding = false, isReady = true, line } = rest;
  const id = useId();
  const [, look] = useReducer((changes: number) => changes + 1, 0);
  const actions = (
    <>
      <Button kind="bare" onClick={close}>
        {words.cancel}
      </Button>
      <Button
        kind={harms ? "harm" : "main"}
        type="submit"
        form={id}
        disabled={!isReady || change.isPending}
      >
        {action}
      </Button>
    </>
  );
  return (
    <Dialog isOpen close={close} title={title} actions={actions} wide={wide} isBinding={isBinding}>
      <form
        id={id}
        className="grid grid-cols-[minmax(0,1fr)] gap-3"
        onChange={look}
        onSubmit={(event) => {
          event.preventDefault();
          if (isReady && !change.isPending) submit(new FormData(event.currentTarget));
        }}
      >
        {children}
        {typeof line === "function" ? (
          <FormCommand fields={line} />
        ) : (
          line && <CopyLine>{line}</CopyLine>
        )}
      </form>
      {change.error && <ErrorNotice error={change.error} />}
    </Dialog>
  );
}

/** Rebuilds the command after each render of the form, so that conditional fields are included. */
function FormCommand({ fields }: { fields: (fields: FormData) => string }) {
  const place = useRef<HTMLDivElement>(null);
  const [line, setLine] = useState("");
  useEffect(() => {
    const form = place.current?.closest("form");
    if (form) setLine(fields(new FormData(form)));
  });
  return <div ref={place}>{line && <CopyLine>{line}</CopyLine>}</div>;
}
