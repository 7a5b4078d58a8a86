/** The deploys of a site, and the action that makes one of them live. */

import type { Deploy } from "@wcdn/client";
import { CircleDashed, Eye, History, type LucideIcon } from "lucide-react";
import { useMemo, useState } from "react";
import { useApiList } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { formatWal } from "@/format/cost";
import { wcdnCommand } from "@/format/shell";
import { Badge } from "@/ui/badge";
import { Button } from "@/ui/button";
import { type Column, DataTable } from "@/ui/data-table";
import { Panel } from "@/ui/panel";
import { EmptyState, QueryStateView } from "@/ui/state-view";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedByteSize, FormattedTimestamp } from "@/ui/value";
import { Expiry } from "./expiry";
import { SwitchDialog, switchText } from "./switch-dialog";
import { words } from "./words";

const { deploys: text } = words;

/** States in which a deploy is served at its own URL. */
const SERVED_STATES = ["live", "superseded", "preview"];

const STATE_ICONS: Record<string, LucideIcon> = {
  uploading: CircleDashed,
  ready: CircleDashed,
  superseded: History,
  overtaken: CircleDashed,
  preview: Eye,
};

const NOTE_CLASS = "text-xs text-muted-foreground";

const COLUMNS: readonly Column<Deploy>[] = [
  {
    id: "id",
    header: text.id,
    cell: ({ id, url, needsPin, state, message, createdAt, branch, branchUrl }) => (
      <>
        {message && <UntrustedText truncate="lines" text={message} className="font-medium" />}
        {url && !needsPin && SERVED_STATES.includes(state) ? (
          <a href={url} title={url} target="_blank" rel="noreferrer" className="link font-mono">
            {id}
          </a>
        ) : (
          <span className="font-mono">{id}</span>
        )}
        {branch && branchUrl && !needsPin && SERVED_STATES.includes(state) && (
          <a href={branchUrl} target="_blank" rel="noreferrer" className="link block text-xs">
            <UntrustedText truncate="lines" text={branch} />
          </a>
        )}
        {/* Replaces the Created column where the table is too narrow for it. */}
        <div className={`${NOTE_CLASS} hidden @max-[680px]:block`}>
          <FormattedTimestamp at={createdAt} relative />
        </div>
      </>
    ),
  },
  {
    id: "state",
    header: text.state,
    cell: ({ state, problem }) => (
      <>
        <Badge
          tone={state === "failed" || state === "expired" ? "warn" : "ok"}
          icon={STATE_ICONS[state]}
          className={state === "live" ? "font-semibold" : undefined}
        >
          {text.states[state] ?? state}
        </Badge>
        {problem && <UntrustedText truncate="lines" text={problem} className={NOTE_CLASS} />}
      </>
    ),
  },
  {
    id: "created",
    header: text.created,
    hidePriority: 3,
    cell: ({ createdAt, createdBy }) => (
      <>
        <FormattedTimestamp at={createdAt} relative />
        <UntrustedText truncate="lines" text={text.by(createdBy)} className={NOTE_CLASS} />
      </>
    ),
  },
  {
    id: "size",
    header: text.size,
    isNumeric: true,
    hidePriority: 4,
    cell: ({ bytes }) => <FormattedByteSize value={bytes} />,
  },
  {
    id: "cost",
    header: text.cost,
    isNumeric: true,
    hidePriority: 2,
    cell: ({ costFrost }) => formatWal(costFrost),
  },
];

const getId = ({ id }: Deploy) => id;

export function DeploysPanel({ site, renews }: { site: string; renews: boolean }) {
  const deploys = useApiList("listDeploys", { site }, { pollSeconds: 10 });
  const canDeploy = useCanCall("createDeploy");
  const canSwitch = useCanCall("rollBackSite");
  const [target, setTarget] = useState<Deploy>();
  const columns = useMemo(() => {
    const expiry: Column<Deploy> = {
      id: "expires",
      header: renews ? words.storage : text.expires,
      hidePriority: 3,
      cell: ({ expiresAt, state }) => (
        <Expiry at={expiresAt} renews={renews && state !== "expired"} />
      ),
    };
    const actions: Column<Deploy> = {
      id: "actions",
      header: text.actions,
      isNumeric: true,
      cell: (deploy) =>
        (deploy.state === "superseded" || deploy.state === "preview") && (
          <Button onClick={() => setTarget(deploy)}>{switchText(deploy).open}</Button>
        ),
    };
    return canSwitch ? [...COLUMNS, expiry, actions] : [...COLUMNS, expiry];
  }, [canSwitch, renews]);
  return (
    <Panel
      title={text.title}
      note={canDeploy && <span className="max-sm:hidden">{words.dropNote}</span>}
    >
      <QueryStateView
        query={{ ...deploys, data: deploys.items }}
        resourceName={text.noun}
        empty={(items) =>
          items.length === 0 && (
            <EmptyState
              icon={History}
              title={text.none}
              command={wcdnCommand("deploy", ["DIR"], { site })}
            />
          )
        }
      >
        {(items) => (
          <DataTable
            label={text.title}
            items={items}
            columns={columns}
            getId={getId}
            pagination={deploys}
          />
        )}
      </QueryStateView>
      {target && <SwitchDialog deploy={target} close={() => setTarget(undefined)} />}
    </Panel>
  );
}
