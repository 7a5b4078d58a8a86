/** The table of Walrus Sites. */

import { Link } from "@tanstack/react-router";
import type { WalrusSite } from "@wcdn/client";
import type { ComponentProps } from "react";
import { formatInteger } from "@/format/numbers";
import { Badge, Tag } from "@/ui/badge";
import { CopyableId } from "@/ui/copy";
import { type Column, DataTable } from "@/ui/data-table";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedByteSize } from "@/ui/value";
import { Expiry } from "../expiry";
import { SiteUrl } from "../url";
import { displayName, hasExpired, needsAttention, readableUrl } from "./site";
import { words } from "./words";

const COLUMNS: readonly Column<WalrusSite>[] = [
  {
    id: "site",
    header: words.site,
    sortKey: displayName,
    cell: (site) => (
      <div className="grid justify-items-start gap-1 py-1">
        <div className="flex flex-wrap items-center gap-x-2">
          <Link
            to="/sites"
            search={{ walrusSite: site.objectId }}
            className="min-h-6 text-md font-semibold hover:underline"
          >
            <UntrustedText truncate="lines" text={displayName(site)} />
          </Link>
          {/* An owner can choose a name that looks like another site's SuiNS name. */}
          {site.suinsNames.length === 0 && <Tag>{words.noSuinsName}</Tag>}
          {hasExpired(site) && <Badge tone="bad">{words.expired}</Badge>}
        </div>
        <SiteUrl url={readableUrl(site)} needsPin={site.needsPin} />
        {site.problem && (
          <UntrustedText truncate="lines" text={site.problem} className="text-xs text-warn" />
        )}
      </div>
    ),
  },
  {
    id: "objectId",
    header: words.objectId,
    hidePriority: 2,
    cell: ({ objectId }) => <CopyableId value={objectId} />,
  },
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
