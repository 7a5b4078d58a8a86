/** A webhook's delivery history, with the result of each delivery. */

import type { Delivery } from "@wcdn/client";
import { Send } from "lucide-react";
import { useState } from "react";
import { useApiList } from "@/api/calls";
import { type Column, DataTable } from "@/ui/data-table";
import { Panel, PanelFoot } from "@/ui/panel";
import { SegmentedControl } from "@/ui/segments";
import { EmptyState, QueryStateView } from "@/ui/state-view";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { DeliveryStateBadge } from "./badges";
import { DeliveryDialog } from "./delivery";
import { words } from "./words";

const { deliveries } = words;
const { columns } = deliveries;

type DeliveryState = Exclude<keyof typeof deliveries.filters, "all">;

const COLUMNS: readonly Column<Delivery>[] = [
  {
    id: "event",
    header: columns.event,
    cell: ({ event }) => <UntrustedText truncate="lines" text={event} />,
  },
  { id: "state", header: columns.state, cell: ({ state }) => <DeliveryStateBadge value={state} /> },
  {
    id: "status",
    header: columns.status,
    isNumeric: true,
    hidePriority: 2,
    cell: ({ status }) =>
      status ?? <span className="text-muted-foreground">{deliveries.noResponse}</span>,
  },
  {
    id: "tries",
    header: columns.attempts,
    isNumeric: true,
    hidePriority: 3,
    cell: ({ tries: attempts }) => attempts,
  },
  {
    id: "tried",
    header: columns.lastAttempt,
    cell: ({ triedAt, createdAt }) => <FormattedTimestamp at={triedAt ?? createdAt} />,
  },
];

const getId = ({ id }: Delivery) => id;

interface Props {
  webhook: string;
  openId: string | undefined;
  open: (id: string | undefined) => void;
}

export function DeliveriesPanel({ webhook, openId, open }: Props) {
  const [stateFilter, setStateFilter] = useState<DeliveryState | "all">("all");
  const progress = stateFilter === "all" ? {} : { progress: stateFilter };
  const list = useApiList("listDeliveries", { id: webhook, ...progress }, { pollSeconds: 10 });
  const selected = list.items?.find(({ id }) => id === openId);
  return (
    <Panel
      title={deliveries.title}
      aside={
        <SegmentedControl
          label={deliveries.progress}
          value={stateFilter}
          onChange={setStateFilter}
          options={Object.entries(deliveries.filters) as [DeliveryState | "all", string][]}
        />
      }
    >
      <QueryStateView
        query={{ ...list, data: list.items }}
        resourceName={deliveries.deliveriesNoun}
        empty={(items) =>
          items.length === 0 && (
            <EmptyState
              icon={Send}
              title={stateFilter === "all" ? deliveries.none : deliveries.noMatches}
            >
              {stateFilter === "all" && deliveries.noneDetail}
            </EmptyState>
          )
        }
      >
        {(items) => (
          <DataTable
            label={deliveries.title}
            items={items}
            columns={COLUMNS}
            getId={getId}
            open={({ id }) => open(id)}
            openId={openId}
            pagination={list}
          />
        )}
      </QueryStateView>
      <PanelFoot>{deliveries.retentionNote}</PanelFoot>
      {selected && <DeliveryDialog delivery={selected} close={() => open(undefined)} />}
    </Panel>
  );
}
