/** Lists what stops with an API key or a person, and the access that outlives it. */

import type { KeyImpact, KeyImpactItem } from "@wcdn/client";
import { CopyableCommand } from "@/ui/copy";
import { Notice } from "@/ui/notice";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { words } from "./words";

/** Returns whether another key can take the item over. */
export const isTransferable = ({ kind }: KeyImpactItem) => kind === "webhook" || kind === "hook";

interface Props {
  impact: KeyImpact;
  hasEnded?: boolean;
  /** The text that names the subject. Defaults to that for an API key. */
  labels?: Record<"stops" | "stopped" | "none", string>;
}

export function ImpactLists({ impact, hasEnded, labels = words.impact }: Props) {
  const { stops, remains, truncated, historyStartsAt } = impact;
  return (
    <>
      {stops.length + remains.length === 0 && (
        <p className="text-muted-foreground">{labels.none}</p>
      )}
      <ImpactList title={hasEnded ? labels.stopped : labels.stops} items={stops} />
      <ImpactList title={words.impact.remains} items={remains} />
      {truncated && <Notice tone="warn">{words.impact.truncated}</Notice>}
      {historyStartsAt && (
        <Notice tone="warn">
          {words.impact.historyStarts} <FormattedTimestamp at={historyStartsAt} />.{" "}
          {words.impact.historyDetail}
        </Notice>
      )}
    </>
  );
}

function ImpactList({ title, items }: { title: string; items: readonly KeyImpactItem[] }) {
  if (items.length === 0) return null;
  return (
    <div className="min-w-0">
      <p className="mb-1 font-medium">{title}</p>
      <ul aria-label={title} className="grid grid-cols-1 gap-2">
        {items.map(({ name, description, expiresAt, command }) => (
          <li key={`${name} ${description}`}>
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
