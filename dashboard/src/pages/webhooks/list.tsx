/** The table of webhooks. */

import type { Webhook } from "@wcdn/client";
import { type Column, DataTable } from "@/ui/data-table";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { WebhookStateBadge } from "./badges";
import { isAllEvents } from "./events";
import { getWebhookState } from "./status";
import { words } from "./words";

const { columns } = words;

const COLUMNS: readonly Column<Webhook>[] = [
  {
    id: "name",
    header: columns.name,
    width: "42%",
    sortKey: ({ name }) => name,
    cell: ({ name, url }) => (
      <>
        <UntrustedText truncate="lines" text={name} className="font-medium" />
        <UntrustedText
          truncate="lines"
          text={url}
          className="line-clamp-1 text-xs text-muted-foreground"
        />
      </>
    ),
  },
  {
    id: "state",
    header: columns.state,
    sortKey: getWebhookState,
    cell: (webhook) => <WebhookStateBadge state={getWebhookState(webhook)} />,
  },
  {
    id: "events",
    header: columns.events,
    hidePriority: 3,
    cell: ({ events }) => (
      <UntrustedText truncate="lines" text={isAllEvents(events) ? words.all : events.join(", ")} />
    ),
  },
  {
    id: "success",
    header: columns.success,
    hidePriority: 4,
    sortKey: ({ lastSuccessAt }) => lastSuccessAt ?? "",
    cell: ({ lastSuccessAt }) =>
      lastSuccessAt ? (
        <FormattedTimestamp at={lastSuccessAt} relative />
      ) : (
        <span className="text-muted-foreground">{words.never}</span>
      ),
  },
  {
    id: "waiting",
    header: columns.waiting,
    isNumeric: true,
    hidePriority: 2,
    sortKey: ({ waiting }) => waiting,
    cell: ({ waiting }) => waiting.toLocaleString("en"),
  },
];

const getId = ({ id }: Webhook) => id;
const needsAttention = (webhook: Webhook) =>
  ["disabled", "failing"].includes(getWebhookState(webhook));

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
      getId={getId}
      needsAttention={needsAttention}
      open={open}
      openId={openId}
    />
  );
}
