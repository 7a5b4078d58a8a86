/** Collects dropped or selected files with their relative paths. */

import type { SelectedFile } from "./queue";

/** Returns the files of an `<input type="file">`, with or without `webkitdirectory`. */
export function filesFromInput(files: FileList | null): SelectedFile[] {
  return [...(files ?? [])].map((file) => {
    // Chromium turns a backslash in the name into a slash in the path. The review must see the real name.
    const folder = file.webkitRelativePath?.slice(0, -file.name.length) ?? "";
    return { file, name: folder + file.name };
  });
}

/** Returns the dropped files, descending into folders recursively. */
export async function filesFromDrop({ items, files }: DataTransfer): Promise<SelectedFile[]> {
  // Read all entries before the first `await`, because the browser then empties the list.
  const entries = [...items]
    .map((item) => item.webkitGetAsEntry?.())
    .filter((item) => item != null);
  if (entries.length === 0) return filesFromInput(files);
  const found: SelectedFile[] = [];
  const waiting = entries;
  for (let entry = waiting.pop(); entry; entry = waiting.pop()) {
    if (entry.isDirectory)
      waiting.push(...(await readDirectory(entry as FileSystemDirectoryEntry)));
    else {
      const file = await readFileEntry(entry as FileSystemFileEntry);
      found.push({ file, name: entry.fullPath.replace(/^\//, "") });
    }
  }
  return found.sort((a, b) => a.name.localeCompare(b.name));
}

/** Removes the folder's name if all files come from one folder. Any other selection is unchanged. */
export function withoutTopFolder(files: SelectedFile[]): SelectedFile[] {
  const top = files[0]?.name.match(/^[^/]+\//)?.[0];
  if (!top || !files.every(({ name }) => name.startsWith(top))) return files;
  return files.map(({ file, name }) => ({ file, name: name.slice(top.length) }));
}

/** Lists a folder. Browsers return entries in batches of 100, followed by an empty batch. */
async function readDirectory(folder: FileSystemDirectoryEntry): Promise<FileSystemEntry[]> {
  const reader = folder.createReader();
  const all: FileSystemEntry[] = [];
  for (;;) {
    const batch = await new Promise<FileSystemEntry[]>((resolve, reject) => {
      reader.readEntries(resolve, reject);
    });
    if (batch.length === 0) return all;
    all.push(...batch);
  }
}

function readFileEntry(entry: FileSystemFileEntry): Promise<File> {
  return new Promise((resolve, reject) => entry.file(resolve, reject));
}
