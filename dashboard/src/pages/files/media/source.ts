/** Decides which files the browser can display, and builds their URLs. */

import { useQuery } from "@tanstack/react-query";
import type { File, Vault } from "@wcdn/client";
import { callApi } from "@/api/calls";
import { useViewFilter } from "@/api/view";
import { preferredUrl } from "@/pages/uploads/links";

/** How long a signed URL is reused. It is valid for one hour. */
const SIGNED_URL_REUSE_MS = 30 * 60_000;

/** Returns the kind of a file that edges serve by name, if it is an image or a video. */
export function mediaKind(file: File): "image" | "video" | undefined {
  const isLost = file.status === "failed" || file.status === "expired";
  if (isLost || file.trashedAt || file.needsPin) return undefined;
  const [kind] = file.contentType.toLowerCase().split("/");
  return kind === "image" || kind === "video" ? kind : undefined;
}

/** Whether edges send a small variant. Most GIFs are animations, which keep their full size. */
export function isResizable(file: File, vault: Vault): boolean {
  if (!vault.resizeImages || vault.encrypted || !mediaKind(file)) return false;
  return /^image\/(jpeg|png|webp)\b/i.test(file.contentType);
}

interface Options {
  /** What a signed URL covers. With "vault", a whole list needs one signature. */
  scope: "file" | "vault";
  width: number;
}

/** Returns a file's URL in one region, because the Content Security Policy lists only edges. */
export function useMediaUrl(file: File, vault: Vault, { scope, width }: Options) {
  const { region } = useViewFilter();
  const isPublic = vault.access === "public";
  const body = { vault: vault.id, path: scope === "file" ? file.name : "", covers: scope };
  const signed = useQuery({
    queryKey: ["createLink", body],
    queryFn: () => callApi("createLink", { body }),
    enabled: !isPublic,
    // Returning to the tab refetches all but static queries, and a new URL restarts a video.
    staleTime: ({ state }) =>
      scope === "file" || Date.now() - state.dataUpdatedAt < SIGNED_URL_REUSE_MS ? "static" : 0,
    // A preview starts with the full hour.
    gcTime: scope === "file" ? 0 : SIGNED_URL_REUSE_MS,
    retryOnMount: false,
  });
  const urls = isPublic ? file.urlsByName : signed.data?.urls;
  let url = urls && preferredUrl({ urls }, region);
  if (!url) return { url, isUnavailable: urls !== undefined || signed.isError };
  if (!isPublic && scope === "vault") url += file.name.split("/").map(encodeURIComponent).join("/");
  // Edges ignore `v`, which bypasses the browser's copy. `version` would reject pending files.
  url += `?v=${file.id}.${file.version}`;
  if (isResizable(file, vault)) url += `&width=${width}&format=auto`;
  return { url, isUnavailable: false };
}
