/** Dialog that contains a form. It shows errors from the control plane and keeps the user's input. */

import { type ReactNode, useEffect, useId, useReducer, useRef, useState } from "react";
import { selectTranslation } from "@/format/words";
import { Button } from "./button";
import { CopyableCommand } from "./copy";
import { Dialog } from "./dialog";
import { ErrorNotice } from "./error-notice";

type CliCommand = string | ((fields: FormData) => string);

interface Props {
  title: string;
  /** A verb with its object: "Cordon node". */
  submitLabel: string;
  close: () => void;
  /** Called with the form's fields. */
  onSubmit: (fields: FormData) => void;
  /** The state of the form's mutation. */
  mutation: { isPending: boolean; error: Error | null };
  /** Whether the action affects viewers or origins. Makes the button red. */
  isDestructive?: boolean;
  wide?: boolean;
  /** Prevents closing by a click outside, which could discard a lot of input. */
  preventDismiss?: boolean;
  /** Whether all required input is present. */
  isReady?: boolean;
  /** The equivalent CLI command, or a function that builds it from uncontrolled fields. */
  command?: CliCommand | undefined;
  children: ReactNode;
}

const words = selectTranslation({ en: { cancel: "Cancel" } });

/** Renders a dialog that is open while mounted: `{isOpen && <FormDialog …>}`. */
export function FormDialog({
  title,
  submitLabel,
  close,
  onSubmit,
  mutation,
  children,
  ...rest
}: Props) {
  const {
    isDestructive = false,
    wide = false,
    preventDismiss = false,
    isReady = true,
    command,
  } = rest;
  const id = useId();
  const [, rerender] = useReducer((changes: number) => changes + 1, 0);
  const actions = (
    <>
      <Button kind="ghost" onClick={close}>
        {words.cancel}
      </Button>
      <Button
        kind={isDestructive ? "dangerSolid" : "primary"}
        type="submit"
        form={id}
        disabled={!isReady}
      >
        {submitLabel}
      </Button>
    </>
  );
  return (
    <Dialog
      isOpen
      close={close}
      title={title}
      actions={actions}
      wide={wide}
      preventDismiss={preventDismiss}
      isBusy={mutation.isPending}
    >
      <form
        id={id}
        className="grid grid-cols-[minmax(0,1fr)] gap-3"
        onChange={rerender}
        onSubmit={(event) => {
          event.preventDefault();
          if (isReady && !mutation.isPending) onSubmit(new FormData(event.currentTarget));
        }}
      >
        {children}
        {typeof command === "function" ? (
          <CliCommandPreview fields={command} />
        ) : (
          command && <CopyableCommand>{command}</CopyableCommand>
        )}
      </form>
      {mutation.error && (
        <div ref={scrollToError}>
          <ErrorNotice error={mutation.error} />
        </div>
      )}
    </Dialog>
  );
}

/** Reveals an error below a long form. It is centered, because the sticky footer covers the dialog's lower edge. */
function scrollToError(notice: HTMLElement | null) {
  notice?.scrollIntoView?.({ block: "center" });
}

/** Rebuilds the command after each render of the form, so that conditional fields are included. */
function CliCommandPreview({ fields }: { fields: (fields: FormData) => string }) {
  const containerRef = useRef<HTMLDivElement>(null);
  const [command, setCommand] = useState("");
  useEffect(() => {
    const form = containerRef.current?.closest("form");
    if (form) setCommand(fields(new FormData(form)));
  });
  return <div ref={containerRef}>{command && <CopyableCommand>{command}</CopyableCommand>}</div>;
}
