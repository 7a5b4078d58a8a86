/** The table of Walrus Sites. */

import { Link } from "@tanstack/react-router";
import type { WalrusSite } from "@wcdn/client";
import type { ComponentProps } from "react";
import { formatInteger } from "@/format/numbers";
import { Badge } from "@/ui/badge";
import { type Column, DataTable } from "@/ui/data-table";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedByteSize } from "@/ui/value";
import { Expiry } from "../expiry";
import { SiteUrl } from "../url";
import { hasExpired, needsAttention } from "./site";
import { words } from "./words";

const COLUMNS: readonly Column<WalrusSite>[] = [
  {
    id: "site",
    header: words.site,
    sortKey: ({ objectId }) => objectId,
    // Anyone can point a SuiNS name at a site or give a site any name, so only the ID identifies it.
    cell: (site) => (
      <>
        <Link to="/sites" search={{ walrusSite: site.objectId }} className="link font-medium">
          <UntrustedText truncate="lines" text={site.objectId} />
        </Link>
        {hasExpired(site) && <Badge tone="bad">{words.expired}</Badge>}
        {site.problem && (
          <UntrustedText truncate="lines" text={site.problem} className="text-xs text-warn" />
        )}
      </>
    ),
  },
  {
    id: "names",
    header: words.suinsNames,
    hidePriority: 2,
    cell: ({ suinsNames }) => (
      <UntrustedText className="min-w-36" truncate="lines" text={suinsNames.join(", ") || "–"} />
    ),
  },
  { id: "url", header: words.url, hidePriority: 3, cell: ({ url }) => <SiteUrl url={url} /> },
  {
    id: "version",
    header: words.version,
    isNumeric: true,
    hidePriority: 4,
    cell: ({ version }) => version,
  },
  {
    id: "files",
    header: words.files,
    isNumeric: true,
    hidePriority: 4,
    sortKey: ({ files }) => files,
    cell: ({ files }) => formatInteger(files),
  },
  {
    id: "size",
    header: words.size,
    isNumeric: true,
    hidePriority: 3,
    sortKey: ({ bytes }) => bytes ?? 0,
    cell: ({ bytes }) => (bytes ? <FormattedByteSize value={bytes} /> : "–"),
  },
  {
    id: "expires",
    header: words.expires,
    sortKey: ({ expiresAt }) => (expiresAt ? Date.parse(expiresAt) : Number.MAX_SAFE_INTEGER),
    cell: ({ expiresAt }) => <Expiry at={expiresAt} />,
  },
];

const getId = ({ objectId }: WalrusSite) => objectId;

type Props = Pick<ComponentProps<typeof DataTable<WalrusSite>>, "items" | "open" | "pagination">;

export function WalrusSiteList(props: Props) {
  return (
    <DataTable
      label={words.title}
      columns={COLUMNS}
      getId={getId}
      needsAttention={needsAttention}
      {...props}
    />
  );
}
