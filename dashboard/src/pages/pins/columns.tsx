/** Columns of the pins table: name, note, status and the number of nodes that cache the blob. */

import { Link } from "@tanstack/react-router";
import type { Pin } from "@wcdn/client";
import { CircleDashed } from "lucide-react";
import { BlobName } from "@/pages/explorer/blob-name";
import { Badge } from "@/ui/badge";
import type { Column } from "@/ui/data-table";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { needsAttention } from "./status";
import { words } from "./words";

export const COLUMNS: readonly Column<Pin>[] = [
  {
    id: "id",
    header: words.content,
    cell: ({ id }) => <BlobName id={id} />,
  },
  {
    id: "note",
    header: words.note,
    width: "25%",
    hidePriority: 2,
    sortKey: ({ note }) => note ?? "",
    cell: ({ note, standing }) => (
      <>
        <UntrustedText truncate="lines" text={note} placeholder="–" />
        {standing?.reason && (
          <small className="block text-xs break-words text-muted-foreground">
            {standing.reason}
          </small>
        )}
      </>
    ),
  },
  {
    id: "state",
    header: words.state,
    sortKey: getPinState,
    cell: (pin) => <PinStateBadge pin={pin} />,
  },
  {
    id: "held",
    header: words.nodes,
    isNumeric: true,
    hidePriority: 2,
    cell: ({ standing }) => (standing ? `${standing.held}/${standing.expected}` : "–"),
  },
  {
    id: "by",
    header: words.pinnedBy,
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
    header: words.pinnedAt,
    hidePriority: 3,
    sortKey: ({ pinnedAt }) => pinnedAt ?? "",
    cell: ({ pinnedAt }) => <FormattedTimestamp at={pinnedAt} />,
  },
];

export function PinStateBadge({ pin }: { pin: Pin }) {
  const state = getPinState(pin);
  const name = words.states[state] ?? state;
  if (needsAttention(pin)) return <Badge tone="warn">{name}</Badge>;
  return state === "held" ? <Badge>{name}</Badge> : <Badge icon={CircleDashed}>{name}</Badge>;
}

/** Returns a pin's state, which is "requested" until a node reports on it. */
function getPinState({ standing }: Pin): string {
  return standing?.state ?? "requested";
}
