/** Panel that lists the self-healing features and their most recent actions. */

import { Link } from "@tanstack/react-router";
import { useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { Panel, PanelBody } from "@/ui/panel";
import { QueryStateView } from "@/ui/state-view";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { words } from "./words";

/** Actor name of self-healing actions in the audit log. */
const HEALING_ACTOR = "healing";

export function SelfHealingPanel() {
  return (
    <Panel
      title={words.healing}
      aside={
        useCanCall("listAudit") && (
          <Link to="/audit" search={{ key: HEALING_ACTOR }} className="link">
            {words.audit}
          </Link>
        )
      }
    >
      <PanelBody>
        <ul className="grid gap-2">
          {words.healingFeatures.map(([feature, description]) => (
            <li key={feature}>
              <b className="font-medium">{feature}</b>{" "}
              <span className="text-muted-foreground">{description}</span>
            </li>
          ))}
        </ul>
      </PanelBody>
      {useCanCall("listAudit") && <RecentHealingActions />}
    </Panel>
  );
}

function RecentHealingActions() {
  const recentActions = useApiQuery(
    "listAudit",
    { key: HEALING_ACTOR, limit: 5 },
    { pollSeconds: 30 },
  );
  return (
    <div className="border-t">
      <QueryStateView
        query={recentActions}
        resourceName={words.recentActions}
        empty={({ items }) =>
          items.length === 0 && (
            <PanelBody className="text-muted-foreground">{words.noRecentActions}</PanelBody>
          )
        }
      >
        {({ items }) => (
          <ul className="divide-y" aria-label={words.recentActions}>
            {items.map(({ seq, at, action, target }) => (
              <li key={seq} className="flex flex-wrap gap-x-2 px-4 py-1.5 max-sm:px-3">
                <span className="text-muted-foreground">
                  <FormattedTimestamp at={at} />
                </span>
                {action}
                <UntrustedText className="min-w-0" text={target} />
              </li>
            ))}
          </ul>
        )}
      </QueryStateView>
    </div>
  );
}
