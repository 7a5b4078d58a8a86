/** Copyable URLs of uploaded files: by name, which serves the current version, and by ID, which never changes. */

import type { File as Stored } from "@wcdn/client";
import { useApiList } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { WITHOUT_SITE_VAULTS } from "@/pages/files/site-vaults";
import { toast } from "@/ui/toast";
import { words } from "./words";

/** Returns the URL for the selected region, or else for the first region. */
export function urlForRegion(urls: Record<string, string>, region?: string): string | undefined {
  return (region && urls[region]) || urls[Object.keys(urls).sort()[0] ?? ""];
}

/** Returns a file's blob URL, unless it does not work yet or would return ciphertext from server-side encryption. */
export function blobUrl(file: Stored, region?: string): string | undefined {
  if (file.status !== "certified" || file.serverSideEncryption) return undefined;
  return urlForRegion(file.urls, region);
}

export function copyLinks(links: readonly string[]): void {
  navigator.clipboard.writeText(links.join("\n")).then(
    () => toast.success(words.copied(links.length)),
    () => toast.error(words.copyFailed),
  );
}

/** Returns a test for whether a file's vault is public. A vault that is not known counts as not public. */
export function useIsFileInPublicVault(): (file: Stored) => boolean {
  const { items } = useApiList("listVaults", WITHOUT_SITE_VAULTS, {
    enabled: useCanCall("listVaults"),
  });
  return ({ vaultId }) => items?.find(({ id }) => id === vaultId)?.access === "public";
}
