/** Panel of purge hooks: URLs that other systems call to purge the cache. */

import type { Hook } from "@wcdn/client";
import { Plus, Trash2, Webhook as WebhookIcon } from "lucide-react";
import { useState } from "react";
import { useApiMutation, useApiQuery } from "@/api/calls";
import { inlineName } from "@/format/escape";
import { wcdn } from "@/format/shell";
import { Button } from "@/ui/button";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { Time } from "@/ui/figure";
import { Panel, PanelFoot } from "@/ui/panel";
import { EmptyState, StateView } from "@/ui/state-view";
import { type Column, Table } from "@/ui/table";
import { UntrustedText } from "@/ui/untrusted-text";
import { CreateHookDialog } from "./create-hook";
import { words } from "./words";

const { hooks } = words;

const columnsFor = (end: (hook: Hook) => void): readonly Column<Hook>[] => [
  {
    id: "name",
    head: hooks.columns.name,
    cell: ({ name }) => <UntrustedText fit="lines" of={name} />,
  },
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
    cell: ({ createdBy }) => <UntrustedText fit="lines" of={createdBy} />,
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

export function PurgeHooks() {
  const [isMaking, setMaking] = useState(false);
  const [ending, setEnding] = useState<Hook>();
  const list = useApiQuery("listHooks", {}, { every: 30 });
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
            <EmptyState icon={WebhookIcon} title={hooks.none} line="wcdn hooks create cms" />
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
      {isMaking && <CreateHookDialog close={() => setMaking(false)} />}
      {ending && <DeleteHook of={ending} close={() => setEnding(undefined)} />}
    </Panel>
  );
}

function DeleteHook({ of: { id, name }, close }: { of: Hook; close: () => void }) {
  const change = useApiMutation("deleteHook", {
    outdates: ["listHooks"],
    done: () => hooks.done(inlineName(name)),
    failed: hooks.failed,
  });
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={hooks.question(inlineName(name))}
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
