/** A webhook's delivery history, with the result of each delivery. */

import type { Delivery } from "@wcdn/client";
import { Send } from "lucide-react";
import { useState } from "react";
import { useApiList } from "@/api/calls";
import { type Column, DataTable } from "@/ui/data-table";
import { Time } from "@/ui/figure";
import { Panel, PanelFoot } from "@/ui/panel";
import { SegmentedControl } from "@/ui/segments";
import { EmptyState, StateView } from "@/ui/state-view";
import { UntrustedText } from "@/ui/untrusted-text";
import { ProgressBadge } from "./badges";
import { DeliveryDialog } from "./delivery";
import { words } from "./words";

const { deliveries } = words;
const { columns } = deliveries;

type Progress = Exclude<keyof typeof deliveries.of, "all">;

const COLUMNS: readonly Column<Delivery>[] = [
  {
    id: "event",
    head: columns.event,
    cell: ({ event }) => <UntrustedText fit="lines" of={event} />,
  },
  { id: "state", head: columns.state, cell: ({ state }) => <ProgressBadge of={state} /> },
  {
    id: "status",
    head: columns.status,
    isFigure: true,
    rank: 2,
    cell: ({ status }) =>
      status ?? <span className="text-muted-foreground">{deliveries.noAnswer}</span>,
  },
  { id: "tries", head: columns.tries, isFigure: true, rank: 3, cell: ({ tries }) => tries },
  {
    id: "tried",
    head: columns.tried,
    cell: ({ triedAt, createdAt }) => <Time at={triedAt ?? createdAt} />,
  },
];

const idOf = ({ id }: Delivery) => id;

interface Props {
  webhook: string;
  openId: string | undefined;
  open: (id: string | undefined) => void;
}

export function Deliveries({ webhook, openId, open }: Props) {
  const [shown, setShown] = useState<Progress | "all">("all");
  const progress = shown === "all" ? {} : { progress: shown };
  const list = useApiList("listDeliveries", { id: webhook, ...progress }, { every: 10 });
  const opened = list.items?.find(({ id }) => id === openId);
  return (
    <Panel
      title={deliveries.title}
      aside={
        <SegmentedControl
          label={deliveries.progress}
          value={shown}
          change={setShown}
          of={Object.entries(deliveries.of) as [Progress | "all", string][]}
        />
      }
    >
      <StateView
        query={{ ...list, data: list.items }}
        what={deliveries.theDeliveries}
        empty={(items) =>
          items.length === 0 && (
            <EmptyState icon={Send} title={shown === "all" ? deliveries.none : deliveries.noneSuch}>
              {shown === "all" && deliveries.noneDetail}
            </EmptyState>
          )
        }
      >
        {(items) => (
          <DataTable
            label={deliveries.title}
            items={items}
            columns={COLUMNS}
            idOf={idOf}
            open={({ id }) => open(id)}
            openId={openId}
            more={list}
          />
        )}
      </StateView>
      <PanelFoot>{deliveries.kept}</PanelFoot>
      {opened && <DeliveryDialog of={opened} close={() => open(undefined)} />}
    </Panel>
  );
}
