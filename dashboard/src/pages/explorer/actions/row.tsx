/** The props and layout that all blob actions share. */

import type { Explanation } from "@wcdn/client";
import type { ReactNode } from "react";
import { CopyButton } from "@/ui/copy";
import { words } from "../words";

export interface ActionProps {
  explanation: Explanation;
  isPatch: boolean;
}

interface ActionRowProps {
  title: string;
  /** Description of the action's effect. */
  children: ReactNode;
  button: ReactNode;
  /** The equivalent CLI command. */
  command: string;
}

export function ActionRow({ title, children, button, command }: ActionRowProps) {
  return (
    <li className="grid grid-cols-[minmax(0,1fr)_auto_auto] items-start gap-x-2 py-2.5 pr-3 pl-4 max-sm:pl-3">
      <div>
        <h3 className="text-sm">{title}</h3>
        <div className="break-words text-muted-foreground">{children}</div>
      </div>
      {button}
      <CopyButton text={command} label={`${words.copyCommand}: ${command}`} className="mt-0.5" />
    </li>
  );
}
