/** Columns of the table of keys. */

import type { Key } from "@wcdn/client";
import { Badge, Tag } from "@/ui/badge";
import type { Column } from "@/ui/data-table";
import { Time } from "@/ui/figure";
import { Foreign } from "@/ui/foreign";
import { rights } from "./scopes";
import { endsSoon, isOver, isOverdue } from "./sentence";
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
          <Foreign
            fit="lines"
            of={key.name}
            className={isOver(key) ? "text-muted-foreground" : "font-medium"}
          />
          {key.id === own && <Tag>{words.own}</Tag>}
        </span>
        {isOverdue(key) && (
          // Where there is no room for the column that says so.
          <small className="hidden text-xs text-warn @max-[860px]:block">
            {columns.rotate} <Time at={key.rotateAt} ago />
          </small>
        )}
      </>
    ),
  },
  { id: "may", head: columns.may, rank: 3, cell: ({ scopes }) => <Rights of={scopes} /> },
  {
    id: "used",
    head: columns.used,
    sort: ({ usedAt }) => -time(usedAt, 0),
    cell: ({ usedAt }) => (usedAt ? <Time at={usedAt} ago /> : <Quiet>{words.unused}</Quiet>),
  },
  {
    id: "rotate",
    head: columns.rotate,
    rank: 4,
    sort: ({ rotateAt }) => time(rotateAt, Number.MAX_SAFE_INTEGER),
    cell: (key) => <Due at={key.rotateAt} isUrgent={isOverdue(key)} />,
  },
  {
    id: "ends",
    head: columns.ends,
    rank: 2,
    sort: ({ expiresAt }) => time(expiresAt, Number.MAX_SAFE_INTEGER),
    cell: (key) => {
      if (key.revokedAt) return <Quiet>{words.wasRevoked}</Quiet>;
      if (isOver(key)) return <Quiet>{words.hasExpired}</Quiet>;
      return <Due at={key.expiresAt} isUrgent={endsSoon(key)} />;
    },
  },
];

const SCOPES_SHOWN = 2;

function Rights({ of }: { of: readonly string[] }) {
  if (of.includes("*")) return words.form.everything;
  const scopes = rights(of);
  const hidden = scopes.length - SCOPES_SHOWN;
  return (
    <span title={scopes.join("\n")}>
      <span className="font-mono text-xs">{scopes.slice(0, SCOPES_SHOWN).join(", ")}</span>
      {hidden > 0 && <Quiet> {words.more(hidden)}</Quiet>}
    </span>
  );
}

function Due({ at, isUrgent }: { at: string | null | undefined; isUrgent: boolean }) {
  if (!at) return <Quiet>{words.never}</Quiet>;
  if (!isUrgent) return <Time at={at} ago />;
  return (
    <Badge tone="warn">
      <Time at={at} ago />
    </Badge>
  );
}

function Quiet({ children }: { children: React.ReactNode }) {
  return <span className="text-muted-foreground">{children}</span>;
}
