/** One-time display of the secret of a newly created or rotated key. */

import type { MadeKey } from "@wcdn/client";
import { formatInlineName } from "@/format/escape";
import { OneTimeSecretDialog } from "@/ui/one-time-secret";
import { FormattedTimestamp } from "@/ui/value";
import { words } from "./words";

const { secretDialog } = words;

export function KeySecretDialog({
  createdKey: created,
  onAcknowledge,
}: {
  createdKey: MadeKey;
  onAcknowledge: () => void;
}) {
  const until = created.about?.previousUntil;
  return (
    <OneTimeSecretDialog
      title={secretDialog.title(formatInlineName(created.about?.name ?? created.id))}
      secrets={[[secretDialog.text, created.key]]}
      onAcknowledge={onAcknowledge}
    >
      <p>{secretDialog.explanation}</p>
      {until && (
        <p>
          {secretDialog.oldSecretUntil} <FormattedTimestamp at={until} />
        </p>
      )}
    </OneTimeSecretDialog>
  );
}
