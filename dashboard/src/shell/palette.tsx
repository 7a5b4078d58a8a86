/** The command palette (⌘K). It opens the page for a pasted ID or URL, or runs a command. */

import { Autocomplete } from "@base-ui/react/autocomplete";
import { Dialog } from "@base-ui/react/dialog";
import { Search } from "lucide-react";
import { useDeferredValue, useState } from "react";
import { Backdrop } from "@/ui/dialog";
import { Kbd } from "@/ui/kbd";
import { type Command, useCommands } from "./palette/commands";
import { words } from "./words";

export default function Palette({ close }: { close: () => void }) {
  return (
    <Dialog.Root open onOpenChange={(open) => !open && close()}>
      <Dialog.Portal>
        <Backdrop />
        <Dialog.Popup
          aria-label={words.palette.title}
          className="fixed top-[10vh] left-1/2 z-40 w-[min(560px,calc(100vw-1.5rem))] -translate-x-1/2 overflow-hidden rounded-lg border bg-popover shadow-dialog outline-none"
        >
          <CommandPalette close={close} />
        </Dialog.Popup>
      </Dialog.Portal>
    </Dialog.Root>
  );
}

function CommandPalette({ close }: { close: () => void }) {
  const [text, setText] = useState("");
  const groups = useCommands(useDeferredValue(text.trim()));
  return (
    <Autocomplete.Root
      open
      inline
      items={groups}
      value={text}
      onValueChange={setText}
      // `useCommands` has already filtered the items.
      filter={null}
      itemToStringValue={(command: Command) => command.name}
      autoHighlight="always"
      keepHighlight
    >
      <div className="flex h-11 items-center gap-2 border-b px-4">
        <Search aria-hidden className="text-muted-foreground" />
        <Autocomplete.Input
          aria-label={words.palette.title}
          placeholder={words.palette.hint}
          className="h-full min-w-0 flex-1 bg-transparent outline-none"
        />
        <Kbd>Esc</Kbd>
      </div>
      <Autocomplete.Empty className="px-4 text-muted-foreground not-empty:py-4">
        {text && words.palette.noResults}
      </Autocomplete.Empty>
      <Autocomplete.List className="max-h-[56vh] overflow-auto overscroll-contain px-2 pb-1 empty:hidden">
        {({ value, items }: { value: string; items: Command[] }) => (
          <Autocomplete.Group key={value} items={items}>
            <Autocomplete.GroupLabel className="px-2 pt-2 pb-0.5 text-xs text-muted-foreground">
              {value}
            </Autocomplete.GroupLabel>
            <Autocomplete.Collection>
              {(command: Command) => (
                <Autocomplete.Item
                  key={command.id}
                  value={command}
                  onClick={() => {
                    close();
                    command.run();
                  }}
                  className="flex min-h-8 cursor-pointer items-center gap-2 rounded-sm px-2 outline-none data-highlighted:bg-accent max-sm:min-h-10"
                >
                  <command.icon aria-hidden className="text-muted-foreground" />
                  <span className="min-w-0 truncate">{command.name}</span>
                  {command.note && (
                    <small className="truncate text-xs text-muted-foreground">{command.note}</small>
                  )}
                  {command.keys && <Kbd className="ml-auto">{command.keys}</Kbd>}
                </Autocomplete.Item>
              )}
            </Autocomplete.Collection>
          </Autocomplete.Group>
        )}
      </Autocomplete.List>
      <footer className="flex gap-4 border-t px-4 py-2 text-xs text-muted-foreground max-sm:hidden">
        <span>
          <Kbd>↑</Kbd> <Kbd>↓</Kbd> {words.palette.choose}
        </span>
        <span>
          <Kbd>↵</Kbd> {words.palette.open}
        </span>
      </footer>
    </Autocomplete.Root>
  );
}
