/** Table of origins: status and reason, 24 hours of probes, score, traffic share and latency. */

import { Link } from "@tanstack/react-router";
import type { OriginHealth } from "@wcdn/client";
import { useMemo } from "react";
import { micros, percent } from "@/format/numbers";
import { formatRelative } from "@/format/times";
import { Badge, type Tone } from "@/ui/badge";
import { type Column, DataTable } from "@/ui/data-table";
import { Value } from "@/ui/figure";
import { UntrustedText } from "@/ui/untrusted-text";
import { EjectOrRestoreButton } from "./eject";
import { isUnavailable } from "./status";
import { ProbeStrip } from "./strip";
import { words } from "./words";

interface Props {
  items: readonly OriginHealth[];
  openId: string | undefined;
  open: (origin: OriginHealth) => void;
  eject: (origin: OriginHealth) => void;
}

const TONES: Record<string, Tone> = { degraded: "warn", unhealthy: "bad", ejected: "bad" };

export function OriginsTable({ items, openId, open, eject }: Props) {
  const columns = useMemo((): Column<OriginHealth>[] => {
    const all = items.reduce((sum, it) => sum + fetchCount(it), 0);
    return [
      {
        id: "name",
        head: words.origin,
        width: "28%",
        sort: ({ name }) => name,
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
        head: words.state,
        width: "24%",
        sort: ({ state }) => state,
        cell: (origin) => <OriginState of={origin} />,
      },
      {
        id: "day",
        head: words.day,
        width: "20%",
        cell: ({ strip }) => <ProbeStrip of={strip} />,
      },
      {
        id: "score",
        head: words.score,
        isFigure: true,
        rank: 2,
        sort: ({ score }) => score,
        cell: ({ score }) => score,
      },
      ...(all > 0
        ? [
            {
              id: "share",
              head: words.share,
              isFigure: true,
              rank: 3 as const,
              sort: fetchCount,
              cell: (it: OriginHealth) => <Value of={percent(fetchCount(it) / all)} />,
            },
          ]
        : []),
      {
        id: "p50",
        head: words.p50,
        isFigure: true,
        rank: 3,
        sort: ({ p50Us }) => p50Us ?? Number.MAX_SAFE_INTEGER,
        cell: ({ p50Us }) => (p50Us == null ? "–" : <Value of={micros(p50Us)} />),
      },
      {
        id: "action",
        head: "",
        isFigure: true,
        rank: 2,
        cell: (origin) => (
          <EjectOrRestoreButton
            origin={origin}
            ask={eject}
            isOnly={items.length === 1}
            kind="bare"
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
      idOf={idOf}
      isUrgent={isUnavailable}
      sortedBy={{ id: "name" }}
      open={open}
      openId={openId}
    />
  );
}

/** Returns a row ID. It includes the kind, because an aggregator and a publisher may share a name. */
export const idOf = ({ kind, name }: { kind: string; name: string }) => `${kind} ${name}`;

/** Returns the number of recent edge requests to an origin. */
export const fetchCount = ({ regions }: OriginHealth) =>
  regions.reduce((sum, { requests }) => sum + requests, 0);

export function OriginState({ of: { state, reason, liedAt } }: { of: OriginHealth }) {
  const why = reason || (liedAt && words.lied(formatRelative(new Date(liedAt))));
  return (
    <>
      <Badge tone={TONES[state] ?? "ok"}>{words.states[state] ?? state}</Badge>
      {why && (
        <small className="line-clamp-2 text-xs break-words text-muted-foreground">
          <UntrustedText of={why} />
        </small>
      )}
    </>
  );
}
