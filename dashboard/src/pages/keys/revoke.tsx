/** Confirmation dialog that lists what revoking a key affects, then revokes it permanently. */

import type { Key } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation, useApiQuery } from "@/api/calls";
import { signOut, useCanCall, useSession } from "@/api/session";
import { formatInlineName } from "@/format/escape";
import { formatInteger } from "@/format/numbers";
import { wcdnCommand } from "@/format/shell";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { Field, Input } from "@/ui/field";
import { FormattedTimestamp } from "@/ui/value";
import { words } from "./words";

interface Props {
  apiKey: Key;
  /** All active keys, used to count those that this key created. */
  keys: readonly Key[];
  close: () => void;
  /** Called with the names of the still-active keys that the revoked key created. */
  onRevoked: (created: string[]) => void;
}

const { revoke } = words;

export function RevokeKeyDialog({ apiKey: key, keys, close, onRevoked }: Props) {
  const [reason, setReason] = useState("");
  const isOwn = useSession((session) => session.key?.id === key.id);
  const canReadHooks = useCanCall("listHooks");
  const hooks = useApiQuery("listHooks", {}, { enabled: canReadHooks });
  const webhooks = useApiQuery("listWebhooks", {}, { enabled: canReadHooks });
  const onChange = useApiMutation("revokeKey", {
    invalidates: ["listKeys", "getKey", "listHooks", "listWebhooks"],
    successMessage: () => revoke.done(formatInlineName(key.name)),
    errorMessage: revoke.failed,
  });
  const isCreatedByKey = (item: { createdBy?: string | null }) => item.createdBy === key.name;
  const countCreated = (items?: readonly { createdBy?: string | null }[]) =>
    items ? formatInteger(items.filter(isCreatedByKey).length) : "–";
  const affected: [string, string][] = [
    [revoke.impact.hooks, countCreated(hooks.data?.items)],
    [revoke.impact.webhooks, countCreated(webhooks.data?.items)],
  ];
  const survivingKeys: [string, string] = [revoke.impact.keys, countCreated(keys)];
  const run = () =>
    onChange.mutate(
      { id: key.id, ...(reason.trim() && { reason: reason.trim() }) },
      {
        onSuccess: ({ made: created }) => {
          if (isOwn) signOut();
          else onRevoked(created);
        },
      },
    );
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={revoke.title(formatInlineName(key.name))}
      confirmLabel={revoke.action}
      onConfirm={run}
      isRunning={onChange.isPending}
      isDestructive
      command={wcdnCommand("keys delete", [key.id], {
        reason: reason.trim() || undefined,
        wait: true,
      })}
      impact={canReadHooks ? [...affected, survivingKeys] : [survivingKeys]}
    >
      <div className="grid gap-3">
        <p>{revoke.detail}</p>
        {isOwn && <p className="font-semibold text-destructive">{revoke.ownKeyWarning}</p>}
        <p className="text-muted-foreground">
          {words.columns.used}:{" "}
          {key.usedAt ? <FormattedTimestamp at={key.usedAt} relative /> : words.unused}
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
