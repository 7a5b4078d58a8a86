/** History of origin health changes, newest first. */

import type { OriginHealth, StateChange } from "@wcdn/client";
import { Check, CircleX, TriangleAlert } from "lucide-react";
import { Panel, PanelBody } from "@/ui/panel";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { words } from "./words";

/** Maximum number of changes shown. The audit log has the rest. */
const MAX_STATE_CHANGES_SHOWN = 12;

const ICONS: Record<string, typeof Check> = {
  healthy: Check,
  degraded: TriangleAlert,
  unhealthy: CircleX,
  ejected: CircleX,
};

export function StatusHistory({ origins }: { origins: readonly OriginHealth[] }) {
  const changes = latestChanges(origins);
  return (
    <Panel title={words.changes}>
      {changes.length === 0 && (
        <PanelBody className="text-muted-foreground">{words.noChanges}</PanelBody>
      )}
      <ul className="divide-y">
        {changes.map(({ name, kind, change: { at, to, reason } }) => {
          const Icon = ICONS[to] ?? TriangleAlert;
          return (
            <li
              key={`${kind} ${name} ${at} ${to}`}
              className="grid grid-cols-[84px_16px_minmax(0,1fr)] items-start gap-x-2 px-4 py-1.5 max-sm:px-3"
            >
              <span className="text-xs leading-5 text-muted-foreground">
                <FormattedTimestamp at={at} />
              </span>
              <Icon aria-hidden className="mt-0.5 text-muted-foreground" />
              <span className="min-w-0 break-words">
                {words.stateChanged(name, words.states[to] ?? to)}
                {reason && (
                  <small className="block text-xs text-muted-foreground">
                    <UntrustedText text={reason} />
                  </small>
                )}
              </span>
            </li>
          );
        })}
      </ul>
    </Panel>
  );
}

interface OriginStateChange {
  name: string;
  kind: string;
  change: StateChange;
}

export function latestChanges(origins: readonly OriginHealth[]): OriginStateChange[] {
  return origins
    .flatMap(({ name, kind, changes }) => changes.map((change) => ({ name, kind, change })))
    .sort((a, b) => (b.change.at ?? "").localeCompare(a.change.at ?? ""))
    .slice(0, MAX_STATE_CHANGES_SHOWN);
}
