/** Table of resolved alerts, newest first. */

import { Link } from "@tanstack/react-router";
import type { Alert } from "@wcdn/client";
import { formatDuration } from "@/format/times";
import { type Column, DataTable } from "@/ui/data-table";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { ruleLabel } from "./labels";
import { severityName } from "./severity";
import { words } from "./words";

interface Props {
  items: readonly Alert[];
  pagination: Parameters<typeof DataTable<Alert>>[0]["pagination"];
  openId: string | undefined;
  open: (id: string) => void;
}

export function AlertHistoryTable({ items, pagination, openId, open }: Props) {
  return (
    <DataTable
      label={words.resolvedTitle}
      items={items}
      columns={COLUMNS}
      getId={({ id }) => id}
      open={({ id }) => open(id)}
      openId={openId}
      {...(pagination && { pagination })}
    />
  );
}

const durationMs = ({ beganAt, endedAt }: Alert) =>
  beganAt && endedAt ? Date.parse(endedAt) - Date.parse(beganAt) : 0;

const COLUMNS: readonly Column<Alert>[] = [
  {
    id: "began",
    header: words.started,
    cell: ({ beganAt }) => <FormattedTimestamp at={beganAt} />,
  },
  {
    id: "alert",
    header: words.alert,
    width: "60%",
    cell: ({ id, rule, summary }) => (
      <Link to="/alerts" search={{ id }} resetScroll={false} className="link break-words">
        {ruleLabel(rule)}
        <UntrustedText truncate="lines" text={summary} className="text-xs text-muted-foreground" />
      </Link>
    ),
  },
  {
    id: "severity",
    header: words.severity,
    hidePriority: 3,
    cell: ({ severity }) => severityName(severity),
  },
  {
    id: "lasted",
    header: words.duration,
    isNumeric: true,
    hidePriority: 2,
    sortKey: durationMs,
    cell: (alert) => formatDuration(durationMs(alert)),
  },
];
