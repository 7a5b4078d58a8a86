/** Detail panel for one origin: its status and reason, recent probes, and traffic reported by edges. */

import type { Origin, OriginHealth, Probe, RegionTraffic } from "@wcdn/client";
import { Minus, Waypoints } from "lucide-react";
import { count, formatInteger, formatQuantity, micros } from "@/format/numbers";
import { Badge } from "@/ui/badge";
import { CloseButton } from "@/ui/button";
import { CopyButton, CopyLine } from "@/ui/copy";
import { DescriptionList } from "@/ui/description-list";
import { Time } from "@/ui/figure";
import { Panel, PanelBody } from "@/ui/panel";
import { EmptyState } from "@/ui/state-view";
import { type Column, Table } from "@/ui/table";
import { UntrustedText } from "@/ui/untrusted-text";
import { EjectOrRestoreButton } from "./eject";
import { ProbeButton } from "./probe";
import { OriginState } from "./table";
import { words } from "./words";

interface Props {
  health: OriginHealth;
  /** The origin's configuration, if the key may read it. */
  origin: Origin | undefined;
  isOnly: boolean;
  eject: (origin: OriginHealth) => void;
  /** Omitted when the panel opened automatically. */
  close?: (() => void) | undefined;
}

export function OriginDetails({ health, origin, isOnly, eject, close }: Props) {
  const { name, kind, state, url } = health;
  const { facts } = words;
  const isEjected = state === "ejected";
  const flag = kind === "publisher" ? " --publisher" : "";
  return (
    <Panel title={name} aside={close && <Close run={close} />}>
      <PanelBody className="grid grid-cols-[minmax(0,1fr)] gap-3">
        <DescriptionList
          of={[
            [words.state, <OriginState key="state" of={health} />],
            [facts.since, <Time key="since" at={health.since} />],
            [
              facts.by,
              isEjected && origin ? (origin.automatic ? facts.automatic : facts.manual) : undefined,
            ],
            [facts.lie, health.liedAt ? <Time key="lie" at={health.liedAt} /> : undefined],
            [words.score, `${health.score} of 100`],
            [facts.success, `${health.successPercent} %`],
            [
              facts.url,
              <span key="url" className="break-all">
                {url.replace(/^https:\/\//, "")} <CopyButton text={url} />
              </span>,
            ],
            [
              facts.operator,
              origin?.operator && <UntrustedText key="operator" of={origin.operator} />,
            ],
            [facts.trust, origin?.trusted ? facts.trusted : undefined],
            [facts.weight, origin?.weight || undefined],
            [facts.probed, <Time key="probed" ago at={health.probedAt} />],
          ]}
        />
        <div className="flex flex-wrap gap-2">
          <EjectOrRestoreButton origin={health} ask={eject} isOnly={isOnly} />
          <ProbeButton names={[name]} />
        </div>
        <CopyLine>{`wcdn origins ${isEjected ? "restore" : "eject"} ${name}${flag}`}</CopyLine>
      </PanelBody>
      {health.probes.length > 0 && (
        <div className="border-t">
          <Table
            label={words.asked}
            items={health.probes.slice(0, PROBES_SHOWN)}
            columns={PROBE_COLUMNS}
            idOf={({ at, asked, tookUs }) => `${at} ${asked} ${tookUs}`}
          />
        </div>
      )}
      {health.regions.length > 0 && (
        <div className="border-t">
          <Table
            label={words.regions}
            items={health.regions}
            columns={REGION_COLUMNS}
            idOf={({ region }) => region}
          />
        </div>
      )}
    </Panel>
  );
}

/** Shows a "not found" panel for an unknown origin name. */
export function OriginNotFound({ name, close }: { name: string; close: () => void }) {
  return (
    <Panel title={words.origin} aside={<Close run={close} />}>
      <EmptyState icon={Waypoints} title={words.missing(name)}>
        {words.missingDetail}
      </EmptyState>
    </Panel>
  );
}

function Close({ run }: { run: () => void }) {
  return <CloseButton close={run} />;
}

/** Probe results that count as neither success nor failure. */
const INCONCLUSIVE_RESULTS = ["unknown", "skipped"];

/** Number of recent probes listed. The probe strip already summarizes older ones. */
const PROBES_SHOWN = 10;

const PROBE_COLUMNS: readonly Column<Probe>[] = [
  { id: "at", head: words.asked, cell: ({ at }) => <Time at={at} /> },
  { id: "for", head: words.for, cell: ({ asked }) => words.purposes[asked] ?? asked },
  {
    id: "answer",
    head: words.answer,
    cell: ({ result, reason, tookUs }) =>
      result === "ok" ? (
        <Badge>{formatQuantity(micros(tookUs))}</Badge>
      ) : (
        <>
          <Badge {...(INCONCLUSIVE_RESULTS.includes(result) ? { icon: Minus } : { tone: "bad" })}>
            {words.results[result] ?? result}
          </Badge>
          {reason && (
            <small className="block text-xs break-words text-muted-foreground">
              <UntrustedText of={reason} />
            </small>
          )}
        </>
      ),
  },
];

const REGION_COLUMNS: readonly Column<RegionTraffic>[] = [
  { id: "region", head: words.region, cell: ({ region }) => region },
  {
    id: "requests",
    head: words.requests,
    isFigure: true,
    cell: ({ requests }) => formatQuantity(count(requests)),
  },
  {
    id: "failures",
    head: words.failures,
    isFigure: true,
    cell: ({ failures }) => formatInteger(failures),
  },
  {
    id: "lies",
    head: words.lies,
    isFigure: true,
    cell: ({ lies }) =>
      lies > 0 ? <b className="text-destructive">{formatInteger(lies)}</b> : formatInteger(lies),
  },
  {
    id: "p95",
    head: words.p95,
    isFigure: true,
    cell: ({ headP95Ms }) => (headP95Ms > 0 ? formatQuantity(micros(headP95Ms * 1_000)) : "–"),
  },
];
