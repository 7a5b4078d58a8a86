/** Table of valid sessions, and the dialog that revokes one. */

import type { Session } from "@wcdn/client";
import { LogIn } from "lucide-react";
import { useMemo, useState } from "react";
import { type useApiList, useApiMutation } from "@/api/calls";
import { signOutAllTabs, useSession } from "@/api/session";
import { formatInlineName } from "@/format/escape";
import { wcdnCommand } from "@/format/shell";
import { Tag } from "@/ui/badge";
import { Button } from "@/ui/button";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { type Column, DataTable } from "@/ui/data-table";
import { Panel } from "@/ui/panel";
import { EmptyState, QueryStateView } from "@/ui/state-view";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { words } from "./words";

const { sessions: text } = words;

const getId = ({ id }: Session) => id;
const kindLabel = ({ kind }: Session) => text.kinds[kind] ?? kind;

const sessionColumns = (
  currentId: string | undefined,
  onRevoke: (session: Session) => void,
): readonly Column<Session>[] => [
  {
    id: "name",
    header: words.name,
    width: "40%",
    sortKey: ({ keyName }) => keyName,
    cell: ({ id, keyName }) => (
      <span className="flex flex-wrap items-center gap-x-2">
        <UntrustedText truncate="lines" text={keyName} />
        {id === currentId && <Tag>{text.current}</Tag>}
      </span>
    ),
  },
  { id: "kind", header: text.kind, sortKey: kindLabel, cell: kindLabel },
  {
    id: "address",
    header: text.address,
    hidePriority: 3,
    cell: ({ address }) => <UntrustedText text={address} placeholder="–" />,
  },
  {
    id: "started",
    header: text.started,
    hidePriority: 4,
    sortKey: ({ createdAt }) => createdAt ?? "",
    cell: ({ createdAt }) => <FormattedTimestamp at={createdAt} relative />,
  },
  {
    id: "expires",
    header: words.expires,
    hidePriority: 2,
    cell: ({ expiresAt }) => <FormattedTimestamp at={expiresAt} relative />,
  },
  {
    id: "actions",
    header: words.actions,
    isNumeric: true,
    cell: (session) => (
      <Button
        aria-label={text.openLabel(kindLabel(session), formatInlineName(session.keyName))}
        onClick={() => onRevoke(session)}
      >
        {text.open}
      </Button>
    ),
  },
];

interface Props {
  title: string;
  list: ReturnType<typeof useApiList<"listSessions">>;
}

export function SessionsPanel({ title, list }: Props) {
  const [selected, setSelected] = useState<Session>();
  const currentId = useSession(({ session }) => session?.id);
  const columns = useMemo(() => sessionColumns(currentId, setSelected), [currentId]);
  return (
    <Panel title={title}>
      <QueryStateView
        query={{ ...list, data: list.items }}
        resourceName={text.noun}
        empty={(items) =>
          items.length === 0 && (
            <EmptyState icon={LogIn} title={text.none}>
              {text.noneDetail}
            </EmptyState>
          )
        }
      >
        {(items) => (
          <DataTable
            label={title}
            items={items}
            columns={columns}
            getId={getId}
            pagination={list}
          />
        )}
      </QueryStateView>
      {selected && <RevokeSessionDialog session={selected} close={() => setSelected(undefined)} />}
    </Panel>
  );
}

function RevokeSessionDialog({ session, close }: { session: Session; close: () => void }) {
  const { id, keyName } = session;
  const isCurrent = useSession((state) => state.session?.id === id);
  const revoke = useApiMutation("revokeSession", {
    invalidates: ["listSessions"],
    successMessage: () => text.done,
    errorMessage: text.failed,
  });
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={text.confirm(formatInlineName(keyName))}
      confirmLabel={text.action}
      onConfirm={isCurrent ? signOutAllTabs : () => revoke.mutate({ id }, { onSuccess: close })}
      isRunning={revoke.isPending}
      isDestructive
      command={wcdnCommand("team sessions delete", [id])}
    >
      <p>{text.detail}</p>
      {isCurrent && <p className="mt-3 font-semibold text-destructive">{text.ownWarning}</p>}
    </ConfirmDialog>
  );
}
