/** Columns of the audit log. */

import type { AuditEntry } from "@wcdn/client";
import { Badge } from "@/ui/badge";
import type { Column } from "@/ui/data-table";
import { Time } from "@/ui/figure";
import { UntrustedText } from "@/ui/untrusted-text";
import { TargetName } from "./target-name";
import { words } from "./words";

const { columns } = words;

export const COLUMNS: readonly Column<AuditEntry>[] = [
  {
    id: "seq",
    head: columns.seq,
    rank: 3,
    width: "76px",
    cell: ({ seq }) => <span className="text-muted-foreground">{seq.toLocaleString("en")}</span>,
  },
  { id: "at", head: columns.at, width: "112px", cell: ({ at }) => <Time at={at} /> },
  { id: "who", head: columns.who, width: "20%", cell: (entry) => <Actor of={entry} /> },
  {
    id: "action",
    head: columns.action,
    cell: (entry) => (
      <>
        <Action of={entry} />
        {/* Replaces the target column on narrow screens. */}
        <span className="hidden text-xs text-muted-foreground @max-[480px]:block">
          <TargetName of={entry} isShort />
        </span>
      </>
    ),
  },
  {
    id: "target",
    head: columns.target,
    width: "34%",
    rank: 2,
    cell: (entry) => <TargetName of={entry} isShort />,
  },
  {
    id: "address",
    head: columns.address,
    width: "128px",
    rank: 4,
    cell: ({ address }) => (address ? <UntrustedText fit="lines" of={address} /> : null),
  },
];

export function Actor({ of: { keyName, address, outcome, class: kind } }: { of: AuditEntry }) {
  if (keyName) return <UntrustedText fit="lines" of={keyName} />;
  const isClient = kind !== "system" && (Boolean(address) || outcome === "refused");
  return (
    <span className="text-muted-foreground">
      {isClient ? words.unauthenticated : words.program}
    </span>
  );
}

export function Action({ of: { action, outcome, count } }: { of: AuditEntry }) {
  const told = words.outcomes[outcome as keyof typeof words.outcomes] ?? outcome;
  return (
    <span className="flex flex-wrap gap-x-2">
      <span className="wrap-anywhere">{action}</span>
      {outcome !== "done" && <Badge tone="warn">{told}</Badge>}
      {count > 1 && <span className="text-muted-foreground">{words.times(count)}</span>}
    </span>
  );
}
