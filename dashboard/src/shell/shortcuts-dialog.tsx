/** The list of keyboard shortcuts, opened with `?`. */

import { useSession } from "@/api/session";
import { Dialog } from "@/ui/dialog";
import { Kbd } from "@/ui/kbd";
import { SECTIONS } from "./sections";
import { visibleSections } from "./sidebar";
import { words } from "./words";

export default function ShortcutsDialog({ close }: { close: () => void }) {
  const scopes = useSession(({ key }) => key?.scopes) ?? [];
  const { keys } = words;
  const lines: [keys: string, does: string][] = [
    ["⌘K", keys.find],
    ["/", keys.search],
    ...visibleSections(SECTIONS, scopes).map(({ letter, name }): [string, string] => [
      `g ${letter}`,
      name,
    ]),
    ["j k", keys.rows],
    ["x", keys.select],
    ["Space", keys.pause],
    ["?", keys.list],
  ];
  return (
    <Dialog isOpen close={close} title={keys.title} wide>
      <dl className="columns-2 gap-x-6 max-sm:columns-1">
        {lines.map(([pressed, does]) => (
          <div
            key={pressed}
            className="grid min-h-7 grid-cols-[56px_1fr] items-center border-b break-inside-avoid"
          >
            <dt className="flex gap-1">
              {pressed.split(" ").map((key) => (
                <Kbd key={key}>{key}</Kbd>
              ))}
            </dt>
            <dd>{does}</dd>
          </div>
        ))}
      </dl>
    </Dialog>
  );
}
