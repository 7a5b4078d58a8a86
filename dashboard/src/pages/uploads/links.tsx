/** Links to what was uploaded, to copy: by name, which follows the file, and by id, which never changes. */

import type { File as Stored } from "@wcdn/client";
import { useList } from "@/api/calls";
import { useMay } from "@/api/session";
import { toast } from "@/ui/toast";
import { words } from "./words";

/** Of the region that is shown, or of the first. */
export function linkIn(urls: Record<string, string>, region?: string): string | undefined {
  return (region && urls[region]) || urls[Object.keys(urls).sort()[0] ?? ""];
}

export function copyLinks(links: readonly string[]): void {
  navigator.clipboard.writeText(links.join("\n")).then(
    () => toast.done(words.copied(links.length)),
    () => toast.failed(words.notCopied),
  );
}

/** Returns a test for whether a file's vault is public. A vault that is not known counts as not public. */
export function useIsPublic(): (file: Stored) => boolean {
  const { items } = useList("listVaults", { limit: 1_000 }, { enabled: useMay("listVaults") });
  return ({ vaultId }) => items?.find(({ id }) => id === vaultId)?.access === "public";
}
