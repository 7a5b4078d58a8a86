/** Columns of the table of keys. */

import type { Key } from "@wcdn/client";
import { minimalScopes } from "@/api/scopes";
import { Badge, Tag } from "@/ui/badge";
import type { Column } from "@/ui/data-table";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { vaultRestrictions } from "./properties";
import { expiresSoon, isRevokedOrExpired, isRotationOverdue } from "./status";
import { words } from "./words";

const { columns } = words;
const parseTimestampOrDefault = (at: string | null | undefined, fallback: number) =>
  at ? Date.parse(at) : fallback;

export const keyColumns = (ownKeyId: string | undefined): readonly Column<Key>[] => [
  {
    id: "name",
    header: columns.name,
    sortKey: ({ name }) => name,
    width: "26%",
    cell: (key) => (
      <>
        <span className="flex flex-wrap items-center gap-x-2">
          <UntrustedText
            truncate="lines"
            text={key.name}
            className={isRevokedOrExpired(key) ? "text-muted-foreground" : "font-medium"}
          />
          {key.id === ownKeyId && <Tag>{words.currentSession}</Tag>}
        </span>
        {(key.memberOnly || key.vaults.length + key.owners.length > 0) && (
          <UntrustedText
            truncate="lines"
            text={vaultRestrictions(key).join(", ")}
            className="line-clamp-1 text-xs text-muted-foreground"
          />
        )}
        {isRotationOverdue(key) && (
          // Replaces the rotation column on narrow screens.
          <small className="hidden text-xs text-warn @max-[860px]:block">
            {columns.rotate} <FormattedTimestamp at={key.rotateAt} relative />
          </small>
        )}
      </>
    ),
  },
  {
    id: "may",
    header: columns.scopes,
    hidePriority: 3,
    cell: ({ scopes }) => <ScopeSummary values={scopes} />,
  },
  {
    id: "used",
    header: columns.used,
    sortKey: ({ usedAt }) => -parseTimestampOrDefault(usedAt, 0),
    cell: ({ usedAt }) =>
      usedAt ? <FormattedTimestamp at={usedAt} relative /> : <MutedText>{words.unused}</MutedText>,
  },
  {
    id: "rotate",
    header: columns.rotate,
    hidePriority: 4,
    sortKey: ({ rotateAt }) => parseTimestampOrDefault(rotateAt, Number.MAX_SAFE_INTEGER),
    cell: (key) => <DueDate at={key.rotateAt} needsAttention={isRotationOverdue(key)} />,
  },
  {
    id: "ends",
    header: columns.expires,
    hidePriority: 2,
    sortKey: ({ expiresAt }) => parseTimestampOrDefault(expiresAt, Number.MAX_SAFE_INTEGER),
    cell: (key) => {
      if (key.revokedAt) return <MutedText>{words.wasRevoked}</MutedText>;
      if (isRevokedOrExpired(key)) return <MutedText>{words.hasExpired}</MutedText>;
      return <DueDate at={key.expiresAt} needsAttention={expiresSoon(key)} />;
    },
  },
];

const SCOPES_SHOWN = 2;

function ScopeSummary({ values }: { values: readonly string[] }) {
  if (values.includes("*")) return words.form.everything;
  const scopes = minimalScopes(values);
  const hidden = scopes.length - SCOPES_SHOWN;
  return (
    <span title={scopes.join("\n")}>
      <span className="font-mono text-xs">{scopes.slice(0, SCOPES_SHOWN).join(", ")}</span>
      {hidden > 0 && <MutedText> {words.more(hidden)}</MutedText>}
    </span>
  );
}

function DueDate({
  at,
  needsAttention,
}: {
  at: string | null | undefined;
  needsAttention: boolean;
}) {
  if (!at) return <MutedText>{words.never}</MutedText>;
  if (!needsAttention) return <FormattedTimestamp at={at} relative />;
  return (
    <Badge tone="warn">
      <FormattedTimestamp at={at} relative />
    </Badge>
  );
}

function MutedText({ children }: { children: React.ReactNode }) {
  return <span className="text-muted-foreground">{children}</span>;
}
