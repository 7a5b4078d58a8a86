/** The latest entries of the audit log, in words. */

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
import { useCall } from "@/api/calls";
import { useMay } from "@/api/session";
import { clock, useZone } from "@/format/times";
import { hasApplied, useReceipt } from "@/pages/purges/receipt";
import { cn } from "@/ui/classes";
import { Foreign } from "@/ui/foreign";
import { Panel } from "@/ui/panel";
import { StateView } from "@/ui/state-view";
import { useBlobName } from "./blob-name";
import { blobOf, type Known, tell } from "./happened";
import { useTargetName } from "./target-name";
import { words } from "./words";

/** By what an action begins with. */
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

/** No news: a key was used, or an upload is on its way to Walrus. */
const QUIET = ["key.used", "file.store"];

const SHOWN = 8;

export const Events = memo(function Events() {
  const entries = useCall("listAudit", { limit: 5 * SHOWN }, { every: 10 });
  useZone();
  return (
    <Panel
      title={words.events}
      aside={
        <Link to="/audit" className="link">
          {words.audit}
        </Link>
      }
    >
      <StateView query={entries} what={words.theEvents}>
        {({ items }) => (
          <ul className="divide-y">
            {items
              .filter(({ action }) => !QUIET.includes(action))
              .slice(0, SHOWN)
              .map((entry) => (
                <Entry key={entry.seq} entry={entry} />
              ))}
          </ul>
        )}
      </StateView>
    </Panel>
  );
});

/** Of a purge, how many nodes have answered; of one that was refused there is no receipt. */
function useNodes({ action, outcome, target, count }: AuditEntry): Known["nodes"] {
  const isOne = action === "purge" && outcome === "done" && count === 1;
  const mayAsk = useMay("getReceipt");
  const { data } = useReceipt((isOne && mayAsk && target) || undefined);
  return data && { done: data.nodes.filter(hasApplied).length, all: data.nodes.length };
}

function Entry({ entry }: { entry: AuditEntry }) {
  const { action, at, keyId, keyName, requestId } = entry;
  const Shape = ICONS.find(([begin]) => action.startsWith(begin))?.[1] ?? ScrollText;
  const file = useBlobName(blobOf(entry));
  const { sentence, note, isTrouble } = tell(entry, {
    file,
    name: useTargetName(entry),
    nodes: useNodes(entry),
  });
  // What the program did by itself has no key.
  const more = [keyId && keyName, note].filter(Boolean).join(" · ");
  return (
    <li className="grid grid-cols-[58px_16px_minmax(0,1fr)] items-start gap-x-2 px-4 py-1.5 max-sm:px-3">
      <time dateTime={at ?? ""} className="pt-0.5 text-xs text-muted-foreground">
        {at && clock(new Date(at), { seconds: true })}
      </time>
      <Shape aria-hidden className={cn("mt-0.5 text-muted-foreground", isTrouble && "text-warn")} />
      <div className="min-w-0">
        <Link
          to="/audit"
          search={requestId ? { requestId } : { action }}
          className="block break-words hover:underline"
        >
          {sentence}
        </Link>
        {more && (
          <small className="block text-xs text-muted-foreground">
            <Foreign fit="line" of={more} />
          </small>
        )}
      </div>
    </li>
  );
}
