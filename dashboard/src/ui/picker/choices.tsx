/** The option list of a `Picker`. */

import { Menu as Base } from "@base-ui/react/menu";
import { Check } from "lucide-react";
import type { ReactNode, RefObject } from "react";
import { MENU_ITEM_CLASS, POPUP_CLASS } from "../menu";

interface Props {
  label: string;
  /** The button that anchors the list, and that regains focus when it closes. */
  anchorRef: RefObject<HTMLButtonElement | null>;
  close: () => void;
  /** Whether the list was opened by keyboard, in which case the first option is focused. */
  openedByKeyboard: boolean;
  value: string;
  options: readonly { value: string; name: ReactNode; note?: ReactNode }[];
  onChange: (value: string) => void;
}

/** Focuses an item after the list has registered its items. Any earlier, the list would not track the focus. */
const focusAfterMount = (item: HTMLElement | null) => queueMicrotask(() => item?.focus());

export default function Choices({
  label,
  anchorRef,
  close,
  openedByKeyboard,
  value,
  options,
  onChange,
}: Props) {
  return (
    <Base.Root
      open
      onOpenChange={(isOpen, { event }) => {
        // A press on the button closes the list through the button's own handler.
        if (!isOpen && !anchorRef.current?.contains(event.target as Node)) close();
      }}
    >
      <Base.Portal>
        <Base.Positioner anchor={anchorRef} sideOffset={4} align="end" className="z-30">
          <Base.Popup aria-label={label} finalFocus={anchorRef} className={POPUP_CLASS}>
            <Base.RadioGroup value={value} onValueChange={onChange}>
              {options.map((item, index) => (
                <Base.RadioItem
                  ref={openedByKeyboard && index === 0 ? focusAfterMount : null}
                  key={item.value}
                  value={item.value}
                  closeOnClick
                  className={MENU_ITEM_CLASS}
                >
                  {item.value === value ? <Check className="size-3.5" /> : <span />}
                  {item.name}
                  <span className="text-xs text-muted-foreground">{item.note}</span>
                </Base.RadioItem>
              ))}
            </Base.RadioGroup>
          </Base.Popup>
        </Base.Positioner>
      </Base.Portal>
    </Base.Root>
  );
}
