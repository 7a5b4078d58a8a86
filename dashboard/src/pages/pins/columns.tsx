/** Columns of the pins table: blob ID, note, status and the number of nodes that cache the blob. */

import { Link } from "@tanstack/react-router";
import type { Pin } from "@wcdn/client";
import { CircleDashed } from "lucide-react";
import { Badge } from "@/ui/badge";
import { Id } from "@/ui/copy";
import type { Column } from "@/ui/data-table";
import { Time } from "@/ui/figure";
import { UntrustedText } from "@/ui/untrusted-text";
import { needsAttention } from "./status";
import { words } from "./words";

export const COLUMNS: readonly Column<Pin>[] = [
  {
    id: "id",
    head: words.id,
    width: "1%",
    cell: ({ id }) => <Id of={id} />,
  },
  {
    id: "note",
    head: words.note,
    sort: ({ note }) => note ?? "",
    cell: ({ note, standing }) => (
      <>
        <UntrustedText fit="lines" of={note} none="–" />
        {standing?.reason && (
          <small className="block text-xs break-words text-muted-foreground">
            {standing.reason}
          </small>
        )}
      </>
    ),
  },
  { id: "state", head: words.state, sort: stateOf, cell: (pin) => <PinState of={pin} /> },
  {
    id: "held",
    head: words.held,
    isFigure: true,
    rank: 2,
    cell: ({ standing }) => (standing ? `${standing.held}/${standing.expected}` : "–"),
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
    rank: 3,
    sort: ({ pinnedAt }) => pinnedAt ?? "",
    cell: ({ pinnedAt }) => <Time at={pinnedAt} />,
  },
];

export function PinState({ of: pin }: { of: Pin }) {
  const state = stateOf(pin);
  const name = words.states[state] ?? state;
  if (needsAttention(pin)) return <Badge tone="warn">{name}</Badge>;
  return state === "held" ? <Badge>{name}</Badge> : <Badge icon={CircleDashed}>{name}</Badge>;
}

/** Returns a pin's state, which is "requested" until a node reports on it. */
function stateOf({ standing }: Pin): string {
  return standing?.state ?? "requested";
}
