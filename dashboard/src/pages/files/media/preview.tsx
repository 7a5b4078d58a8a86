/** The preview of an image or a video in the file panel. */

import type { File, Vault } from "@wcdn/client";
import { useState } from "react";
import { useListedVault } from "@/api/vault";
import { selectTranslation } from "@/format/words";
import { Button } from "@/ui/button";
import { isResizable, mediaKind, useMediaUrl } from "./source";

const words = selectTranslation({
  en: {
    label: "File preview",
    show: "Show preview",
    retry: "Retry preview",
    failed: "The file could not be loaded, or this browser does not support its format.",
  },
});

/** Shows a resized image at once. An original can be large, so it loads only on request. */
export function FilePreview({ file }: { file: File }) {
  const vault = useListedVault(mediaKind(file) && file.vaultId);
  const [isRequested, setIsRequested] = useState(false);
  const [hasFailed, setHasFailed] = useState(false);
  // Edges have only the ciphertext of a vault with end-to-end encryption.
  if (!vault || vault.encrypted) return null;
  if (!hasFailed && (isRequested || isResizable(file, vault))) {
    return <Media file={file} vault={vault} onError={() => setHasFailed(true)} />;
  }
  const load = () => {
    setIsRequested(true);
    setHasFailed(false);
  };
  return (
    <div className="grid justify-items-start gap-1.5">
      {hasFailed && <p className="text-xs text-muted-foreground">{words.failed}</p>}
      <Button onClick={load}>{hasFailed ? words.retry : words.show}</Button>
    </div>
  );
}

function Media({ file, vault, onError }: { file: File; vault: Vault; onError: () => void }) {
  const { url, isUnavailable } = useMediaUrl(file, vault, { scope: "file", width: 768 });
  if (isUnavailable) return <p className="text-xs text-muted-foreground">{words.failed}</p>;
  const className = "h-56 w-full rounded-sm bg-muted object-scale-down";
  if (!url) return <div className={className} />;
  const props = { src: url, className, onError };
  if (mediaKind(file) === "image") return <img {...props} alt={words.label} />;
  return <video {...props} aria-label={words.label} controls muted preload="metadata" />;
}
