/** Hooks: doors by which other systems purge. */

import type { Hook } from "@wcdn/client";
import { Plus, Trash2, Webhook as WebhookIcon } from "lucide-react";
import { useState } from "react";
import { useCall, useChange } from "@/api/calls";
import { wcdn } from "@/format/shell";
import { named } from "@/format/visible";
import { Button } from "@/ui/button";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { Time } from "@/ui/figure";
import { Foreign } from "@/ui/foreign";
import { Panel, PanelFoot } from "@/ui/panel";
import { Blank, StateView } from "@/ui/state-view";
import { type Column, Table } from "@/ui/table";
import { MakeHook } from "./make-hook";
import { words } from "./words";

const { hooks } = words;

const columnsFor = (end: (hook: Hook) => void): readonly Column<Hook>[] => [
  { id: "name", head: hooks.columns.name, cell: ({ name }) => <Foreign fit="lines" of={name} /> },
  {
    id: "may",
    head: hooks.columns.may,
    cell: ({ all, force }) =>
      (all ? hooks.may.all : hooks.may.ids) + (force ? hooks.may.force : ""),
  },
  {
    id: "by",
    head: hooks.columns.by,
    rank: 3,
    cell: ({ createdBy }) => <Foreign fit="lines" of={createdBy} />,
  },
  {
    id: "used",
    head: hooks.columns.used,
    rank: 2,
    cell: ({ usedAt }) =>
      usedAt ? (
        <Time at={usedAt} ago />
      ) : (
        <span className="text-muted-foreground">{words.notYet}</span>
      ),
  },
  {
    id: "end",
    head: hooks.columns.end,
    isFigure: true,
    cell: (hook) => (
      <Button
        kind="bare"
        size="icon"
        aria-label={hooks.deleteIt(hook.name)}
        title={hooks.delete}
        onClick={() => end(hook)}
      >
        <Trash2 />
      </Button>
    ),
  },
];

export function Hooks() {
  const [isMaking, setMaking] = useState(false);
  const [ending, setEnding] = useState<Hook>();
  const list = useCall("listHooks", {}, { every: 30 });
  const make = (
    <Button onClick={() => setMaking(true)}>
      <Plus /> {hooks.make}
    </Button>
  );
  return (
    <Panel title={hooks.title} note={hooks.note} aside={make}>
      <StateView
        query={list}
        what={hooks.theHooks}
        empty={({ items }) =>
          items.length === 0 && (
            <Blank icon={WebhookIcon} title={hooks.none} line="wcdn hooks create cms" />
          )
        }
      >
        {({ items }) => (
          <Table
            label={hooks.title}
            items={items}
            columns={columnsFor(setEnding)}
            idOf={({ id }) => id}
          />
        )}
      </StateView>
      <PanelFoot>{hooks.explanation}</PanelFoot>
      {isMaking && <MakeHook close={() => setMaking(false)} />}
      {ending && <DeleteHook of={ending} close={() => setEnding(undefined)} />}
    </Panel>
  );
}

function DeleteHook({ of: { id, name }, close }: { of: Hook; close: () => void }) {
  const change = useChange("deleteHook", {
    outdates: ["listHooks"],
    done: () => hooks.done(named(name)),
    failed: hooks.failed,
  });
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={hooks.question(named(name))}
      action={hooks.action}
      run={() => change.mutate({ id }, { onSuccess: close })}
      isRunning={change.isPending}
      harms
      line={wcdn("hooks delete", [id])}
    >
      {hooks.detail}
    </ConfirmDialog>
  );
}
