/** The URL of a site or deploy, as a link with a copy button. */

import type { Site } from "@wcdn/client";
import { CopyButton } from "@/ui/copy";
import { words } from "./words";

export function SiteUrl({ url }: { url: string | null | undefined }) {
  if (!url) return <span className="text-muted-foreground">{words.noUrl}</span>;
  return (
    <span className="flex items-start gap-1">
      <a href={url} target="_blank" rel="noreferrer" className="link wrap-anywhere">
        {url.replace(/^https?:\/\/|\/$/g, "")}
      </a>
      <CopyButton text={url} label={words.copyUrl} />
    </span>
  );
}

/** Returns the URL that viewers end up at. A custom domain uses the default URL's scheme and port. */
export function primaryUrl({ url, primaryDomain }: Site): string | null | undefined {
  return primaryDomain ? url?.replace(/\/\/[^:/]+/, `//${primaryDomain}`) : url;
}
