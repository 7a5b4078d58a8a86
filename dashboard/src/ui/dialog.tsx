/** Modal dialog. It takes focus when it opens, and restores focus when it closes. */

import { Dialog as Base } from "@base-ui/react/dialog";
import type { MouseEvent, ReactNode } from "react";
import { cn } from "./classes";
import { useConfirmUnload } from "./confirm-unload";

interface Props {
  isOpen: boolean;
  close: () => void;
  title: string;
  children: ReactNode;
  /** Footer buttons, with the primary action last. */
  actions?: ReactNode;
  /** Widens the dialog for forms and tables. */
  wide?: boolean;
  /** Prevents closing by a click outside, for content that is shown only once. */
  preventDismiss?: boolean;
  /** Whether a request is in flight. Keeps the dialog open and disables its actions, because closing would not cancel it. */
  isBusy?: boolean;
}

export function Dialog({ isOpen, close, title, children, actions, ...rest }: Props) {
  const { wide = false, preventDismiss = false, isBusy = false } = rest;
  useConfirmUnload(isOpen && isBusy);
  return (
    <Base.Root
      open={isOpen}
      onOpenChange={(open) => !open && !isBusy && close()}
      disablePointerDismissal={preventDismiss}
    >
      <Base.Portal>
        <Backdrop />
        <Base.Popup
          className={cn(
            "fixed top-[12vh] left-1/2 z-40 max-h-[84vh] w-[min(440px,calc(100vw-1.5rem))] -translate-x-1/2 overflow-auto",
            "rounded-lg border bg-popover px-4 pt-4 shadow-dialog outline-none",
            wide && "w-[min(640px,calc(100vw-1.5rem))]",
          )}
        >
          <Base.Title className="text-lg font-semibold">{title}</Base.Title>
          <div className="mt-3 grid grid-cols-[minmax(0,1fr)] gap-3">{children}</div>
          <footer
            className="sticky bottom-0 flex flex-wrap items-center justify-end gap-2 bg-popover py-3"
            onClickCapture={ignoreRepeatedClick}
          >
            <fieldset disabled={isBusy} role="presentation" className="contents">
              {actions}
            </fieldset>
          </footer>
        </Base.Popup>
      </Base.Portal>
    </Base.Root>
  );
}

/** Drops the second click of a double click, which could land on the next dialog's button and confirm it unread. */
function ignoreRepeatedClick(event: MouseEvent) {
  if (event.detail < 2) return;
  event.preventDefault();
  event.stopPropagation();
}

export function Backdrop() {
  return <Base.Backdrop className="fixed inset-0 z-40 bg-[rgb(10_16_20/0.45)]" />;
}
