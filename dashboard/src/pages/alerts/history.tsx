/** Table of resolved alerts, newest first. */

import { Link } from "@tanstack/react-router";
import type { Alert } from "@wcdn/client";
import { formatDuration } from "@/format/times";
import { type Column, DataTable } from "@/ui/data-table";
import { Time } from "@/ui/figure";
import { UntrustedText } from "@/ui/untrusted-text";
import { severityName } from "./severity";
import { words } from "./words";

interface Props {
  items: readonly Alert[];
  more: Parameters<typeof DataTable<Alert>>[0]["more"];
  openId: string | undefined;
  open: (id: string) => void;
}

export function History({ items, more, openId, open }: Props) {
  return (
    <DataTable
      label={words.was}
      items={items}
      columns={COLUMNS}
      idOf={({ id }) => id}
      open={({ id }) => open(id)}
      openId={openId}
      {...(more && { more })}
    />
  );
}

const durationMs = ({ beganAt, endedAt }: Alert) =>
  beganAt && endedAt ? Date.parse(endedAt) - Date.parse(beganAt) : 0;

const COLUMNS: readonly Column<Alert>[] = [
  { id: "began", head: words.began, cell: ({ beganAt }) => <Time at={beganAt} /> },
  {
    id: "alert",
    head: words.alert,
    width: "60%",
    cell: ({ id, summary }) => (
      <Link to="/alerts" search={{ id }} resetScroll={false} className="link break-words">
        <UntrustedText fit="lines" of={summary} />
      </Link>
    ),
  },
  {
    id: "severity",
    head: words.severity,
    rank: 3,
    cell: ({ severity }) => severityName(severity),
  },
  {
    id: "lasted",
    head: words.lasted,
    isFigure: true,
    rank: 2,
    sort: durationMs,
    cell: (alert) => formatDuration(durationMs(alert)),
  },
];
