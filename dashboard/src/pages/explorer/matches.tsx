/** Explorer view of the files whose names contain the search text. */

import { Link } from "@tanstack/react-router";
import type { File } from "@wcdn/client";
import { SearchX } from "lucide-react";
import { useApiQuery } from "@/api/calls";
import { formatInlineName } from "@/format/escape";
import { fileLabel } from "@/format/files";
import { words as shellWords } from "@/shell/words";
import { buttonVariants } from "@/ui/button";
import { PageHeader } from "@/ui/page-header";
import { Panel } from "@/ui/panel";
import { EmptyState, QueryStateView } from "@/ui/state-view";
import { type Column, Table } from "@/ui/table";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedByteSize } from "@/ui/value";
import { words } from "./words";

const COLUMNS: readonly Column<File>[] = [
  {
    id: "name",
    header: words.name,
    cell: (file) => (
      <Link to="/explorer" search={{ id: file.id }} className="link break-all">
        <UntrustedText text={file.siteUrl ? fileLabel(file) : file.name} />
      </Link>
    ),
  },
  {
    id: "vault",
    header: words.vault,
    hidePriority: 2,
    cell: ({ vault, siteUrl }) => (
      <UntrustedText truncate="lines" text={siteUrl ? null : vault} placeholder="–" />
    ),
  },
  { id: "status", header: words.status, hidePriority: 3, cell: ({ status }) => status },
  {
    id: "size",
    header: words.bytes,
    isNumeric: true,
    cell: ({ size }) => <FormattedByteSize value={size} />,
  },
];

export function MatchingFiles({ text }: { text: string }) {
  const query = useApiQuery("listFiles", { q: text, limit: 50 });
  const files = query.data?.items;
  const { statusText } = words;
  const summary = () => {
    if (!files) return query.error ? statusText.lookupFailed : statusText.loading;
    if (files.length === 0) return statusText.noMatch(formatInlineName(text));
    return statusText.matches(files.length, !query.data?.next, formatInlineName(text));
  };
  return (
    <>
      <PageHeader
        name={shellWords.pages.explorer}
        summary={summary()}
        actions={
          files &&
          files.length > 0 && (
            <Link to="/files" search={{ q: text }} className={buttonVariants()}>
              {words.allFiles}
            </Link>
          )
        }
      />
      <Panel>
        <QueryStateView
          query={query}
          resourceName={words.filesNoun}
          empty={({ items }) =>
            items.length === 0 && (
              <EmptyState icon={SearchX} title={words.noMatches}>
                {words.noMatchesDetail}
              </EmptyState>
            )
          }
        >
          {({ items }) => (
            <Table label={words.filesNoun} items={items} columns={COLUMNS} getId={({ id }) => id} />
          )}
        </QueryStateView>
      </Panel>
    </>
  );
}
