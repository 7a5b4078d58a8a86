/** Makes the whole page a drop zone for files. */

import { useEffect, useRef, useState } from "react";
import { toast } from "@/ui/toast";
import { filesFromDrop } from "./dropped";
import type { SelectedFile } from "./queue";
import { words } from "./words";

interface Props {
  /** Text shown while files are dragged over the page. */
  message: string;
  /** Receives the dropped files. If undefined, drops are ignored. */
  onFiles: ((files: SelectedFile[]) => void) | undefined;
}

export function FullPageDropZone({ message, onFiles }: Props) {
  const [isDraggingOver, setDraggingOver] = useState(false);
  const latest = useRef(onFiles);
  latest.current = onFiles;
  useEffect(() => {
    const stop = new AbortController();
    const listen = (name: "dragover" | "dragleave" | "drop", run: (event: DragEvent) => void) =>
      window.addEventListener(name, run, { signal: stop.signal });
    listen("dragover", (event) => {
      if (!event.dataTransfer?.types.includes("Files")) return;
      event.preventDefault();
      setDraggingOver(true);
    });
    // `relatedTarget` is null when the drag leaves the window.
    listen("dragleave", (event) => event.relatedTarget === null && setDraggingOver(false));
    listen("drop", (event) => {
      if (!event.dataTransfer?.types.includes("Files")) return;
      event.preventDefault();
      setDraggingOver(false);
      if (!latest.current) return;
      filesFromDrop(event.dataTransfer).then(latest.current, (error) =>
        toast.error(words.readFailed, error),
      );
    });
    return () => stop.abort();
  }, []);
  if (!isDraggingOver) return null;
  return (
    <div className="pointer-events-none fixed inset-2 z-30 grid place-items-center rounded-lg border-2 border-dashed border-primary bg-accent/90 text-xl font-semibold">
      <span className="max-w-[80vw] break-words">{message}</span>
    </div>
  );
}
