/** Confirmation dialog that lists what revoking a key affects, then revokes it permanently. */

import type { Key } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation, useApiQuery } from "@/api/calls";
import { signOut, useSession } from "@/api/session";
import { formatInlineName } from "@/format/escape";
import { wcdnCommand } from "@/format/shell";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { ReasonField } from "@/ui/reason-field";
import { QueryStateView } from "@/ui/state-view";
import { FormattedTimestamp } from "@/ui/value";
import { ImpactLists, isTransferable } from "./impact";
import { SuccessorField, useKeyTransfer } from "./transfer";
import { words } from "./words";

interface Props {
  apiKey: Key;
  /** The keys to choose a successor from. */
  keys: readonly Key[];
  close: () => void;
}

const { revoke } = words;

export function RevokeKeyDialog({ apiKey: key, keys, close }: Props) {
  const [reason, setReason] = useState("");
  const isOwn = useSession((session) => session.key?.id === key.id);
  const [successor, setSuccessor] = useState("");
  const impact = useApiQuery("getKeyImpact", { id: key.id }, { keepPrevious: false });
  const transfer = useKeyTransfer();
  const onChange = useApiMutation("revokeKey", {
    invalidates: ["listKeys", "getKey", "getKeyImpact", "listHooks", "listWebhooks"],
    successMessage: () => revoke.done(formatInlineName(key.name)),
    errorMessage: revoke.failed,
  });
  const revokeKey = () =>
    onChange.mutate(
      { id: key.id, ...(reason.trim() && { reason: reason.trim() }) },
      { onSuccess: () => (isOwn ? signOut() : close()) },
    );
  const run = () => {
    if (successor)
      transfer.mutate({ id: key.id, body: { to: successor } }, { onSuccess: revokeKey });
    else revokeKey();
  };
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={revoke.title(formatInlineName(key.name))}
      confirmLabel={revoke.action}
      onConfirm={run}
      isRunning={onChange.isPending || transfer.isPending}
      isDestructive
      command={wcdnCommand("keys delete", [key.id], {
        reason: reason.trim() || undefined,
        "transfer-to": successor || undefined,
        wait: true,
      })}
    >
      <div className="grid gap-3">
        <p>{revoke.detail}</p>
        {isOwn && <p className="font-semibold text-destructive">{revoke.ownKeyWarning}</p>}
        <p className="text-muted-foreground">
          {words.columns.used}:{" "}
          {key.usedAt ? <FormattedTimestamp at={key.usedAt} relative /> : words.unused}
          {key.usedFrom && ` ${words.from(key.usedFrom)}`}
        </p>
        <QueryStateView query={impact} resourceName={words.impact.noun}>
          {(data) => <ImpactLists impact={data} />}
        </QueryStateView>
        {impact.data?.stops.some(isTransferable) && (
          <SuccessorField apiKey={key} keys={keys} value={successor} onChange={setSuccessor} />
        )}
        <ReasonField
          label={revoke.reason}
          hint={revoke.reasonHint}
          value={reason}
          onChange={setReason}
        />
      </div>
    </ConfirmDialog>
  );
}
