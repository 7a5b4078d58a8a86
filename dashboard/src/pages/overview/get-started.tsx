/** The first steps for a key that has no sites or vaults. */

import { Link } from "@tanstack/react-router";
import { Folder, Globe } from "lucide-react";
import type { ReactNode } from "react";
import { buttonVariants } from "@/ui/button";
import { Panel } from "@/ui/panel";
import { EmptyState } from "@/ui/state-view";
import { words } from "./words";

const { start: text } = words;

export function GetStartedPanel({ deployButton }: { deployButton: ReactNode }) {
  return (
    <Panel title={text.title}>
      <div className="grid grid-cols-[minmax(0,1fr)] max-md:divide-y md:grid-cols-2 md:divide-x">
        <EmptyState
          icon={Globe}
          title={text.site}
          actions={deployButton}
          command="wcdn deploy dist --site NAME"
        >
          {text.siteDetail}
        </EmptyState>
        <EmptyState
          icon={Folder}
          title={text.files}
          actions={
            <Link to="/files" hash="new-vault" className={buttonVariants()}>
              {text.createVault}
            </Link>
          }
          command="wcdn vaults create NAME"
        >
          {text.filesDetail}
        </EmptyState>
      </div>
    </Panel>
  );
}
