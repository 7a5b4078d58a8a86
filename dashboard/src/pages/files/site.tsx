/** The URL of a vault that hosts a website. */

import type { File, Vault } from "@wcdn/client";
import { ExternalLink } from "lucide-react";
import { useApiQuery } from "@/api/calls";
import { useViewFilter } from "@/api/view";
import { namedUrl } from "@/pages/uploads/links";
import { buttonVariants } from "@/ui/button";
import { CopyButton } from "@/ui/copy";
import { UntrustedText } from "@/ui/untrusted-text";
import { words } from "./words";

/** Derives a vault's root URL from the named URL of one of its files. */
export function siteUrl(files: readonly File[], region?: string): string | undefined {
  // On a vault's own domain, the URL has no prefix to match.
  const root = (file: File) =>
    namedUrl(file, region)?.split("/").slice(0, -file.name.split("/").length).join("/");
  const url = files.map(root).find(Boolean);
  return url && `${url}/`;
}

export function VisitSiteLink({ url }: { url: string }) {
  return (
    <a href={url} target="_blank" rel="noreferrer" className={buttonVariants()}>
      <ExternalLink /> {words.visitSite}
    </a>
  );
}

export function SiteAddress({ vault }: { vault: Vault }) {
  const { region } = useViewFilter();
  const isPublic = vault.access === "public";
  const files = useApiQuery("listFiles", { vault: vault.id, limit: 10 }, { enabled: isPublic });
  if (!isPublic) return <span className="text-muted-foreground">{words.siteRestricted}</span>;
  if (!files.data) return "–";
  const url = siteUrl(files.data.items, region);
  const absence = files.data.items.some((file) => file.needsPin) ? words.needsPin : words.siteEmpty;
  if (!url) return <span className="text-muted-foreground">{absence}</span>;
  return (
    <div className="grid justify-items-start gap-1.5">
      <span className="flex items-start gap-1">
        <UntrustedText text={url} className="font-mono text-xs leading-5" />
        <CopyButton text={url} label={words.copySiteUrl} />
      </span>
      <VisitSiteLink url={url} />
    </div>
  );
}
