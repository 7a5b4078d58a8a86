/** Detail panel for one node: its location, health, load and actions. */

import type { Node, NodeLoad } from "@wcdn/client";
import { Server } from "lucide-react";
import { useCanCall } from "@/api/session";
import { useTraffic } from "@/api/traffic";
import { isUnreachable } from "@/format/nodes";
import { bytes, formatInteger, formatQuantity, rate } from "@/format/numbers";
import { formatDuration } from "@/format/times";
import { CloseButton } from "@/ui/button";
import { Chart } from "@/ui/chart";
import { CopyButton, CopyLine } from "@/ui/copy";
import { DescriptionList, Meter } from "@/ui/description-list";
import { Time } from "@/ui/figure";
import { Panel, PanelBody } from "@/ui/panel";
import { EmptyState } from "@/ui/state-view";
import { CordonButton } from "./cordon";
import { type NodeRow, NodeState } from "./table";
import { words } from "./words";

interface Props {
  name: string;
  /** Undefined if no node has this name. */
  row: NodeRow | undefined;
  head: string | null | undefined;
  close: () => void;
  cordon: (node: Node) => void;
}

export function NodeDetails({ name, row, close, cordon }: Props) {
  const seesTraffic = useCanCall("getTraffic");
  const closing = <CloseButton close={close} />;
  if (!row) {
    return (
      <Panel title={words.node} aside={closing}>
        <EmptyState icon={Server} title={words.unknown(name)}>
          {words.unknownDetail}
        </EmptyState>
      </Panel>
    );
  }
  const { node, live, behind } = row;
  const { facts } = words;
  return (
    <Panel title={node.node} aside={closing}>
      <PanelBody className="grid grid-cols-[minmax(0,1fr)] gap-3">
        <DescriptionList
          of={[
            [words.state, <NodeState key="state" node={node} />],
            [words.region, node.region],
            [facts.address, <Address key="address" of={node.edgeUrl} />],
            [
              facts.confirmed,
              <Time key="confirmed" ago at={new Date(Date.now() - node.confirmedAgoMs)} />,
            ],
            [words.behind, behind === undefined ? undefined : words.changes(behind)],
            [facts.session, node.hasSession ? facts.here : facts.elsewhere],
            [facts.strict, node.strict ? facts.stops : facts.serves],
            [words.version, node.version],
            [facts.uptime, live && formatDuration(live.load.uptimeS * 1_000)],
            [facts.connections, live && formatInteger(live.load.connections)],
          ]}
        />
        {live && <LoadMeters of={live.load} />}
        <div className="flex flex-wrap gap-2">
          <CordonButton node={node} ask={cordon} />
        </div>
        <CopyLine>{`wcdn nodes ${node.cordoned ? "uncordon" : "cordon"} ${node.node}`}</CopyLine>
      </PanelBody>
      {seesTraffic && !isUnreachable(node) && <RequestsChart node={node.node} />}
    </Panel>
  );
}

/** Shows the edge's self-reported URL as copyable text, not as a link. */
function Address({ of }: { of: string }) {
  return (
    <span className="break-all">
      {of.replace(/^https:\/\//, "")} <CopyButton text={of} />
    </span>
  );
}

function LoadMeters({ of }: { of: NodeLoad }) {
  const disk = of.diskBytes - of.diskFreeBytes;
  const meters = [
    [words.cpu, of.cpu, 1_000, `${formatInteger(of.cpu / 10)} %`],
    [
      words.memory,
      of.memoryBytes,
      of.memoryLimitBytes,
      formatUsage(of.memoryBytes, of.memoryLimitBytes),
    ],
    [
      words.cache,
      of.cacheBytes,
      of.cacheLimitBytes,
      formatUsage(of.cacheBytes, of.cacheLimitBytes),
    ],
    [words.disk, disk, of.diskBytes, formatUsage(disk, of.diskBytes)],
  ] as const;
  return (
    <div className="grid gap-2">
      {meters.map(([name, value, most, told]) => (
        <div key={name} className="grid grid-cols-[1fr_auto] gap-x-2 gap-y-1 text-xs">
          <span className="text-muted-foreground">{name}</span>
          <span>{told}</span>
          {/* A cache is full as a rule: that is no trouble. */}
          <Meter
            label={name}
            value={value}
            most={most}
            tone={name !== words.cache && most > 0 && value / most > 0.9 ? "warn" : "ok"}
            className="col-span-2"
          />
        </div>
      ))}
    </div>
  );
}

const formatUsage = (value: number, most: number) =>
  most > 0
    ? words.filled(formatQuantity(bytes(value)), formatQuantity(bytes(most)))
    : formatQuantity(bytes(value));

function RequestsChart({ node }: { node: string }) {
  const { data } = useTraffic({ node });
  if (!data || data.points.length < 2) return null;
  const times = data.points.map(({ at }) => Date.parse(at ?? ""));
  const values = data.points.map(({ figures }) => figures.requests / data.stepS);
  return (
    <div className="border-t">
      <Chart
        label={words.requests}
        times={times}
        series={[{ name: words.requests, values }]}
        format={rate}
        height={120}
      />
    </div>
  );
}
