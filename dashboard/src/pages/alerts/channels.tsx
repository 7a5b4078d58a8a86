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
import { Panel } from "@/ui/panel";
import { EmptyState, StateView } from "@/ui/state-view";
import { toast } from "@/ui/toast";
import { UntrustedText } from "@/ui/untrusted-text";
import { ChannelDialog } from "./channel-dialog";
import { words } from "./words";

export function Channels() {
  const channels = useApiQuery("listChannels", {}, { every: 30 });
  const mayEdit = useCanCall("setChannel");
  /** The channel being edited, or "new" while creating one. */
  const [edited, edit] = useState<AlertChannel | "new">();
  const [deleted, remove] = useState<string>();
  const forget = useApiMutation("deleteChannel", {
    outdates: ["listChannels"],
    done: (_, { id }) => words.done.channelGone(id),
    failed: words.done.notChannel,
  });
  const make = mayEdit && (
    <Button onClick={() => edit("new")}>
      <Plus /> {words.newChannel}
    </Button>
  );
  return (
    <Panel title={words.channels} aside={channels.data?.items.length !== 0 && make}>
      <StateView
        query={channels}
        what={words.theChannels}
        empty={({ items }) =>
          items.length === 0 && (
            <EmptyState icon={BellRing} title={words.noChannels} actions={make}>
              {words.noChannelsDetail}
            </EmptyState>
          )
        }
      >
        {({ items }) => (
          <ul className="divide-y">
            {items.map((channel) => (
              <Channel key={channel.name} of={channel} edit={edit} remove={remove} />
            ))}
          </ul>
        )}
      </StateView>
      {edited && (
        <ChannelDialog
          channel={edited === "new" ? undefined : edited}
          close={() => edit(undefined)}
        />
      )}
      <ConfirmDialog
        isOpen={deleted !== undefined}
        close={() => remove(undefined)}
        title={words.ask.deleteTitle(deleted ?? "")}
        action={words.ask.deleteAction}
        harms
        line={`wcdn alerts channels delete ${deleted}`}
        isRunning={forget.isPending}
        run={() => forget.mutate({ id: deleted ?? "" }, { onSettled: () => remove(undefined) })}
      >
        {words.ask.delete}
      </ConfirmDialog>
    </Panel>
  );
}

interface ChannelProps {
  of: AlertChannel;
  edit: (channel: AlertChannel) => void;
  remove: (name: string) => void;
}

function Channel({ of: channel, edit, remove }: ChannelProps) {
  const { name, kind, least, problem, enabled = true } = channel;
  const mayTest = useCanCall("testChannel");
  const mayEdit = useCanCall("setChannel");
  const test = useApiMutation("testChannel", {
    outdates: ["listChannels"],
    failed: words.done.notArrived(name),
  });
  const run = () =>
    test.mutate(
      { id: name },
      {
        onSuccess: ({ delivered, answer }) =>
          delivered
            ? toast.done(words.done.arrived(name, answer))
            : toast.failed(words.done.notArrived(name), new Error(answer)),
      },
    );
  return (
    <li className="grid grid-cols-[minmax(0,1fr)_auto] items-start gap-2 py-2 pr-3 pl-4 max-sm:pl-3">
      <div className="min-w-0">
        <span className="flex flex-wrap items-center gap-x-2">
          <b className="font-medium break-all">{name}</b>
          <span className="text-muted-foreground">{words.channelKinds[kind] ?? kind}</span>
          {!enabled && <Tag>{words.off}</Tag>}
        </span>
        {problem ? (
          <Badge tone="bad" className="whitespace-normal">
            <UntrustedText className="min-w-0" of={problem} />
          </Badge>
        ) : (
          <small className="text-xs text-muted-foreground">
            {words.leastSeverities[least || "notice"] ?? least}
          </small>
        )}
      </div>
      <span className="flex gap-1">
        {mayTest && (
          <Button disabled={test.isPending} aria-label={words.testChannel(name)} onClick={run}>
            {words.test}
          </Button>
        )}
        {mayEdit && (
          <Menu
            trigger={
              <Button kind="bare" size="icon" aria-label={words.moreOf(name)}>
                <Ellipsis />
              </Button>
            }
          >
            <MenuItem icon={Pencil} run={() => edit(channel)}>
              {words.edit}
            </MenuItem>
            <MenuItem icon={Trash2} run={() => remove(name)}>
              {words.delete}
            </MenuItem>
          </Menu>
        )}
      </span>
    </li>
  );
}
