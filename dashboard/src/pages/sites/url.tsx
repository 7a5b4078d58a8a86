/** The URL of a site or deploy, as a link with a copy button. */

import { CopyButton } from "@/ui/copy";
import { words } from "./words";

export function SiteUrl({ url }: { url: string | null | undefined }) {
  if (!url) return <span className="text-muted-foreground">{words.noUrl}</span>;
  return (
    <span className="flex items-start gap-1">
      <a href={url} target="_blank" rel="noreferrer" className="link wrap-anywhere">
        {url}
      </a>
      <CopyButton text={url} label={words.copyUrl} />
    </span>
  );
}
