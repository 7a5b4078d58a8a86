/** Card with a header, which holds a table or chart without padding. */

import { createContext, type ReactNode, useId } from "react";
import { cn } from "./classes";

/** The element for a heading at this place, so that no level is skipped. */
export const HeadingLevel = createContext<"h2" | "h3">("h2");

interface Props {
  title?: ReactNode;
  /** Small text beside the title. */
  note?: ReactNode;
  /** Content at the right end of the header, such as a link, a number or a segmented control. */
  aside?: ReactNode;
  children?: ReactNode;
  className?: string;
}

/** Renders a panel as a CSS container, so that `@max-[480px]:hidden` refers to its width, not the window's. */
export function Panel({ title, note, aside, children, className }: Props) {
  const id = useId();
  return (
    <section
      aria-labelledby={title ? id : undefined}
      className={cn("@container min-w-0 rounded-md border bg-card", className)}
    >
      {title && (
        <header className="flex min-h-10 flex-wrap items-center gap-x-3 gap-y-1 border-b py-1.5 pr-3 pl-4 max-sm:pl-3">
          <h2 id={id} className="max-w-full min-w-0">
            {title}
          </h2>
          {note && <span className="text-xs text-muted-foreground">{note}</span>}
          {aside && (
            <div className="ml-auto flex items-center gap-2 max-sm:has-[[data-search]]:w-full max-sm:has-[[data-search]]:*:grow">
              {aside}
            </div>
          )}
        </header>
      )}
      <HeadingLevel value={title ? "h3" : "h2"}>{children}</HeadingLevel>
    </section>
  );
}

/** Adds padding around panel content other than tables. */
export function PanelBody({ children, className }: { children: ReactNode; className?: string }) {
  return <div className={cn("px-4 pt-3 pb-4 max-sm:px-3", className)}>{children}</div>;
}

/** Shows explanatory text at the bottom of a panel. */
export function PanelFoot({ children }: { children: ReactNode }) {
  return (
    <footer className="flex flex-wrap justify-between gap-3 border-t px-4 py-2 text-xs text-muted-foreground max-sm:px-3">
      {children}
    </footer>
  );
}

/**
 * Lays out two columns: the main content, and an aside with actions.
 *
 * On narrow screens, the first panel of `aside` comes first and its other panels come last.
 */
export function TwoColumnLayout({ children, aside }: { children: ReactNode; aside: ReactNode }) {
  const column = "grid min-w-0 grid-cols-[minmax(0,1fr)] gap-4 max-xl:contents";
  return (
    <div className="grid grid-cols-[minmax(0,1fr)] items-start gap-4 xl:grid-cols-[minmax(0,1fr)_minmax(300px,372px)] 2xl:grid-cols-[minmax(0,1fr)_440px]">
      <div className={column}>{children}</div>
      <div className={cn(column, "max-xl:[&>:first-child]:order-first")}>{aside}</div>
    </div>
  );
}
