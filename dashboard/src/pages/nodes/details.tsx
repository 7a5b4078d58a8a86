/** Detail panel for one node: its location, health, load and actions. */

import type { Node, NodeLoad } from "@wcdn/client";
import { Server } from "lucide-react";
import { useCanCall } from "@/api/session";
import { useTrafficQuery } from "@/api/traffic";
import { isUnreachable } from "@/format/nodes";
import { byteQuantity, formatInteger, formatQuantity, rateQuantity } from "@/format/numbers";
import { formatDuration } from "@/format/times";
import { CloseButton } from "@/ui/button";
import { Chart } from "@/ui/chart";
import { CopyableCommand, CopyButton } from "@/ui/copy";
import { DescriptionList, Meter } from "@/ui/description-list";
import { Panel, PanelBody } from "@/ui/panel";
import { EmptyState } from "@/ui/state-view";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { CordonButton } from "./cordon";
import { DiskCacheCell, type NodeRow, NodeStateCell } from "./table";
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
  const canReadTraffic = useCanCall("getTraffic");
  const closeButton = <CloseButton close={close} />;
  if (!row) {
    return (
      <Panel title={words.node} aside={closeButton}>
        <EmptyState icon={Server} title={words.unknown(name)}>
          {words.unknownDetail}
        </EmptyState>
      </Panel>
    );
  }
  const { node, live, lag } = row;
  const { diskCache } = node;
  const { details: detailsText } = words;
  return (
    <Panel title={node.node} aside={closeButton}>
      <PanelBody className="grid grid-cols-[minmax(0,1fr)] gap-3">
        <DescriptionList
          items={[
            [words.state, <NodeStateCell key="state" node={node} />],
            [words.region, node.region],
            [detailsText.address, <EdgeUrl key="address" value={node.edgeUrl} />],
            [
              detailsText.confirmed,
              <FormattedTimestamp
                key="confirmed"
                relative
                at={new Date(Date.now() - node.confirmedAgoMs)}
              />,
            ],
            [words.lag, lag === undefined ? undefined : words.eventCount(lag)],
            [detailsText.session, node.hasSession ? detailsText.here : detailsText.elsewhere],
            [detailsText.strict, node.strict ? detailsText.stops : detailsText.serves],
            [words.version, node.version],
            [detailsText.uptime, live && formatDuration(live.load.uptimeS * 1_000)],
            [detailsText.connections, live && formatInteger(live.load.connections)],
            [
              words.diskCache,
              diskCache && diskCache.state !== "ready" ? (
                <span key="diskCache">
                  <DiskCacheCell disk={diskCache} /> <UntrustedText text={diskCache.error ?? ""} />
                </span>
              ) : undefined,
            ],
          ]}
        />
        {live && <LoadMeters load={live.load} diskCache={diskCache} />}
        <div className="flex flex-wrap gap-2">
          <CordonButton node={node} onRequestConfirm={cordon} />
        </div>
        <CopyableCommand>{`wcdn edges ${node.cordoned ? "uncordon" : "cordon"} ${node.node}`}</CopyableCommand>
      </PanelBody>
      {canReadTraffic && !isUnreachable(node) && <RequestsChart node={node.node} />}
    </Panel>
  );
}

/** Shows the edge's self-reported URL as copyable text, not as a link. */
function EdgeUrl({ value }: { value: string }) {
  return (
    <span className="break-all">
      {value.replace(/^https:\/\//, "")} <CopyButton text={value} />
    </span>
  );
}

const CACHES: readonly string[] = [words.cache, words.diskCache];

function LoadMeters({ load, diskCache }: { load: NodeLoad; diskCache: Node["diskCache"] }) {
  const disk = load.diskBytes - load.diskFreeBytes;
  const meters = [
    [words.cpu, load.cpu, 1_000, `${formatInteger(load.cpu / 10)} %`],
    [
      words.memory,
      load.memoryBytes,
      load.memoryLimitBytes,
      formatByteUsage(load.memoryBytes, load.memoryLimitBytes),
    ],
    [
      words.cache,
      load.cacheBytes,
      load.cacheLimitBytes,
      formatByteUsage(load.cacheBytes, load.cacheLimitBytes),
    ],
    ...(diskCache?.state === "ready" ? [diskCache] : []).map(
      ({ usedBytes, capacityBytes }) =>
        [
          words.diskCache,
          usedBytes,
          capacityBytes,
          formatByteUsage(usedBytes, capacityBytes),
        ] as const,
    ),
    [words.disk, disk, load.diskBytes, formatByteUsage(disk, load.diskBytes)],
  ] as const;
  return (
    <div className="grid gap-2">
      {meters.map(([name, value, max, text]) => (
        <div key={name} className="grid grid-cols-[1fr_auto] gap-x-2 gap-y-1 text-xs">
          <span className="text-muted-foreground">{name}</span>
          <span>{text}</span>
          {/* A full cache is normal, so it gets no warning. */}
          <Meter
            label={name}
            value={value}
            max={max}
            tone={!CACHES.includes(name) && max > 0 && value / max > 0.9 ? "warn" : "ok"}
            className="col-span-2"
          />
        </div>
      ))}
    </div>
  );
}

const formatByteUsage = (value: number, max: number) =>
  max > 0
    ? words.usage(formatQuantity(byteQuantity(value)), formatQuantity(byteQuantity(max)))
    : formatQuantity(byteQuantity(value));

function RequestsChart({ node }: { node: string }) {
  const { data } = useTrafficQuery({ node });
  if (!data || data.points.length < 2) return null;
  const times = data.points.map(({ at }) => Date.parse(at ?? ""));
  const values = data.points.map(({ figures }) => figures.requests / data.stepS);
  return (
    <div className="border-t">
      <Chart
        label={words.requests}
        times={times}
        series={[{ name: words.requests, values }]}
        format={rateQuantity}
        height={120}
      />
    </div>
  );
}
