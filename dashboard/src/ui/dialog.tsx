/** Modal dialog. It takes focus when it opens, and restores focus when it closes. */

import { Dialog as Base } from "@base-ui/react/dialog";
import type { ReactNode } from "react";
import { cn } from "./classes";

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
}

export function Dialog({ isOpen, close, title, children, actions, wide, preventDismiss }: Props) {
  return (
    <Base.Root
      open={isOpen}
      onOpenChange={(open) => !open && close()}
      disablePointerDismissal={preventDismiss ?? false}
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
          <footer className="sticky bottom-0 flex flex-wrap items-center justify-end gap-2 bg-popover py-3">
            {actions}
          </footer>
        </Base.Popup>
      </Base.Portal>
    </Base.Root>
  );
}

export function Backdrop() {
  return <Base.Backdrop className="fixed inset-0 z-40 bg-[rgb(10_16_20/0.45)]" />;
}
