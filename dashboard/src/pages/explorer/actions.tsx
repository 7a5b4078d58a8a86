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
export function Actions(props: ActionProps) {
  const { blocked, pinned } = props.explanation;
  const mayPreload = useCanCall("preload");
  const mayPin = useCanCall(pinned ? "unpin" : "pin");
  const mayPurge = useCanCall("purgeOne");
  const mayBlock = useCanCall(blocked ? "unblock" : "block");
  if (!mayPreload && !mayPin && !mayPurge && !mayBlock) return null;
  return (
    <Panel title={words.can}>
      <ul className="divide-y">
        {mayPreload && !blocked && <PreloadAction {...props} />}
        {mayPin && <PinAction {...props} />}
        {mayPurge && <PurgeAction {...props} />}
        {mayBlock && <BlockAction {...props} />}
      </ul>
    </Panel>
  );
}
