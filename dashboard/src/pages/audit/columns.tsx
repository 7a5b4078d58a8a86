/** Columns of the audit log. */

import type { AuditEntry } from "@wcdn/client";
import { Badge } from "@/ui/badge";
import type { Column } from "@/ui/data-table";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { TargetName } from "./target-name";
import { words } from "./words";

const { columns } = words;

export const COLUMNS: readonly Column<AuditEntry>[] = [
  {
    id: "seq",
    header: columns.seq,
    hidePriority: 3,
    width: "76px",
    cell: ({ seq }) => <span className="text-muted-foreground">{seq.toLocaleString("en")}</span>,
  },
  {
    id: "at",
    header: columns.at,
    width: "112px",
    cell: ({ at }) => <FormattedTimestamp at={at} />,
  },
  { id: "who", header: columns.actor, width: "20%", cell: (entry) => <ActorCell entry={entry} /> },
  {
    id: "action",
    header: columns.action,
    cell: (entry) => (
      <>
        <ActionCell entry={entry} />
        {/* Replaces the target column on narrow screens. */}
        <span className="hidden text-xs text-muted-foreground @max-[480px]:block">
          <TargetName entry={entry} isShort />
        </span>
      </>
    ),
  },
  {
    id: "target",
    header: columns.target,
    width: "34%",
    hidePriority: 2,
    cell: (entry) => <TargetName entry={entry} isShort />,
  },
  {
    id: "address",
    header: columns.address,
    width: "128px",
    hidePriority: 4,
    cell: ({ address }) => (address ? <UntrustedText truncate="lines" text={address} /> : null),
  },
];

export function ActorCell({
  entry: { keyName, address, outcome, class: kind },
}: {
  entry: AuditEntry;
}) {
  if (keyName) return <UntrustedText truncate="lines" text={keyName} />;
  const isClient = kind !== "system" && (Boolean(address) || outcome === "refused");
  return (
    <span className="text-muted-foreground">{isClient ? words.unauthenticated : words.system}</span>
  );
}

export function ActionCell({ entry: { action, outcome, count } }: { entry: AuditEntry }) {
  const text = words.outcomes[outcome as keyof typeof words.outcomes] ?? outcome;
  return (
    <span className="flex flex-wrap gap-x-2">
      <span className="wrap-anywhere">{action}</span>
      {outcome !== "done" && <Badge tone="warn">{text}</Badge>}
      {count > 1 && <span className="text-muted-foreground">{words.times(count)}</span>}
    </span>
  );
}
