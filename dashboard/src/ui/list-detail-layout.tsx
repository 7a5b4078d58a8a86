/** List and detail layout. The selected item appears beside the list, or above it on narrow screens. */

import { type ReactNode, useEffect, useRef } from "react";
import { cn } from "./classes";

interface Props {
  /** The selected item's ID. The detail pane scrolls into view when it changes. */
  openId: string | undefined;
  detail: ReactNode;
  children: ReactNode;
}

export function ListDetailLayout({ openId, detail, children }: Props) {
  const containerRef = useRef<HTMLDivElement>(null);
  useEffect(() => {
    if (openId) containerRef.current?.scrollIntoView?.({ block: "nearest" });
  }, [openId]);
  return (
    <div
      className={cn(
        "grid grid-cols-[minmax(0,1fr)] items-start gap-4",
        openId &&
          "xl:grid-cols-[minmax(0,1fr)_minmax(340px,400px)] 2xl:grid-cols-[minmax(0,1fr)_520px]",
      )}
    >
      <div className="grid min-w-0 grid-cols-[minmax(0,1fr)] gap-4">{children}</div>
      {openId && (
        <div
          ref={containerRef}
          className="min-w-0 scroll-mt-16 max-xl:order-first xl:sticky xl:top-16 xl:max-h-[calc(100dvh-5rem)] xl:overflow-auto"
        >
          {detail}
        </div>
      )}
    </div>
  );
}
