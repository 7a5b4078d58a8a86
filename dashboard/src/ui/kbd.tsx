/** A keyboard key label. */

import type { ReactNode } from "react";
import { cn } from "./classes";

export function Kbd({ children, className }: { children: ReactNode; className?: string }) {
  return (
    <kbd
      className={cn(
        "inline-block min-w-[18px] flex-none rounded-sm border bg-background px-1 text-center font-sans text-2xs font-medium text-muted-foreground",
        className,
      )}
    >
      {children}
    </kbd>
  );
}
