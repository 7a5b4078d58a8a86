/** Files out of what was dropped or chosen, with the folders that they are in. */

import type { Chosen } from "./queue";

/** Of an `<input type="file">`, with `webkitdirectory` or without. */
export function ofInput(files: FileList | null): Chosen[] {
  return [...(files ?? [])].map((file) => ({ file, name: file.webkitRelativePath || file.name }));
}

/** Of a drop: folders are gone through to their ends. */
export async function ofDrop({ items, files }: DataTransfer): Promise<Chosen[]> {
  // All entries have to be taken before anything is waited for: afterwards the list is empty.
  const entries = [...items].map((item) => item.webkitGetAsEntry?.()).filter((it) => it != null);
  if (entries.length === 0) return ofInput(files);
  const found: Chosen[] = [];
  const waiting = entries;
  for (let entry = waiting.pop(); entry; entry = waiting.pop()) {
    if (entry.isDirectory) waiting.push(...(await within(entry as FileSystemDirectoryEntry)));
    else {
      const file = await opened(entry as FileSystemFileEntry);
      found.push({ file, name: entry.fullPath.replace(/^\//, "") });
    }
  }
  return found.sort((a, b) => a.name.localeCompare(b.name));
}

/** Removes the folder's name if all files come from one folder. Any other selection is unchanged. */
export function withoutTopFolder(files: Chosen[]): Chosen[] {
  const top = files[0]?.name.match(/^[^/]+\//)?.[0];
  if (!top || !files.every(({ name }) => name.startsWith(top))) return files;
  return files.map(({ file, name }) => ({ file, name: name.slice(top.length) }));
}

/** Browsers tell a hundred at a time, and none at the end. */
async function within(folder: FileSystemDirectoryEntry): Promise<FileSystemEntry[]> {
  const reader = folder.createReader();
  const all: FileSystemEntry[] = [];
  for (;;) {
    const some = await new Promise<FileSystemEntry[]>((resolve, reject) => {
      reader.readEntries(resolve, reject);
    });
    if (some.length === 0) return all;
    all.push(...some);
  }
}

function opened(entry: FileSystemFileEntry): Promise<File> {
  return new Promise((resolve, reject) => entry.file(resolve, reject));
}
