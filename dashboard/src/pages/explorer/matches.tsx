/** Explorer view of the files whose names contain the search text. */

import { Link } from "@tanstack/react-router";
import type { File } from "@wcdn/client";
import { SearchX } from "lucide-react";
import { useApiQuery } from "@/api/calls";
import { inlineName } from "@/format/escape";
import { words as frame } from "@/shell/words";
import { button } from "@/ui/button";
import { Bytes } from "@/ui/figure";
import { PageHeader } from "@/ui/page-header";
import { Panel } from "@/ui/panel";
import { EmptyState, StateView } from "@/ui/state-view";
import { type Column, Table } from "@/ui/table";
import { UntrustedText } from "@/ui/untrusted-text";
import { words } from "./words";

const COLUMNS: readonly Column<File>[] = [
  {
    id: "name",
    head: words.name,
    cell: ({ id, name }) => (
      <Link to="/explorer" search={{ id }} className="link break-all">
        <UntrustedText of={name} />
      </Link>
    ),
  },
  {
    id: "vault",
    head: words.vault,
    rank: 2,
    cell: ({ vault }) => <UntrustedText fit="lines" of={vault} none="–" />,
  },
  { id: "status", head: words.status, rank: 3, cell: ({ status }) => status },
  { id: "size", head: words.bytes, isFigure: true, cell: ({ size }) => <Bytes of={size} /> },
];

export function Matches({ text }: { text: string }) {
  const query = useApiQuery("listFiles", { q: text, limit: 50 });
  const files = query.data?.items;
  const { say } = words;
  const sentence = () => {
    if (!files) return query.error ? say.unreadable : say.reading;
    if (files.length === 0) return say.noMatch(inlineName(text));
    return say.matches(files.length, !query.data?.next, inlineName(text));
  };
  return (
    <>
      <PageHeader
        name={frame.pages.explorer}
        sentence={sentence()}
        actions={
          files &&
          files.length > 0 && (
            <Link to="/files" search={{ q: text }} className={button()}>
              {words.allFiles}
            </Link>
          )
        }
      />
      <Panel>
        <StateView
          query={query}
          what={words.theFiles}
          empty={({ items }) =>
            items.length === 0 && (
              <EmptyState icon={SearchX} title={words.nothing}>
                {words.nothingDetail}
              </EmptyState>
            )
          }
        >
          {({ items }) => (
            <Table label={words.theFiles} items={items} columns={COLUMNS} idOf={({ id }) => id} />
          )}
        </StateView>
      </Panel>
    </>
  );
}
