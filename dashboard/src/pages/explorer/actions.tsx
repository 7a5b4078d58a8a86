/** Panel of actions on a blob, each with a description of its effect. */

import type { Explanation } from "@wcdn/client";
import type { ReactNode } from "react";
import { useCanCall } from "@/api/session";
import { CopyButton } from "@/ui/copy";
import { Panel } from "@/ui/panel";
import { BlockAction } from "./actions/block";
import { PinAction } from "./actions/pin";
import { PreloadAction } from "./actions/preload";
import { PurgeAction } from "./actions/purge";
import { words } from "./words";

export interface ActionProps {
  explanation: Explanation;
  isPatch: boolean;
}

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

interface ActionRowProps {
  title: string;
  /** Description of the action's effect. */
  children: ReactNode;
  button: ReactNode;
  /** The equivalent CLI command. */
  line: string;
}

export function ActionRow({ title, children, button, line }: ActionRowProps) {
  return (
    <li className="grid grid-cols-[minmax(0,1fr)_auto_auto] items-start gap-x-2 py-2.5 pr-3 pl-4 max-sm:pl-3">
      <div>
        <h3 className="text-sm">{title}</h3>
        <div className="break-words text-muted-foreground">{children}</div>
      </div>
      {button}
      <CopyButton text={line} label={`${words.copyLine}: ${line}`} className="mt-0.5" />
    </li>
  );
}
