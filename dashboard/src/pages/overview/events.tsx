/** Panel that describes the latest audit log entries. */

import { Link } from "@tanstack/react-router";
import type { AuditEntry } from "@wcdn/client";
import {
  Ban,
  Bell,
  Eraser,
  File,
  KeyRound,
  type LucideIcon,
  Pin,
  ScrollText,
  Server,
  Waypoints,
} from "lucide-react";
import { memo } from "react";
import { useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { formatTimeOfDay, useTimeZone } from "@/format/times";
import { useResourceName } from "@/pages/explorer/resource-name";
import { hasNodeAppliedChange, useReceipt } from "@/pages/purges/receipt";
import { cn } from "@/ui/classes";
import { Panel } from "@/ui/panel";
import { QueryStateView } from "@/ui/state-view";
import { UntrustedText } from "@/ui/untrusted-text";
import { describeEvent, type EventContext, singleBlobId } from "./describe-event";
import { useTargetName } from "./target-name";
import { words } from "./words";

/** Icons by action prefix. */
const ICONS: readonly (readonly [action: string, icon: LucideIcon])[] = [
  ["purge", Eraser],
  ["pin", Pin],
  ["unpin", Pin],
  ["block", Ban],
  ["unblock", Ban],
  ["node", Server],
  ["region", Server],
  ["origin", Waypoints],
  ["publisher", Waypoints],
  ["key", KeyRound],
  ["file", File],
  ["certify", File],
  ["alert", Bell],
];

/** Routine actions that are hidden: key use, and an upload being sent to Walrus. */
const HIDDEN_AUDIT_ACTIONS = ["key.used", "file.store"];

const MAX_EVENTS_SHOWN = 8;

export default memo(function RecentEvents() {
  const entries = useApiQuery("listAudit", { limit: 5 * MAX_EVENTS_SHOWN }, { pollSeconds: 10 });
  useTimeZone();
  return (
    <Panel
      title={words.events}
      aside={
        <Link to="/audit" className="link">
          {words.audit}
        </Link>
      }
    >
      <QueryStateView query={entries} resourceName={words.eventsNoun}>
        {({ items }) => (
          <ul className="divide-y">
            {items
              .filter(({ action }) => !HIDDEN_AUDIT_ACTIONS.includes(action))
              .slice(0, MAX_EVENTS_SHOWN)
              .map((entry) => (
                <EventItem key={entry.seq} entry={entry} />
              ))}
          </ul>
        )}
      </QueryStateView>
    </Panel>
  );
});

/** Returns how many nodes have applied a purge. A rejected purge has no receipt. */
function usePurgeProgress({ action, outcome, target, count }: AuditEntry): EventContext["nodes"] {
  const isOne = action === "purge" && outcome === "done" && count === 1;
  const canReadReceipt = useCanCall("getReceipt");
  const { data } = useReceipt((isOne && canReadReceipt && target) || undefined);
  return data && { done: data.nodes.filter(hasNodeAppliedChange).length, all: data.nodes.length };
}

function EventItem({ entry }: { entry: AuditEntry }) {
  const { action, at, keyId, keyName, requestId } = entry;
  const Icon = ICONS.find(([begin]) => action.startsWith(begin))?.[1] ?? ScrollText;
  const file = useResourceName(singleBlobId(entry));
  const { summary, note, isWarning } = describeEvent(entry, {
    file,
    name: useTargetName(entry),
    nodes: usePurgeProgress(entry),
  });
  // Actions that the control plane took by itself have no key.
  const byline = [keyId && keyName, note].filter(Boolean).join(" · ");
  return (
    <li className="grid grid-cols-[58px_16px_minmax(0,1fr)] items-start gap-x-2 px-4 py-1.5 max-sm:px-3">
      <time dateTime={at ?? ""} className="pt-0.5 text-xs text-muted-foreground">
        {at && formatTimeOfDay(new Date(at), { seconds: true })}
      </time>
      <Icon aria-hidden className={cn("mt-0.5 text-muted-foreground", isWarning && "text-warn")} />
      <div className="min-w-0">
        <Link
          to="/audit"
          search={requestId ? { requestId } : { action }}
          className="block break-words hover:underline"
        >
          {summary}
        </Link>
        {byline && (
          <small className="block text-xs text-muted-foreground">
            <UntrustedText truncate="line" text={byline} />
          </small>
        )}
      </div>
    </li>
  );
}
