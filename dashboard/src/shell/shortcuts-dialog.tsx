/** The list of keyboard shortcuts, opened with `?`. */

import { useSession } from "@/api/session";
import { Dialog } from "@/ui/dialog";
import { Kbd } from "@/ui/kbd";
import { visibleSections } from "./sections";
import { words } from "./words";

export default function ShortcutsDialog({ close }: { close: () => void }) {
  const apiKey = useSession((session) => session.key);
  const { shortcuts: shortcutsText } = words;
  const lines: [keys: string, description: string][] = [
    ["⌘K", shortcutsText.find],
    ["/", shortcutsText.search],
    ...visibleSections(apiKey).map(({ letter, name }): [string, string] => [`g ${letter}`, name]),
    ["j k", shortcutsText.rows],
    ["x", shortcutsText.select],
    ["Space", shortcutsText.pause],
    ["?", shortcutsText.list],
  ];
  return (
    <Dialog isOpen close={close} title={shortcutsText.title} wide>
      <dl className="columns-2 gap-x-6 max-sm:columns-1">
        {lines.map(([shortcut, description]) => (
          <div
            key={shortcut}
            className="grid min-h-7 grid-cols-[56px_1fr] items-center border-b break-inside-avoid"
          >
            <dt className="flex gap-1">
              {shortcut.split(" ").map((key) => (
                <Kbd key={key}>{key}</Kbd>
              ))}
            </dt>
            <dd>{description}</dd>
          </div>
        ))}
      </dl>
    </Dialog>
  );
}
