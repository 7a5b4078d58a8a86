/** The URL of a site or deploy, as a link with a copy button. */

import type { Site } from "@wcdn/client";
import { CopyButton } from "@/ui/copy";
import { words } from "./words";

interface Props {
  url: string | null | undefined;
  /** Whether edges reject the URL until its content is pinned. */
  needsPin: boolean | undefined;
}

export function SiteUrl({ url, needsPin }: Props) {
  if (!url) return <span className="text-muted-foreground">{words.noUrl}</span>;
  if (needsPin) return <span className="text-muted-foreground">{words.needsPin}</span>;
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
