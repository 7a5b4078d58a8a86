/** Receipt table: when each node applied the change, and the result on that node. */

import { Link } from "@tanstack/react-router";
import type { NodeReceipt, Receipt } from "@wcdn/client";
import { CircleDashed } from "lucide-react";
import { useMemo } from "react";
import { useCanCall } from "@/api/session";
import { formatInteger, formatQuantity, microsQuantity } from "@/format/numbers";
import { Badge } from "@/ui/badge";
import { type Column, DataTable } from "@/ui/data-table";
import { PanelFoot } from "@/ui/panel";
import { QuantityValue } from "@/ui/value";
import { hasNodeAppliedChange, slowestApplyTimeUs } from "./receipt";
import { words } from "./words";

export function ReceiptTable({ receipt }: { receipt: Receipt }) {
  const axisMax = axisMaximum(slowestApplyTimeUs(receipt) ?? 0);
  const hasOutcome = receipt.nodes.some(({ outcome }) => outcome);
  const columns = useMemo(() => receiptColumns(axisMax, hasOutcome), [axisMax, hasOutcome]);
  return (
    <>
      <DataTable
        label={words.receipt}
        items={receipt.nodes}
        columns={columns}
        getId={({ node }) => node}
        needsAttention={isUnresponsive}
      />
      {hasOutcome && <PanelFoot>{words.receiptFooter}</PanelFoot>}
    </>
  );
}

/** Rounds microseconds up to an axis maximum. For example, 203 ms is shown on a 250 ms axis. */
export function axisMaximum(us: number): number {
  const power = 10 ** Math.floor(Math.log10(Math.max(1, us)));
  const step = [1, 1.5, 2, 2.5, 3, 4, 5, 6, 8, 10].find((item) => item * power >= us) ?? 10;
  return step * power;
}

function isUnresponsive(node: NodeReceipt): boolean {
  return !hasNodeAppliedChange(node) && node.state !== "pending";
}

function receiptColumns(axisMax: number, hasOutcome: boolean): readonly Column<NodeReceipt>[] {
  const columns: Column<NodeReceipt>[] = [
    {
      id: "node",
      header: words.node,
      sortKey: ({ node }) => node,
      cell: ({ node }) => <EdgeName node={node} />,
    },
    {
      id: "track",
      header: words.axisRange(formatQuantity(microsQuantity(axisMax))),
      hidePriority: 2,
      width: "32%",
      cell: (node) => <NodeLatencyPlot node={node} axisMax={axisMax} />,
    },
    {
      id: "after",
      header: words.appliedAfter,
      isNumeric: true,
      sortKey: ({ appliedAfterUs }) => appliedAfterUs ?? Number.MAX_SAFE_INTEGER,
      cell: (node) => <ApplyLatencyCell node={node} />,
    },
  ];
  if (!hasOutcome) return columns;
  return [
    ...columns,
    {
      id: "memory",
      header: words.memory,
      isNumeric: true,
      hidePriority: 3,
      cell: ({ outcome }) => (outcome ? formatInteger(outcome.memoryRemoved) : "–"),
    },
    {
      id: "redis",
      header: words.redis,
      isNumeric: true,
      hidePriority: 3,
      cell: ({ outcome }) => {
        if (outcome?.redis === "unreachable") return <Badge tone="warn">{words.unreachable}</Badge>;
        return outcome ? formatInteger(outcome.redisRemoved) : "–";
      },
    },
    { id: "again", header: words.recheck, cell: ReadBackResultBadge },
  ];
}

/** Plots a node's response time on an axis that all nodes share. */
function NodeLatencyPlot({ node, axisMax }: { node: NodeReceipt; axisMax: number }) {
  if (isUnresponsive(node)) {
    return (
      <span className="hatched flex h-5 items-center overflow-hidden border-l-2 border-warn-line pl-2 text-xs whitespace-nowrap text-warn">
        {words.stateNotes[node.state]}
      </span>
    );
  }
  const { appliedAfterUs } = node;
  return (
    <span aria-hidden className="relative block h-5 border-x border-chart-grid">
      <span className="absolute inset-y-0 left-1/2 border-l border-chart-grid" />
      {typeof appliedAfterUs === "number" && (
        <span
          className="absolute top-1.5 size-2 -translate-x-1/2 rounded-[50%] bg-chart-1"
          style={{ left: `${(appliedAfterUs / axisMax) * 100}%` }}
        />
      )}
    </span>
  );
}

function ApplyLatencyCell({ node }: { node: NodeReceipt }) {
  const name = words.states[node.state] ?? node.state;
  if (isUnresponsive(node)) return <Badge tone="warn">{name}</Badge>;
  if (!hasNodeAppliedChange(node)) return <Badge icon={CircleDashed}>{name}</Badge>;
  if (typeof node.appliedAfterUs !== "number") return name;
  return <QuantityValue value={microsQuantity(node.appliedAfterUs)} />;
}

function ReadBackResultBadge({ outcome }: NodeReceipt) {
  if (!outcome) return <span className="text-muted-foreground">–</span>;
  const name = words.readBack[outcome.readBack] ?? outcome.readBack;
  return <Badge tone={outcome.readBack === "clean" ? "ok" : "warn"}>{name}</Badge>;
}

function EdgeName({ node }: { node: string }) {
  if (!useCanCall("listNodes")) return <span className="whitespace-nowrap">{node}</span>;
  return (
    <Link to="/nodes" search={{ node }} className="link font-medium whitespace-nowrap">
      {node}
    </Link>
  );
}
