/** Copyable URLs of uploaded files: by name, which serves the current version, and by ID, which never changes. */

import type { File as Stored } from "@wcdn/client";
import { useApiList } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { WITHOUT_SITE_VAULTS } from "@/pages/files/site-vaults";
import { toast } from "@/ui/toast";
import { words } from "./words";

interface Urls {
  /** The URL that the control plane chose. */
  url?: string | undefined;
  /** The URL in each region. */
  urls: Record<string, string>;
}

/** Returns the URL on the deployment's public host name, if it has one besides the regional ones. */
export function publicUrl({ url, urls }: Urls): string | undefined {
  return url && !Object.values(urls).includes(url) ? url : undefined;
}

/** Returns the public URL, or else the URL for the selected region, or else for the first region. */
export function preferredUrl({ url, urls }: Urls, region?: string): string | undefined {
  const regional = (region && urls[region]) || urls[Object.keys(urls).sort()[0] ?? ""];
  return publicUrl({ url, urls }) ?? regional;
}

/** Returns a file's named URL, unless edges reject it. */
export function namedUrl(file: Stored, region?: string): string | undefined {
  if (file.needsPin) return undefined;
  return preferredUrl({ url: file.url, urls: file.urlsByName }, region);
}

/** Returns a file's blob URL, unless it does not work or would return ciphertext from server-side encryption. */
export function blobUrl(file: Stored, region?: string): string | undefined {
  if (file.status !== "certified" || file.serverSideEncryption) return undefined;
  if (!file.blobUrl || file.namesOnly || file.needsPin) return undefined;
  return preferredUrl({ url: file.blobUrl, urls: file.urls }, region);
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
