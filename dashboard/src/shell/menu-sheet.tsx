/** The sidebar as a drawer, for narrow screens. */

import { Dialog } from "@base-ui/react/dialog";
import { Backdrop } from "@/ui/dialog";
import { Sidebar } from "./sidebar";
import { words } from "./words";

export default function MenuSheet({ close }: { close: () => void }) {
  return (
    <Dialog.Root open onOpenChange={(isOpen) => !isOpen && close()}>
      <Dialog.Portal>
        <Backdrop />
        <Dialog.Popup
          aria-label={words.menu}
          className="fixed inset-y-0 left-0 z-40 w-[264px] shadow-dialog outline-none"
        >
          <Sidebar onNavigate={close} />
        </Dialog.Popup>
      </Dialog.Portal>
    </Dialog.Root>
  );
}
