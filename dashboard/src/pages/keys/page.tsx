/** The API keys page: each key's scopes, last use, expiry and rotation date. */

import { useNavigate, useSearch } from "@tanstack/react-router";
import type { Key } from "@wcdn/client";
import { KeyRound, Plus } from "lucide-react";
import { useMemo, useState } from "react";
import { useApiList } from "@/api/calls";
import { useSession } from "@/api/session";
import { words as shellWords } from "@/shell/words";
import { Button } from "@/ui/button";
import { DataTable } from "@/ui/data-table";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { ListDetailLayout } from "@/ui/list-detail-layout";
import { PageHeader } from "@/ui/page-header";
import { Panel } from "@/ui/panel";
import { EmptyState, QueryStateView } from "@/ui/state-view";
import { keyColumns } from "./columns";
import { CreateKeyDialog } from "./create-dialog";
import { KeyPanel } from "./key-panel";
import { expiresSoon, isRevokedOrExpired, isRotationOverdue, keysStatus } from "./status";
import { words } from "./words";

const getId = ({ id }: Key) => id;
const needsAttention = (key: Key) => isRotationOverdue(key) || expiresSoon(key);

export function KeysPage() {
  const { id, ended } = useSearch({ from: "/keys" });
  const navigate = useNavigate({ from: "/keys" });
  const [isCreating, setCreating] = useState(false);
  const ownKeyId = useSession(({ key }) => key?.id);
  const list = useApiList("listKeys", ended ? { ended: true } : {}, { pollSeconds: 30 });
  const columns = useMemo(() => keyColumns(ownKeyId), [ownKeyId]);
  const pageStatus = list.items && !list.hasNextPage ? keysStatus(list.items) : undefined;
  const show = (onChange: { id?: string | undefined; ended?: string | undefined }) =>
    void navigate({ search: (search) => ({ ...search, ...onChange }), replace: true });
  return (
    <>
      <PageHeader
        name={shellWords.pages.keys}
        tone={pageStatus?.tone ?? "ok"}
        summary={pageStatus?.summary}
        detail={pageStatus?.detail}
        actions={
          <Button kind="primary" onClick={() => setCreating(true)}>
            <Plus /> {words.create}
          </Button>
        }
      />
      <ListDetailLayout
        openId={id}
        detail={
          id && (
            <KeyPanel
              key={id}
              id={id}
              keys={list.items?.filter((key) => !isRevokedOrExpired(key)) ?? []}
              close={() => show({ id: undefined })}
            />
          )
        }
      >
        <Panel
          title={words.list}
          aside={
            <LabeledCheckbox
              className="text-xs"
              checked={ended !== undefined}
              onCheckedChange={(isOn) => show({ ended: isOn ? "yes" : undefined })}
            >
              {words.showInactive}
            </LabeledCheckbox>
          }
        >
          <QueryStateView
            query={{ ...list, data: list.items }}
            resourceName={words.keysNoun}
            empty={(items) =>
              items.length === 0 && (
                <EmptyState icon={KeyRound} title={words.none}>
                  {words.noneDetail}
                </EmptyState>
              )
            }
          >
            {(items) => (
              <DataTable
                label={words.list}
                items={items}
                columns={columns}
                getId={getId}
                needsAttention={needsAttention}
                sortedBy={{ id: "used" }}
                open={(key) => show({ id: key.id === id ? undefined : key.id })}
                openId={id}
                pagination={list}
              />
            )}
          </QueryStateView>
        </Panel>
      </ListDetailLayout>
      {isCreating && <CreateKeyDialog close={() => setCreating(false)} />}
    </>
  );
}
