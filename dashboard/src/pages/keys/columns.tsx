/** Columns of the table of keys. */

import type { Key } from "@wcdn/client";
import { Badge, Tag } from "@/ui/badge";
import type { Column } from "@/ui/data-table";
import { Time } from "@/ui/figure";
import { UntrustedText } from "@/ui/untrusted-text";
import { minimalScopes } from "./scopes";
import { expiresSoon, isRevokedOrExpired, isRotationOverdue } from "./status";
import { words } from "./words";

const { columns } = words;
const time = (at: string | null | undefined, without: number) => (at ? Date.parse(at) : without);

export const columnsFor = (own: string | undefined): readonly Column<Key>[] => [
  {
    id: "name",
    head: columns.name,
    sort: ({ name }) => name,
    width: "26%",
    cell: (key) => (
      <>
        <span className="flex flex-wrap items-center gap-x-2">
          <UntrustedText
            fit="lines"
            of={key.name}
            className={isRevokedOrExpired(key) ? "text-muted-foreground" : "font-medium"}
          />
          {key.id === own && <Tag>{words.own}</Tag>}
        </span>
        {isRotationOverdue(key) && (
          // Replaces the rotation column on narrow screens.
          <small className="hidden text-xs text-warn @max-[860px]:block">
            {columns.rotate} <Time at={key.rotateAt} ago />
          </small>
        )}
      </>
    ),
  },
  { id: "may", head: columns.may, rank: 3, cell: ({ scopes }) => <ScopeSummary of={scopes} /> },
  {
    id: "used",
    head: columns.used,
    sort: ({ usedAt }) => -time(usedAt, 0),
    cell: ({ usedAt }) => (usedAt ? <Time at={usedAt} ago /> : <Muted>{words.unused}</Muted>),
  },
  {
    id: "rotate",
    head: columns.rotate,
    rank: 4,
    sort: ({ rotateAt }) => time(rotateAt, Number.MAX_SAFE_INTEGER),
    cell: (key) => <Due at={key.rotateAt} isUrgent={isRotationOverdue(key)} />,
  },
  {
    id: "ends",
    head: columns.ends,
    rank: 2,
    sort: ({ expiresAt }) => time(expiresAt, Number.MAX_SAFE_INTEGER),
    cell: (key) => {
      if (key.revokedAt) return <Muted>{words.wasRevoked}</Muted>;
      if (isRevokedOrExpired(key)) return <Muted>{words.hasExpired}</Muted>;
      return <Due at={key.expiresAt} isUrgent={expiresSoon(key)} />;
    },
  },
];

const SCOPES_SHOWN = 2;

function ScopeSummary({ of }: { of: readonly string[] }) {
  if (of.includes("*")) return words.form.everything;
  const scopes = minimalScopes(of);
  const hidden = scopes.length - SCOPES_SHOWN;
  return (
    <span title={scopes.join("\n")}>
      <span className="font-mono text-xs">{scopes.slice(0, SCOPES_SHOWN).join(", ")}</span>
      {hidden > 0 && <Muted> {words.more(hidden)}</Muted>}
    </span>
  );
}

function Due({ at, isUrgent }: { at: string | null | undefined; isUrgent: boolean }) {
  if (!at) return <Muted>{words.never}</Muted>;
  if (!isUrgent) return <Time at={at} ago />;
  return (
    <Badge tone="warn">
      <Time at={at} ago />
    </Badge>
  );
}

function Muted({ children }: { children: React.ReactNode }) {
  return <span className="text-muted-foreground">{children}</span>;
}
