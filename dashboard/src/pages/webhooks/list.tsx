/** The table of webhooks. */

import type { Webhook } from "@wcdn/client";
import { type Column, DataTable } from "@/ui/data-table";
import { Time } from "@/ui/figure";
import { UntrustedText } from "@/ui/untrusted-text";
import { StateBadge } from "./badges";
import { stateOf } from "./status";
import { words } from "./words";

const { columns } = words;

const COLUMNS: readonly Column<Webhook>[] = [
  {
    id: "name",
    head: columns.name,
    width: "42%",
    sort: ({ name }) => name,
    cell: ({ name, url }) => (
      <>
        <UntrustedText fit="lines" of={name} className="font-medium" />
        <UntrustedText
          fit="lines"
          of={url}
          className="line-clamp-1 text-xs text-muted-foreground"
        />
      </>
    ),
  },
  {
    id: "state",
    head: columns.state,
    sort: stateOf,
    cell: (it) => <StateBadge of={stateOf(it)} />,
  },
  {
    id: "events",
    head: columns.events,
    rank: 3,
    cell: ({ events }) => <UntrustedText fit="lines" of={events.join(", ") || words.all} />,
  },
  {
    id: "success",
    head: columns.success,
    rank: 4,
    sort: ({ lastSuccessAt }) => lastSuccessAt ?? "",
    cell: ({ lastSuccessAt }) =>
      lastSuccessAt ? (
        <Time at={lastSuccessAt} ago />
      ) : (
        <span className="text-muted-foreground">{words.notYet}</span>
      ),
  },
  {
    id: "waiting",
    head: columns.waiting,
    isFigure: true,
    rank: 2,
    sort: ({ waiting }) => waiting,
    cell: ({ waiting }) => waiting.toLocaleString("en"),
  },
];

const idOf = ({ id }: Webhook) => id;
const isUrgent = (it: Webhook) => ["disabled", "failing"].includes(stateOf(it));

interface Props {
  items: readonly Webhook[];
  openId: string | undefined;
  open: (webhook: Webhook) => void;
}

export function WebhookList({ items, openId, open }: Props) {
  return (
    <DataTable
      label={words.list}
      items={items}
      columns={COLUMNS}
      idOf={idOf}
      isUrgent={isUrgent}
      open={open}
      openId={openId}
    />
  );
}
