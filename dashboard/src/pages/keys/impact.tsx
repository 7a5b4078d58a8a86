/** Lists what stops with an API key, and the access that outlives it. */

import type { KeyImpact, KeyImpactItem } from "@wcdn/client";
import { CopyableCommand } from "@/ui/copy";
import { Notice } from "@/ui/notice";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { words } from "./words";

/** Returns whether another key can take the item over. */
export const isTransferable = ({ kind }: KeyImpactItem) => kind === "webhook" || kind === "hook";

export function ImpactLists({ impact, hasEnded }: { impact: KeyImpact; hasEnded?: boolean }) {
  const { stops, remains, truncated } = impact;
  if (stops.length + remains.length === 0)
    return <p className="text-muted-foreground">{words.impact.none}</p>;
  return (
    <>
      <ImpactList title={hasEnded ? words.impact.stopped : words.impact.stops} items={stops} />
      <ImpactList title={words.impact.remains} items={remains} />
      {truncated && <Notice tone="warn">{words.impact.truncated}</Notice>}
    </>
  );
}

function ImpactList({ title, items }: { title: string; items: readonly KeyImpactItem[] }) {
  if (items.length === 0) return null;
  return (
    <div className="min-w-0">
      <p className="mb-1 font-medium">{title}</p>
      <ul aria-label={title} className="grid grid-cols-1 gap-2">
        {items.map(({ description, expiresAt, command }) => (
          <li key={description}>
            <UntrustedText text={description} />
            {expiresAt && (
              <span className="text-muted-foreground">
                {" "}
                {words.impact.until} <FormattedTimestamp at={expiresAt} />
              </span>
            )}
            {command && <CopyableCommand>{command}</CopyableCommand>}
          </li>
        ))}
      </ul>
    </div>
  );
}
