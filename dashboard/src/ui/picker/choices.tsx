/** The option list of a `Picker`. */

import { Menu as Base } from "@base-ui/react/menu";
import { Check } from "lucide-react";
import type { ReactNode, RefObject } from "react";
import { ITEM, POPUP } from "../menu";

interface Props {
  label: string;
  /** The button that anchors the list, and that regains focus when it closes. */
  place: RefObject<HTMLButtonElement | null>;
  close: () => void;
  /** Whether the list was opened by keyboard, in which case the first option is focused. */
  isByKey: boolean;
  value: string;
  of: readonly { value: string; name: ReactNode; note?: ReactNode }[];
  change: (value: string) => void;
}

/** Focuses an item after the list has registered its items. Any earlier, the list would not track the focus. */
const focus = (item: HTMLElement | null) => queueMicrotask(() => item?.focus());

export default function Choices({ label, place, close, isByKey, value, of, change }: Props) {
  return (
    <Base.Root
      open
      onOpenChange={(isOpen, { event }) => {
        // A press on the button closes the list through the button's own handler.
        if (!isOpen && !place.current?.contains(event.target as Node)) close();
      }}
    >
      <Base.Portal>
        <Base.Positioner anchor={place} sideOffset={4} align="end" className="z-30">
          <Base.Popup aria-label={label} finalFocus={place} className={POPUP}>
            <Base.RadioGroup value={value} onValueChange={change}>
              {of.map((it, at) => (
                <Base.RadioItem
                  ref={isByKey && at === 0 ? focus : null}
                  key={it.value}
                  value={it.value}
                  closeOnClick
                  className={ITEM}
                >
                  {it.value === value ? <Check className="size-3.5" /> : <span />}
                  {it.name}
                  <span className="text-xs text-muted-foreground">{it.note}</span>
                </Base.RadioItem>
              ))}
            </Base.RadioGroup>
          </Base.Popup>
        </Base.Positioner>
      </Base.Portal>
    </Base.Root>
  );
}
