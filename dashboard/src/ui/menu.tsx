/** A button with a dropdown menu of actions. */

import { Menu as Base } from "@base-ui/react/menu";
import type { LucideIcon } from "lucide-react";
import type { ReactElement, ReactNode } from "react";

/** Classes for dropdown popups and their items. */
export const POPUP_CLASS =
  "min-w-48 max-w-[calc(100vw-1rem)] animate-appear rounded-md border bg-popover p-1 shadow-pop outline-none";
export const MENU_ITEM_CLASS =
  "grid min-h-[30px] cursor-pointer grid-cols-[14px_1fr_auto] items-center gap-2 rounded-sm px-2 outline-none data-highlighted:bg-accent max-sm:min-h-9";

interface MenuProps {
  /** The button that opens the menu. */
  trigger: ReactElement;
  children: ReactNode;
}

/** `<Menu trigger={<Button size="icon" aria-label="More"><Ellipsis /></Button>}><MenuItem …/></Menu>` */
export function Menu({ trigger, children }: MenuProps) {
  return (
    <Base.Root>
      <Base.Trigger render={trigger} />
      <Base.Portal>
        <Base.Positioner sideOffset={4} align="end" className="z-30">
          <Base.Popup className={POPUP_CLASS}>{children}</Base.Popup>
        </Base.Positioner>
      </Base.Portal>
    </Base.Root>
  );
}

interface ItemProps {
  icon?: LucideIcon;
  onSelect: () => void;
  children: ReactNode;
}

export function MenuItem({ icon: Icon, onSelect, children }: ItemProps) {
  return (
    <Base.Item className={MENU_ITEM_CLASS} onClick={onSelect}>
      {Icon ? <Icon className="size-3.5 text-muted-foreground" /> : <span />}
      {children}
    </Base.Item>
  );
}
