/** Dropdown selector: a button that shows the current value and opens the list of options. */

import { ChevronDown, type LucideIcon } from "lucide-react";
import { lazy, type ReactNode, Suspense, useCallback, useRef, useState } from "react";
import { Button } from "./button";
import { prefetch } from "./prefetch";

/** Loaded lazily, because the menu code is large and is not needed immediately. */
const PickerChoices = lazy(prefetch(() => import("./picker/choices")));

interface Props<Value extends string> {
  label: string;
  icon: LucideIcon;
  value: Value;
  /** The options, each with an optional note, such as how many of a region's nodes are serving. */
  options: readonly { value: Value; name: ReactNode; note?: ReactNode }[];
  onChange: (value: Value) => void;
  /** Extra text on the button, beside the name. */
  aside?: ReactNode;
}

export function Picker<Value extends string>({
  label,
  icon: Icon,
  value,
  options,
  onChange,
  aside,
}: Props<Value>) {
  const [open, setOpen] = useState<"by key" | "by pointer">();
  const anchorRef = useRef<HTMLButtonElement>(null);
  const close = useCallback(() => setOpen(undefined), []);
  const selected = options.find((item) => item.value === value);
  return (
    <>
      <Button
        ref={anchorRef}
        aria-haspopup="menu"
        aria-expanded={open !== undefined}
        onClick={({ detail }) => setOpen(open ? undefined : detail === 0 ? "by key" : "by pointer")}
        onKeyDown={(event) => {
          if (event.key !== "ArrowDown") return;
          event.preventDefault();
          setOpen("by key");
        }}
        className="min-w-0 max-sm:justify-start sm:flex-none"
      >
        <Icon className="size-3.5" />
        <span className="sr-only">{label}:</span>
        <span className="truncate max-sm:flex-1 max-sm:text-left">{selected?.name ?? value}</span>
        {aside && <span className="font-normal text-muted-foreground">{aside}</span>}
        <ChevronDown className="size-3.5" />
      </Button>
      <Suspense>
        {open && (
          <PickerChoices
            {...{ label, value, options, anchorRef, close }}
            openedByKeyboard={open === "by key"}
            onChange={(next) => onChange(next as Value)}
          />
        )}
      </Suspense>
    </>
  );
}
