/** One-time display of the secret of a newly created or rotated key. */

import type { MadeKey } from "@wcdn/client";
import { formatInlineName } from "@/format/escape";
import { revealSecret } from "@/ui/one-time-secret";
import { FormattedTimestamp } from "@/ui/value";
import { words } from "./words";

const { secretDialog } = words;

export function revealKeySecret({ id, key, about }: MadeKey): void {
  revealSecret({
    title: secretDialog.title(formatInlineName(about?.name ?? id)),
    secrets: [[secretDialog.text, key]],
    detail: (
      <>
        <p>{secretDialog.explanation}</p>
        {about?.previousUntil && (
          <p>
            {secretDialog.oldSecretUntil} <FormattedTimestamp at={about.previousUntil} />
          </p>
        )}
      </>
    ),
  });
}
