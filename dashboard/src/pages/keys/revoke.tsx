/** Confirmation dialog that lists what revoking a key affects, then revokes it permanently. */

import type { Key } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation, useApiQuery } from "@/api/calls";
import { signOut, useCanCall, useSession } from "@/api/session";
import { inlineName } from "@/format/escape";
import { formatInteger } from "@/format/numbers";
import { wcdn } from "@/format/shell";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { Field, Input } from "@/ui/field";
import { Time } from "@/ui/figure";
import { words } from "./words";

interface Props {
  of: Key;
  /** All active keys, used to count those that this key created. */
  keys: readonly Key[];
  close: () => void;
  /** Called with the names of the still-active keys that the revoked key created. */
  revoked: (made: string[]) => void;
}

const { revoke } = words;

export function RevokeKey({ of: key, keys, close, revoked }: Props) {
  const [reason, setReason] = useState("");
  const isOwn = useSession((session) => session.key?.id === key.id);
  const seesHooks = useCanCall("listHooks");
  const hooks = useApiQuery("listHooks", {}, { enabled: seesHooks });
  const webhooks = useApiQuery("listWebhooks", {}, { enabled: seesHooks });
  const change = useApiMutation("revokeKey", {
    outdates: ["listKeys", "getKey", "listHooks", "listWebhooks"],
    done: () => revoke.done(inlineName(key.name)),
    failed: revoke.failed,
  });
  const isOf = (it: { createdBy?: string | null }) => it.createdBy === key.name;
  const counted = (items?: readonly { createdBy?: string | null }[]) =>
    items ? formatInteger(items.filter(isOf).length) : "–";
  const ending: [string, string][] = [
    [revoke.reach.hooks, counted(hooks.data?.items)],
    [revoke.reach.webhooks, counted(webhooks.data?.items)],
  ];
  const goingOn: [string, string] = [revoke.reach.keys, counted(keys)];
  const run = () =>
    change.mutate(
      { id: key.id, ...(reason.trim() && { reason: reason.trim() }) },
      {
        onSuccess: ({ made }) => {
          if (isOwn) signOut();
          else revoked(made);
        },
      },
    );
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={revoke.title(inlineName(key.name))}
      action={revoke.action}
      run={run}
      isRunning={change.isPending}
      harms
      line={wcdn("keys revoke", [key.id], { reason: reason.trim() || undefined, wait: true })}
      reach={seesHooks ? [...ending, goingOn] : [goingOn]}
    >
      <div className="grid gap-3">
        <p>{revoke.detail}</p>
        {isOwn && <p className="font-semibold text-destructive">{revoke.own}</p>}
        <p className="text-muted-foreground">
          {words.columns.used}: {key.usedAt ? <Time at={key.usedAt} ago /> : words.unused}
          {key.usedFrom && ` ${words.from(key.usedFrom)}`}
        </p>
        <Field label={revoke.reason} hint={revoke.reasonHint}>
          {(control) => (
            <Input
              {...control}
              value={reason}
              onChange={(event) => setReason(event.target.value)}
              autoComplete="off"
            />
          )}
        </Field>
      </div>
    </ConfirmDialog>
  );
}
