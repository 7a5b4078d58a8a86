/** Panel that lists notification channels with their delivery status, and sends test notifications. */

import type { AlertChannel } from "@wcdn/client";
import { BellRing, Ellipsis, Pencil, Plus, Trash2 } from "lucide-react";
import { useState } from "react";
import { useApiMutation, useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { Badge, Tag } from "@/ui/badge";
import { Button } from "@/ui/button";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { Menu, MenuItem } from "@/ui/menu";
import { Notice } from "@/ui/notice";
import { Panel } from "@/ui/panel";
import { EmptyState, QueryStateView } from "@/ui/state-view";
import { toast } from "@/ui/toast";
import { UntrustedText } from "@/ui/untrusted-text";
import { ChannelDialog } from "./channel-dialog";
import { ruleLabel } from "./labels";
import { words } from "./words";

export function ChannelsPanel() {
  const channels = useApiQuery("listChannels", {}, { pollSeconds: 30 });
  const canEdit = useCanCall("updateChannel");
  /** The channel being edited, or "new" while creating one. */
  const [editing, setEditing] = useState<AlertChannel | "new">();
  const [deletingName, remove] = useState<string>();
  const createButton = canEdit && (
    <Button onClick={() => setEditing("new")}>
      <Plus /> {words.newChannel}
    </Button>
  );
  return (
    <Panel title={words.channels} aside={channels.data?.items.length !== 0 && createButton}>
      <QueryStateView
        query={channels}
        resourceName={words.channelsNoun}
        empty={({ items }) =>
          items.length === 0 && (
            <EmptyState icon={BellRing} title={words.noChannels} actions={createButton}>
              {words.noChannelsDetail}
            </EmptyState>
          )
        }
      >
        {({ items }) => (
          <ul className="divide-y">
            {items.map((channel) => (
              <ChannelItem key={channel.name} channel={channel} edit={setEditing} remove={remove} />
            ))}
          </ul>
        )}
      </QueryStateView>
      {editing && (
        <ChannelDialog
          channel={editing === "new" ? undefined : editing}
          close={() => setEditing(undefined)}
        />
      )}
      {deletingName && <DeleteChannelDialog name={deletingName} close={() => remove(undefined)} />}
    </Panel>
  );
}

function DeleteChannelDialog({ name, close }: { name: string; close: () => void }) {
  const rules = useApiQuery("listRules").data?.items ?? [];
  const dependents = rules.filter(({ channels }) => channels?.includes(name));
  const deletion = useApiMutation("deleteChannel", {
    invalidates: ["listChannels", "listRules"],
    successMessage: () => words.toasts.channelDeleted(name),
    errorMessage: words.toasts.channelDeleteFailed,
  });
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={words.confirm.deleteTitle(name)}
      confirmLabel={words.confirm.deleteAction}
      isDestructive
      command={`wcdn alerts channels delete ${name}`}
      isRunning={deletion.isPending}
      isReady={dependents.length === 0}
      onConfirm={() => deletion.mutate({ id: name }, { onSuccess: close })}
    >
      {dependents.length > 0 ? (
        <Notice tone="warn">
          {words.confirm.channelInUse(dependents.map((rule) => ruleLabel(rule.name)))}
        </Notice>
      ) : (
        words.confirm.delete
      )}
    </ConfirmDialog>
  );
}

interface ChannelProps {
  channel: AlertChannel;
  edit: (channel: AlertChannel) => void;
  remove: (name: string) => void;
}

function ChannelItem({ channel, edit: setEditing, remove }: ChannelProps) {
  const { name, kind, least: minSeverity, problem, enabled = true } = channel;
  const canTest = useCanCall("testChannel");
  const canEdit = useCanCall("updateChannel");
  const test = useApiMutation("testChannel", {
    invalidates: ["listChannels"],
    errorMessage: words.toasts.testFailed(name),
  });
  const run = () =>
    test.mutate(
      { id: name },
      {
        onSuccess: ({ delivered, answer: response }) =>
          delivered
            ? toast.success(words.toasts.testDelivered(name, response))
            : toast.error(words.toasts.testFailed(name), new Error(response)),
      },
    );
  return (
    <li className="grid grid-cols-[minmax(0,1fr)_auto] items-start gap-2 py-2 pr-3 pl-4 max-sm:pl-3">
      <div className="min-w-0">
        <span className="flex flex-wrap items-center gap-x-2">
          <b className="font-medium break-all">{name}</b>
          <span className="text-muted-foreground">{words.channelKinds[kind] ?? kind}</span>
          {!enabled && <Tag>{words.disabled}</Tag>}
        </span>
        {problem ? (
          <Badge tone="bad" className="whitespace-normal">
            <UntrustedText className="min-w-0" text={problem} />
          </Badge>
        ) : (
          <small className="text-xs text-muted-foreground">
            {words.minSeverities[minSeverity || "notice"] ?? minSeverity}
          </small>
        )}
      </div>
      <span className="flex gap-1">
        {canTest && (
          <Button disabled={test.isPending} aria-label={words.testChannel(name)} onClick={run}>
            {words.test}
          </Button>
        )}
        {canEdit && (
          <Menu
            trigger={
              <Button kind="ghost" size="icon" aria-label={words.moreActions(name)}>
                <Ellipsis />
              </Button>
            }
          >
            <MenuItem icon={Pencil} onSelect={() => setEditing(channel)}>
              {words.edit}
            </MenuItem>
            <MenuItem icon={Trash2} onSelect={() => remove(name)}>
              {words.delete}
            </MenuItem>
          </Menu>
        )}
      </span>
    </li>
  );
}
