/** An image's thumbnail in the file list. */

import type { File, Vault } from "@wcdn/client";
import { useState } from "react";
import { isResizable, useMediaUrl } from "./source";

export function Thumbnail({ file, vault }: { file: File; vault: Vault | undefined }) {
  if (!vault || !isResizable(file, vault)) return null;
  return <ResizedImage file={file} vault={vault} />;
}

function ResizedImage({ file, vault }: { file: File; vault: Vault }) {
  const { url } = useMediaUrl(file, vault, { scope: "vault", width: 64 });
  const [failedUrl, setFailedUrl] = useState<string>();
  // Without pointer events, "Copy image address" cannot share a URL that opens the whole vault.
  return (
    <span className="pointer-events-none mr-2 size-6 flex-none select-none self-center bg-muted">
      {url && url !== failedUrl && (
        <img
          alt=""
          loading="lazy"
          src={url}
          className="size-full object-cover"
          onError={() => setFailedUrl(url)}
        />
      )}
    </span>
  );
}
