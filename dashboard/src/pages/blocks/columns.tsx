/** Columns of the table of blocks. */

import { Link } from "@tanstack/react-router";
import type { Block } from "@wcdn/client";
import { BlobName } from "@/pages/explorer/blob-name";
import { Button } from "@/ui/button";
import type { Column } from "@/ui/data-table";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { words } from "./words";

/** Returns the columns, with an Unblock button in each row if `unblock` is given. */
export function blockColumns(unblock?: (block: Block) => void): readonly Column<Block>[] {
  const columns: Column<Block>[] = [
    {
      id: "id",
      header: words.content,
      cell: ({ id, reason }) => (
        <>
          <BlobName id={id} />
          {/* Replaces the reason column on narrow screens. */}
          <span className="hidden text-xs text-muted-foreground @max-[480px]:block">
            <UntrustedText truncate="lines" text={reason} />
          </span>
        </>
      ),
    },
    {
      id: "reason",
      header: words.reason,
      width: "30%",
      hidePriority: 2,
      sortKey: ({ reason }) => reason ?? "",
      cell: ({ reason }) => <UntrustedText truncate="lines" text={reason} placeholder="–" />,
    },
    {
      id: "by",
      header: words.blockedBy,
      width: "9rem",
      hidePriority: 3,
      sortKey: ({ by }) => by,
      cell: ({ by }) => (
        <Link to="/audit" search={{ key: by }} className="link">
          <UntrustedText truncate="lines" text={by} placeholder="–" />
        </Link>
      ),
    },
    {
      id: "since",
      header: words.blockedAt,
      hidePriority: 2,
      sortKey: ({ blockedAt }) => blockedAt ?? "",
      cell: ({ blockedAt }) => <FormattedTimestamp at={blockedAt} />,
    },
  ];
  if (!unblock) return columns;
  const button = (block: Block) => <Button onClick={() => unblock(block)}>{words.unblock}</Button>;
  return [...columns, { id: "unblock", header: "", isNumeric: true, cell: button }];
}
