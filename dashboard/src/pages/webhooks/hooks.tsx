/** Panel of purge hooks: URLs that other systems call to purge the cache. */

import type { Hook } from "@wcdn/client";
import { Plus, Trash2, Webhook as WebhookIcon } from "lucide-react";
import { useState } from "react";
import { useApiMutation, useApiQuery } from "@/api/calls";
import { formatInlineName } from "@/format/escape";
import { wcdnCommand } from "@/format/shell";
import { Button } from "@/ui/button";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { Panel, PanelFoot } from "@/ui/panel";
import { EmptyState, QueryStateView } from "@/ui/state-view";
import { type Column, Table } from "@/ui/table";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { CreatePurgeHookDialog } from "./create-hook";
import { words } from "./words";

const { hooks } = words;

const purgeHookColumns = (onDelete: (hook: Hook) => void): readonly Column<Hook>[] => [
  {
    id: "name",
    header: hooks.columns.name,
    cell: ({ name }) => <UntrustedText truncate="lines" text={name} />,
  },
  {
    id: "may",
    header: hooks.columns.permissions,
    cell: ({ all, force }) =>
      (all ? hooks.permissions.all : hooks.permissions.ids) +
      (force ? hooks.permissions.force : ""),
  },
  {
    id: "by",
    header: hooks.columns.by,
    hidePriority: 3,
    cell: ({ createdBy }) => <UntrustedText truncate="lines" text={createdBy} />,
  },
  {
    id: "used",
    header: hooks.columns.used,
    hidePriority: 2,
    cell: ({ usedAt }) =>
      usedAt ? (
        <FormattedTimestamp at={usedAt} relative />
      ) : (
        <span className="text-muted-foreground">{words.never}</span>
      ),
  },
  {
    id: "end",
    header: hooks.columns.actions,
    isNumeric: true,
    cell: (hook) => (
      <Button
        kind="ghost"
        size="icon"
        aria-label={hooks.deleteLabel(hook.name)}
        title={hooks.delete}
        onClick={() => onDelete(hook)}
      >
        <Trash2 />
      </Button>
    ),
  },
];

export function PurgeHooksPanel() {
  const [isCreating, setCreating] = useState(false);
  const [deleting, setDeleting] = useState<Hook>();
  const list = useApiQuery("listHooks", {}, { pollSeconds: 30 });
  const createButton = (
    <Button onClick={() => setCreating(true)}>
      <Plus /> {hooks.create}
    </Button>
  );
  return (
    <Panel title={hooks.title} note={hooks.note} aside={createButton}>
      <QueryStateView
        query={list}
        resourceName={hooks.hooksNoun}
        empty={({ items }) =>
          items.length === 0 && (
            <EmptyState
              icon={WebhookIcon}
              title={hooks.none}
              command="wcdn cache hooks create cms"
            />
          )
        }
      >
        {({ items }) => (
          <Table
            label={hooks.title}
            items={items}
            columns={purgeHookColumns(setDeleting)}
            getId={({ id }) => id}
          />
        )}
      </QueryStateView>
      <PanelFoot>{hooks.explanation}</PanelFoot>
      {isCreating && <CreatePurgeHookDialog close={() => setCreating(false)} />}
      {deleting && <DeletePurgeHookDialog hook={deleting} close={() => setDeleting(undefined)} />}
    </Panel>
  );
}

function DeletePurgeHookDialog({ hook: { id, name }, close }: { hook: Hook; close: () => void }) {
  const change = useApiMutation("deleteHook", {
    invalidates: ["listHooks"],
    successMessage: () => hooks.done(formatInlineName(name)),
    errorMessage: hooks.failed,
  });
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={hooks.deleteTitle(formatInlineName(name))}
      confirmLabel={hooks.action}
      onConfirm={() => change.mutate({ id }, { onSuccess: close })}
      isRunning={change.isPending}
      isDestructive
      command={wcdnCommand("cache hooks delete", [id])}
    >
      {hooks.detail}
    </ConfirmDialog>
  );
}
