/** Who has what: each key, when it was last used, and when it ends or is to be rotated. */

import { useNavigate, useSearch } from "@tanstack/react-router";
import type { Key, MadeKey } from "@wcdn/client";
import { KeyRound, Plus } from "lucide-react";
import { useMemo, useState } from "react";
import { useList } from "@/api/calls";
import { useSession } from "@/api/session";
import { words as frame } from "@/shell/words";
import { Beside } from "@/ui/beside";
import { Button } from "@/ui/button";
import { DataTable } from "@/ui/data-table";
import { PageHeader } from "@/ui/page-header";
import { Panel } from "@/ui/panel";
import { Blank, StateView } from "@/ui/state-view";
import { Tick } from "@/ui/tick";
import { columnsFor } from "./columns";
import { MakeKey } from "./make";
import { OpenedKey } from "./opened";
import { endsSoon, isOver, isOverdue, keysSaid } from "./sentence";
import { TextOfKey } from "./text-of-key";
import { words } from "./words";

const idOf = ({ id }: Key) => id;
const isUrgent = (key: Key) => isOverdue(key) || endsSoon(key);

export function Keys() {
  const { id, ended } = useSearch({ from: "/keys" });
  const navigate = useNavigate({ from: "/keys" });
  const [isMaking, setMaking] = useState(false);
  const [text, setText] = useState<MadeKey>();
  const own = useSession(({ key }) => key?.id);
  const list = useList("listKeys", ended ? { ended: true } : {}, { every: 30 });
  const columns = useMemo(() => columnsFor(own), [own]);
  const said = list.items && !list.hasNextPage ? keysSaid(list.items) : undefined;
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
      <Beside
        openId={id}
        one={
          id && (
            <OpenedKey
              key={id}
              id={id}
              keys={list.items?.filter((key) => !isOver(key)) ?? []}
              close={() => show({ id: undefined })}
            />
          )
        }
      >
        <Panel
          title={words.list}
          aside={
            <Tick
              className="text-xs"
              checked={ended !== undefined}
              change={(isOn) => show({ ended: isOn ? "yes" : undefined })}
            >
              {words.ended}
            </Tick>
          }
        >
          <StateView
            query={{ ...list, data: list.items }}
            what={words.theKeys}
            empty={(items) =>
              items.length === 0 && (
                <Blank icon={KeyRound} title={words.none}>
                  {words.noneDetail}
                </Blank>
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
      </Beside>
      {isMaking && (
        <MakeKey
          close={() => setMaking(false)}
          made={(key) => {
            setMaking(false);
            setText(key);
          }}
        />
      )}
      {text && <TextOfKey of={text} stored={() => setText(undefined)} />}
    </>
  );
}
