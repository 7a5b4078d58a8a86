/** Panel of actions on a blob, each with a description of its effect. */

import { useCanCall } from "@/api/session";
import { Panel } from "@/ui/panel";
import { BlockAction } from "./actions/block";
import { PinAction } from "./actions/pin";
import { PreloadAction } from "./actions/preload";
import { PurgeAction } from "./actions/purge";
import type { ActionProps } from "./actions/row";
import { words } from "./words";

/** Shows the actions that the key may perform. Renders nothing if there are none. */
export function BlobActions(props: ActionProps) {
  const { blocked, pinned } = props.explanation;
  const canPreload = useCanCall("preload");
  const canPin = useCanCall(pinned ? "unpin" : "pin");
  const canPurge = useCanCall("purgeOne");
  const canBlock = useCanCall(blocked ? "unblock" : "block");
  if (!canPreload && !canPin && !canPurge && !canBlock) return null;
  return (
    <Panel title={words.actions}>
      <ul className="divide-y">
        {canPreload && !blocked && <PreloadAction {...props} />}
        {canPin && <PinAction {...props} />}
        {canPurge && <PurgeAction {...props} />}
        {canBlock && <BlockAction {...props} />}
      </ul>
    </Panel>
  );
}
