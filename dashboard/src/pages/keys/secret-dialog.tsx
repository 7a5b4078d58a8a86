/** One-time display of the secret of a newly created or rotated key. */

import type { MadeKey } from "@wcdn/client";
import { inlineName } from "@/format/escape";
import { Time } from "@/ui/figure";
import { OneTimeSecretDialog } from "@/ui/one-time-secret";
import { words } from "./words";

const { once } = words;

export function KeySecretDialog({ of: made, stored }: { of: MadeKey; stored: () => void }) {
  const until = made.about?.previousUntil;
  return (
    <OneTimeSecretDialog
      title={once.title(inlineName(made.about?.name ?? made.id))}
      secrets={[[once.text, made.key]]}
      stored={stored}
    >
      <p>{once.why}</p>
      {until && (
        <p>
          {once.formerUntil} <Time at={until} />
        </p>
      )}
    </OneTimeSecretDialog>
  );
}
