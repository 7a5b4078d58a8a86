/** The table of sites. */

import { Link } from "@tanstack/react-router";
import type { Site } from "@wcdn/client";
import type { ComponentProps } from "react";
import { type Column, DataTable } from "@/ui/data-table";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { SiteUrl } from "./url";
import { words } from "./words";

const COLUMNS: readonly Column<Site>[] = [
  {
    id: "name",
    header: words.name,
    sortKey: ({ name }) => name,
    cell: ({ name }) => (
      <Link to="/sites" search={{ site: name }} className="link font-medium wrap-anywhere">
        {name}
      </Link>
    ),
  },
  { id: "url", header: words.url, hidePriority: 2, cell: ({ url }) => <SiteUrl url={url} /> },
  {
    id: "owner",
    header: words.owner,
    hidePriority: 3,
    sortKey: ({ owner }) => owner,
    cell: ({ owner }) => <UntrustedText truncate="lines" text={owner} />,
  },
  {
    id: "deployed",
    header: words.deployed,
    sortKey: ({ deployedAt }) => deployedAt ?? "",
    cell: ({ deployedAt }) =>
      deployedAt ? (
        <FormattedTimestamp at={deployedAt} relative />
      ) : (
        <span className="text-muted-foreground">{words.notDeployed}</span>
      ),
  },
];

const getId = ({ name }: Site) => name;

type Props = Pick<ComponentProps<typeof DataTable<Site>>, "items" | "open" | "pagination">;

export function SiteList(props: Props) {
  return <DataTable label={words.list} columns={COLUMNS} getId={getId} {...props} />;
}
