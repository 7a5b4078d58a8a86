/** Table of origins: status and reason, 24 hours of probes, score, traffic share and latency. */

import { Link } from "@tanstack/react-router";
import type { OriginHealth } from "@wcdn/client";
import { useMemo } from "react";
import { microsQuantity, percentQuantity } from "@/format/numbers";
import { formatRelative } from "@/format/times";
import { Badge, type Tone } from "@/ui/badge";
import { type Column, DataTable } from "@/ui/data-table";
import { UntrustedText } from "@/ui/untrusted-text";
import { QuantityValue } from "@/ui/value";
import { EjectOrRestoreButton } from "./eject";
import { isUnavailable } from "./status";
import { ProbeHistoryStrip } from "./strip";
import { words } from "./words";

interface Props {
  items: readonly OriginHealth[];
  openId: string | undefined;
  open: (origin: OriginHealth) => void;
  eject: (origin: OriginHealth) => void;
}

const TONE_BY_STATE: Record<string, Tone> = { degraded: "warn", unhealthy: "bad", ejected: "bad" };

export function OriginsTable({ items, openId, open, eject }: Props) {
  const columns = useMemo((): Column<OriginHealth>[] => {
    const all = items.reduce((sum, origin) => sum + countRecentFetches(origin), 0);
    return [
      {
        id: "name",
        header: words.origin,
        width: "28%",
        sortKey: ({ name }) => name,
        cell: ({ name, kind, url }) => (
          <>
            <Link
              to="/origins"
              search={{ name, kind }}
              resetScroll={false}
              className="link font-medium break-all"
            >
              {name}
            </Link>
            <small className="line-clamp-2 text-xs break-all text-muted-foreground">
              {url.replace(/^https?:\/\//, "")}
            </small>
          </>
        ),
      },
      {
        id: "state",
        header: words.state,
        width: "24%",
        sortKey: ({ state }) => state,
        cell: (origin) => <OriginStateCell origin={origin} />,
      },
      {
        id: "day",
        header: words.probeHistory,
        width: "20%",
        cell: ({ strip }) => <ProbeHistoryStrip cells={strip} />,
      },
      {
        id: "score",
        header: words.score,
        isNumeric: true,
        hidePriority: 2,
        sortKey: ({ score }) => score,
        cell: ({ score }) => score,
      },
      ...(all > 0
        ? [
            {
              id: "share",
              header: words.share,
              isNumeric: true,
              hidePriority: 3 as const,
              sortKey: countRecentFetches,
              cell: (origin: OriginHealth) => (
                <QuantityValue value={percentQuantity(countRecentFetches(origin) / all)} />
              ),
            },
          ]
        : []),
      {
        id: "p50",
        header: words.p50,
        isNumeric: true,
        hidePriority: 3,
        sortKey: ({ p50Us }) => p50Us ?? Number.MAX_SAFE_INTEGER,
        cell: ({ p50Us }) =>
          p50Us == null ? "–" : <QuantityValue value={microsQuantity(p50Us)} />,
      },
      {
        id: "action",
        header: "",
        isNumeric: true,
        hidePriority: 2,
        cell: (origin) => (
          <EjectOrRestoreButton
            origin={origin}
            onRequestConfirm={eject}
            isOnly={items.length === 1}
          />
        ),
      },
    ];
  }, [items, eject]);
  return (
    <DataTable
      label={words.origin}
      items={items}
      columns={columns}
      getId={getId}
      needsAttention={isUnavailable}
      sortedBy={{ id: "name" }}
      open={open}
      openId={openId}
    />
  );
}

/** Returns a row ID. It includes the kind, because an aggregator and a publisher may share a name. */
export const getId = ({ kind, name }: { kind: string; name: string }) => `${kind} ${name}`;

/** Returns the number of recent edge requests to an origin. */
export const countRecentFetches = ({ regions }: OriginHealth) =>
  regions.reduce((sum, { requests }) => sum + requests, 0);

export function OriginStateCell({ origin: { state, reason, liedAt } }: { origin: OriginHealth }) {
  const cause = reason || (liedAt && words.corruptData(formatRelative(new Date(liedAt))));
  return (
    <>
      <Badge tone={TONE_BY_STATE[state] ?? "ok"}>{words.states[state] ?? state}</Badge>
      {cause && (
        <small className="line-clamp-2 text-xs break-words text-muted-foreground">
          <UntrustedText text={cause} />
        </small>
      )}
    </>
  );
}
