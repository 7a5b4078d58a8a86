/** Downloads a blob as a file. */

export function downloadFile(content: Blob, name: string): void {
  // Without a byte order mark, Excel reads a CSV file in the system's legacy encoding.
  const isCsv = name.endsWith(".csv");
  const file = isCsv ? new Blob(["\ufeff", content], { type: content.type }) : content;
  const url = URL.createObjectURL(file);
  const link = document.createElement("a");
  link.href = url;
  link.download = name;
  link.click();
  // Revoke the URL later, because browsers start reading it only after the click.
  setTimeout(() => URL.revokeObjectURL(url), 60_000);
}
