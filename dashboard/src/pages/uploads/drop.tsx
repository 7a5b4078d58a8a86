/** Makes the whole page a drop zone for files. */

import { useEffect, useRef, useState } from "react";
import { toast } from "@/ui/toast";
import { filesFromDrop } from "./dropped";
import type { SelectedFile } from "./queue";
import { words } from "./words";

interface Props {
  /** The destination vault, or undefined if none is selected yet. */
  vault: string | undefined;
  take: (files: SelectedFile[]) => void;
}

export function DropAnywhere({ vault, take }: Props) {
  const [isOver, setOver] = useState(false);
  const latest = useRef({ vault, take });
  latest.current = { vault, take };
  useEffect(() => {
    const stop = new AbortController();
    const listen = (name: "dragover" | "dragleave" | "drop", run: (event: DragEvent) => void) =>
      window.addEventListener(name, run, { signal: stop.signal });
    listen("dragover", (event) => {
      if (!event.dataTransfer?.types.includes("Files")) return;
      event.preventDefault();
      setOver(true);
    });
    // `relatedTarget` is null when the drag leaves the window.
    listen("dragleave", (event) => event.relatedTarget === null && setOver(false));
    listen("drop", (event) => {
      if (!event.dataTransfer?.types.includes("Files")) return;
      event.preventDefault();
      setOver(false);
      if (latest.current.vault === undefined) return;
      filesFromDrop(event.dataTransfer).then(latest.current.take, (error) =>
        toast.failed(words.unread, error),
      );
    });
    return () => stop.abort();
  }, []);
  if (!isOver) return null;
  return (
    <div className="pointer-events-none fixed inset-2 z-30 grid place-items-center rounded-lg border-2 border-dashed border-primary bg-accent/90 text-xl font-semibold">
      <span className="max-w-[80vw] break-words">
        {vault === undefined ? words.dropNowhere : words.dropHere(vault)}
      </span>
    </div>
  );
}
