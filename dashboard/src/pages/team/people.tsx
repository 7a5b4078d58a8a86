/** Table of the people who have signed in. */

import type { Person } from "@wcdn/client";
import { Users } from "lucide-react";
import type { useApiList } from "@/api/calls";
import { Badge, Tag } from "@/ui/badge";
import { type Column, DataTable } from "@/ui/data-table";
import { Panel } from "@/ui/panel";
import { EmptyState, QueryStateView } from "@/ui/state-view";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { words } from "./words";

const { people: text } = words;

const getId = ({ id }: Person) => id;

const COLUMNS: readonly Column<Person>[] = [
  {
    id: "name",
    header: words.name,
    sortKey: ({ name }) => name,
    cell: ({ name }) => <UntrustedText truncate="lines" text={name} className="font-medium" />,
  },
  { id: "roles", header: text.roles, hidePriority: 2, cell: ({ roles }) => roles.join(", ") },
  {
    id: "signedIn",
    header: text.signedIn,
    hidePriority: 3,
    sortKey: ({ signedInAt }) => signedInAt ?? "",
    cell: ({ signedInAt }) => <FormattedTimestamp at={signedInAt} relative />,
  },
  {
    id: "state",
    header: text.state,
    cell: ({ offboardedAt }) =>
      offboardedAt ? <Tag>{text.offboarded}</Tag> : <Badge>{text.active}</Badge>,
  },
];

interface Props {
  list: ReturnType<typeof useApiList<"listPeople">>;
  openId: string | undefined;
  show: (id?: string) => void;
}

export function PeoplePanel({ list, openId, show }: Props) {
  return (
    <Panel title={text.title}>
      <QueryStateView
        query={{ ...list, data: list.items }}
        resourceName={text.noun}
        empty={(items) =>
          items.length === 0 && (
            <EmptyState icon={Users} title={text.none}>
              {text.noneDetail}
            </EmptyState>
          )
        }
      >
        {(items) => (
          <DataTable
            label={text.title}
            items={items}
            columns={COLUMNS}
            getId={getId}
            sortedBy={{ id: "name" }}
            open={({ id }) => show(id === openId ? undefined : id)}
            openId={openId}
            pagination={list}
          />
        )}
      </QueryStateView>
    </Panel>
  );
}
