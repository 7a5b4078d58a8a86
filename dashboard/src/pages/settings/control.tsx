/** Panel with the control plane's version and status. */

import type { Status } from "@wcdn/client";
import type { ReactNode } from "react";
import { useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { countQuantity, formatInteger, formatQuantity } from "@/format/numbers";
import { Badge } from "@/ui/badge";
import { DescriptionList } from "@/ui/description-list";
import { Panel, PanelBody, PanelFoot } from "@/ui/panel";
import { QueryStateView } from "@/ui/state-view";
import { words } from "./words";

const { control } = words;

export function ControlPlanePanel() {
  const health = useApiQuery("health", {}, { pollSeconds: 10 });
  const status = useApiQuery(
    "getStatus",
    {},
    { pollSeconds: 10, enabled: useCanCall("getStatus") },
  );
  return (
    <Panel title={control.title}>
      <PanelBody>
        <QueryStateView query={health} resourceName={control.stateNoun}>
          {({ version, status: state }) => (
            <DescriptionList
              items={[
                [control.version, version],
                [control.state, renderStateBadge(state)],
                ...(status.data ? statusRows(status.data) : []),
              ]}
            />
          )}
        </QueryStateView>
      </PanelBody>
      <PanelFoot>
        <a href="/docs/" className="link">
          {control.docs}
        </a>
      </PanelFoot>
    </Panel>
  );
}

function renderStateBadge(state: string): ReactNode {
  const text = control.states[state as keyof typeof control.states] ?? state;
  return <Badge tone={state === "serving" ? "ok" : "warn"}>{text}</Badge>;
}

/** Returns the rows that only a key with permission to read nodes can see. */
function statusRows(status: Status): [string, ReactNode][] {
  const { nodesLive, head, floorSeq, checksByProof, checksById } = status;
  const checks = control.checksSummary(
    formatQuantity(countQuantity(checksByProof)),
    formatQuantity(countQuantity(checksById)),
  );
  return [
    [control.nodes, formatInteger(nodesLive)],
    [control.head, head ?? undefined],
    [control.floor, formatInteger(floorSeq)],
    [control.committee, renderWalrusCommittee(status)],
    [control.checks, checks],
  ];
}

function renderWalrusCommittee({ committee }: Status): ReactNode {
  if (!committee) return control.noCommittee;
  const { epoch, nodes, leftOut, problem } = committee;
  return (
    <>
      {control.committeeSummary(epoch, nodes)}
      {leftOut > 0 && control.excluded(leftOut)}
      {problem && (
        <Badge tone="warn" className="whitespace-normal">
          {problem}
        </Badge>
      )}
    </>
  );
}
