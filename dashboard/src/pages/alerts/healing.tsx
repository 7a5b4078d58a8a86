/** Panel that lists the self-healing features and their most recent actions. */

import { Link } from "@tanstack/react-router";
import { useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { Time } from "@/ui/figure";
import { Panel, PanelBody } from "@/ui/panel";
import { StateView } from "@/ui/state-view";
import { UntrustedText } from "@/ui/untrusted-text";
import { words } from "./words";

/** Actor name of self-healing actions in the audit log. */
const HEALING_ACTOR = "healing";

export function Healing() {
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
          {words.heals.map(([what, how]) => (
            <li key={what}>
              <b className="font-medium">{what}</b>{" "}
              <span className="text-muted-foreground">{how}</span>
            </li>
          ))}
        </ul>
      </PanelBody>
      {useCanCall("listAudit") && <RecentActions />}
    </Panel>
  );
}

function RecentActions() {
  const steps = useApiQuery("listAudit", { key: HEALING_ACTOR, limit: 5 }, { every: 30 });
  return (
    <div className="border-t">
      <StateView
        query={steps}
        what={words.steps}
        empty={({ items }) =>
          items.length === 0 && (
            <PanelBody className="text-muted-foreground">{words.noSteps}</PanelBody>
          )
        }
      >
        {({ items }) => (
          <ul className="divide-y" aria-label={words.steps}>
            {items.map(({ seq, at, action, target }) => (
              <li key={seq} className="flex flex-wrap gap-x-2 px-4 py-1.5 max-sm:px-3">
                <span className="text-muted-foreground">
                  <Time at={at} />
                </span>
                {action}
                <UntrustedText className="min-w-0" of={target} />
              </li>
            ))}
          </ul>
        )}
      </StateView>
    </div>
  );
}
