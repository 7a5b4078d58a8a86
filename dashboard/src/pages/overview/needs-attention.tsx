/** Panel of issues that need an operator: unreachable nodes, ejected origins and unsilenced alerts. */

import { Link } from "@tanstack/react-router";
import type { Node, OriginHealth } from "@wcdn/client";
import { TriangleAlert } from "lucide-react";
import { memo, type ReactNode } from "react";
import { useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { isUnreachable } from "@/format/nodes";
import { appendTimeZone, formatRelative, formatTimeOfDay } from "@/format/times";
import { buttonVariants } from "@/ui/button";
import { cn } from "@/ui/classes";
import { Panel } from "@/ui/panel";
import { UntrustedText } from "@/ui/untrusted-text";
import { words } from "./words";

interface AttentionItem {
  id: string;
  title: string;
  detail: string;
  isCritical?: boolean;
  open: ReactNode;
}

/** Alert rules that are skipped here, because the affected nodes are listed individually. */
const NODE_ALERT_RULES = ["node-lost", "node-behind"];

interface Props {
  nodes: readonly Node[];
  origins: readonly OriginHealth[];
}

export const NeedsAttentionPanel = memo(function NeedsAttentionPanel({ nodes, origins }: Props) {
  const { data } = useApiQuery(
    "listAlerts",
    {},
    { pollSeconds: 30, enabled: useCanCall("listAlerts") },
  );
  const alerts =
    data?.items.filter((alert) => !alert.silenced && !NODE_ALERT_RULES.includes(alert.rule)) ?? [];
  const issues: AttentionItem[] = [
    ...nodes.filter(isUnreachable).map(({ node, confirmedAgoMs }) => ({
      id: node,
      title: words.isUnreachable(node),
      detail: words.unreachableDetail(
        appendTimeZone(formatTimeOfDay(new Date(Date.now() - confirmedAgoMs))),
      ),
      open: (
        <Link to="/nodes" search={{ node }} className={buttonVariants()}>
          {words.open}
        </Link>
      ),
    })),
    ...origins
      .filter(({ state }) => state === "ejected")
      .map(({ name, reason }) => ({
        id: name,
        title: words.isEjected(name),
        detail: reason ?? "",
        open: (
          <Link to="/origins" search={{ name }} className={buttonVariants()}>
            {words.open}
          </Link>
        ),
      })),
    ...alerts.map(({ id, summary, rule, beganAt, severity }) => ({
      id,
      title: summary,
      detail: `${rule}, ${beganAt ? formatRelative(new Date(beganAt)) : ""}`,
      isCritical: severity === "critical",
      open: (
        <Link to="/alerts" search={{ id }} className={buttonVariants()}>
          {words.open}
        </Link>
      ),
    })),
  ];
  if (issues.length === 0) return null;
  return (
    <Panel title={words.needsAttention} aside={<span className="text-xs">{issues.length}</span>}>
      <ul className="divide-y">
        {issues.map(({ id, title, detail, isCritical, open }) => (
          <li
            key={id}
            className="grid grid-cols-[16px_minmax(0,1fr)_auto] items-center gap-x-2 py-2 pr-3 pl-4 max-sm:px-3"
          >
            <TriangleAlert
              aria-hidden
              className={cn("mt-0.5 self-start text-warn", isCritical && "text-destructive")}
            />
            <span className="break-words">
              <UntrustedText text={title} />
              <small className="block text-xs text-muted-foreground">
                <UntrustedText text={detail} />
              </small>
            </span>
            {open}
          </li>
        ))}
      </ul>
    </Panel>
  );
});
