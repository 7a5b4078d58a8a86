/** The blobs of a split file. */

import type { File } from "@wcdn/client";
import { byteQuantity, formatQuantity } from "@/format/numbers";
import { CopyableId } from "@/ui/copy";
import { words } from "./words";

export function FileParts({ file }: { file: File }) {
  if (!file.split) return null;
  const parts = file.parts ?? [];
  const stored = parts.filter((part) => part.status === "certified").length;
  return (
    <details className="border-t px-4 py-2 max-sm:px-3">
      <summary className="cursor-pointer">{words.parts.stored(stored)}</summary>
      <p className="py-1 text-xs text-muted-foreground">{words.parts.hint}</p>
      <ol className="max-h-64 overflow-y-auto">
        {parts.map((part, index) => (
          <li key={part.offset} className="flex flex-wrap items-center gap-x-2 py-1">
            <b>{index + 1}</b>
            <CopyableId value={part.blobId} />
            <small className="text-xs text-muted-foreground">
              {formatQuantity(byteQuantity(part.size))}, {part.status}
            </small>
          </li>
        ))}
      </ol>
    </details>
  );
}
