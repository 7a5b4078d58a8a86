// Where this machine has Chromium: what CHROMIUM names, else the first one on the path.
import { accessSync, constants } from "node:fs";
import { delimiter, join } from "node:path";

// The headless shell comes first: the full browser also renders its own UI in every window, even in headless mode.
const NAMES = ["chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"];

export function chromiumPath() {
  const folders = (process.env.PATH ?? "").split(delimiter);
  const candidates = process.env.CHROMIUM
    ? [process.env.CHROMIUM]
    : NAMES.flatMap((name) => folders.map((folder) => join(folder, name)));
  const found = candidates.find((path) => {
    try {
      accessSync(path, constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
  if (!found) throw new Error(`there is no Chromium on this machine; CHROMIUM may name one (looked for ${NAMES.join(", ")})`);
  return found;
}
