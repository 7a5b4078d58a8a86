/** Columns of the table of blocks. */

import { Link } from "@tanstack/react-router";
import type { Block } from "@wcdn/client";
import { Button } from "@/ui/button";
import { Id } from "@/ui/copy";
import type { Column } from "@/ui/data-table";
import { Time } from "@/ui/figure";
import { UntrustedText } from "@/ui/untrusted-text";
import { words } from "./words";

/** Returns the columns, with an Unblock button in each row if `unblock` is given. */
export function columnsWith(unblock?: (block: Block) => void): readonly Column<Block>[] {
  const columns: Column<Block>[] = [
    { id: "id", head: words.id, width: "1%", cell: ({ id }) => <Id of={id} /> },
    {
      id: "reason",
      head: words.reason,
      sort: ({ reason }) => reason ?? "",
      cell: ({ reason }) => <UntrustedText fit="lines" of={reason} none="–" />,
    },
    {
      id: "by",
      head: words.by,
      width: "9rem",
      rank: 3,
      sort: ({ by }) => by,
      cell: ({ by }) => (
        <Link to="/audit" search={{ key: by }} className="link">
          <UntrustedText fit="lines" of={by} none="–" />
        </Link>
      ),
    },
    {
      id: "since",
      head: words.since,
      rank: 2,
      sort: ({ blockedAt }) => blockedAt ?? "",
      cell: ({ blockedAt }) => <Time at={blockedAt} />,
    },
  ];
  if (!unblock) return columns;
  const button = (block: Block) => (
    <Button kind="bare" onClick={() => unblock(block)}>
      {words.unblock}…
    </Button>
  );
  return [...columns, { id: "unblock", head: "", isFigure: true, cell: button }];
}
