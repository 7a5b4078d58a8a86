/** The API keys page: each key's scopes, last use, expiry and rotation date. */

import { useNavigate, useSearch } from "@tanstack/react-router";
import type { Key, MadeKey } from "@wcdn/client";
import { KeyRound, Plus } from "lucide-react";
import { useMemo, useState } from "react";
import { useApiList } from "@/api/calls";
import { useSession } from "@/api/session";
import { words as frame } from "@/shell/words";
import { Button } from "@/ui/button";
import { DataTable } from "@/ui/data-table";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { ListDetailLayout } from "@/ui/list-detail-layout";
import { PageHeader } from "@/ui/page-header";
import { Panel } from "@/ui/panel";
import { EmptyState, StateView } from "@/ui/state-view";
import { columnsFor } from "./columns";
import { CreateKeyDialog } from "./create-dialog";
import { KeyPanel } from "./key-panel";
import { KeySecretDialog } from "./secret-dialog";
import { expiresSoon, isRevokedOrExpired, isRotationOverdue, keysStatus } from "./status";
import { words } from "./words";

const idOf = ({ id }: Key) => id;
const isUrgent = (key: Key) => isRotationOverdue(key) || expiresSoon(key);

export function Keys() {
  const { id, ended } = useSearch({ from: "/keys" });
  const navigate = useNavigate({ from: "/keys" });
  const [isMaking, setMaking] = useState(false);
  const [text, setText] = useState<MadeKey>();
  const own = useSession(({ key }) => key?.id);
  const list = useApiList("listKeys", ended ? { ended: true } : {}, { every: 30 });
  const columns = useMemo(() => columnsFor(own), [own]);
  const said = list.items && !list.hasNextPage ? keysStatus(list.items) : undefined;
  const show = (change: { id?: string | undefined; ended?: string | undefined }) =>
    void navigate({ search: (search) => ({ ...search, ...change }), replace: true });
  return (
    <>
      <PageHeader
        name={frame.pages.keys}
        tone={said?.tone ?? "ok"}
        sentence={said?.sentence}
        detail={said?.detail}
        actions={
          <Button kind="main" onClick={() => setMaking(true)}>
            <Plus /> {words.make}
          </Button>
        }
      />
      <ListDetailLayout
        openId={id}
        one={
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
              change={(isOn) => show({ ended: isOn ? "yes" : undefined })}
            >
              {words.ended}
            </LabeledCheckbox>
          }
        >
          <StateView
            query={{ ...list, data: list.items }}
            what={words.theKeys}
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
                idOf={idOf}
                isUrgent={isUrgent}
                sortedBy={{ id: "used" }}
                open={(key) => show({ id: key.id === id ? undefined : key.id })}
                openId={id}
                more={list}
              />
            )}
          </StateView>
        </Panel>
      </ListDetailLayout>
      {isMaking && (
        <CreateKeyDialog
          close={() => setMaking(false)}
          made={(key) => {
            setMaking(false);
            setText(key);
          }}
        />
      )}
      {text && <KeySecretDialog of={text} stored={() => setText(undefined)} />}
    </>
  );
}
