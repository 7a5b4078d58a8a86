/** Panels that load on demand. If a panel's code cannot be fetched, the rest of the page keeps working. */

import { CircleX } from "lucide-react";
import { type FunctionComponent, lazy } from "react";
import { Button } from "@/ui/button";
import { Panel } from "@/ui/panel";
import { EmptyState } from "@/ui/state-view";
import { words } from "./words";

export function lazyPanel<Props>(load: () => Promise<{ default: FunctionComponent<Props> }>) {
  return lazy<FunctionComponent<Props>>(() => load().catch(() => ({ default: UnavailablePanel })));
}

function UnavailablePanel() {
  // Browsers remember a failed import until the page reloads.
  const reload = <Button onClick={() => location.reload()}>{words.reload}</Button>;
  return (
    <Panel>
      <EmptyState icon={CircleX} title={words.panelFailed} actions={reload} />
    </Panel>
  );
}
