/** One origin: why it is as it is, what it answered, and what edges say of it. */

import type { Origin, OriginHealth, Probe, RegionTraffic } from "@wcdn/client";
import { Minus, Waypoints } from "lucide-react";
import { count, micros, text, whole } from "@/format/numbers";
import { Badge } from "@/ui/badge";
import { CloseButton } from "@/ui/button";
import { CopyButton, CopyLine } from "@/ui/copy";
import { Facts } from "@/ui/facts";
import { Time } from "@/ui/figure";
import { Foreign } from "@/ui/foreign";
import { Panel, PanelBody } from "@/ui/panel";
import { Blank } from "@/ui/state-view";
import { type Column, Table } from "@/ui/table";
import { EditButton } from "./eject";
import { ProbeButton } from "./probe";
import { State } from "./table";
import { words } from "./words";

interface Props {
  health: OriginHealth;
  /** As it is set, if the key may see that. */
  origin: Origin | undefined;
  isOnly: boolean;
  eject: (origin: OriginHealth) => void;
  /** Left out where it is shown by itself. */
  close?: (() => void) | undefined;
}

export function OneOrigin({ health, origin, isOnly, eject, close }: Props) {
  const { name, kind, state, url } = health;
  const { facts } = words;
  const isEjected = state === "ejected";
  const flag = kind === "publisher" ? " --publisher" : "";
  return (
    <Panel title={name} aside={close && <Close run={close} />}>
      <PanelBody className="grid grid-cols-[minmax(0,1fr)] gap-3">
        <Facts
          of={[
            [words.state, <State key="state" of={health} />],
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
            [facts.operator, origin?.operator && <Foreign key="operator" of={origin.operator} />],
            [facts.trust, origin?.trusted ? facts.trusted : undefined],
            [facts.weight, origin?.weight || undefined],
            [facts.probed, <Time key="probed" ago at={health.probedAt} />],
          ]}
        />
        <div className="flex flex-wrap gap-2">
          <EditButton origin={health} ask={eject} isOnly={isOnly} />
          <ProbeButton names={[name]} />
        </div>
        <CopyLine>{`wcdn origins ${isEjected ? "restore" : "eject"} ${name}${flag}`}</CopyLine>
      </PanelBody>
      {health.probes.length > 0 && (
        <div className="border-t">
          <Table
            label={words.asked}
            items={health.probes.slice(0, PROBES_SHOWN)}
            columns={PROBES}
            idOf={({ at, asked, tookUs }) => `${at} ${asked} ${tookUs}`}
          />
        </div>
      )}
      {health.regions.length > 0 && (
        <div className="border-t">
          <Table
            label={words.regions}
            items={health.regions}
            columns={REGIONS}
            idOf={({ region }) => region}
          />
        </div>
      )}
    </Panel>
  );
}

/** For a name that leads to none. */
export function Missing({ name, close }: { name: string; close: () => void }) {
  return (
    <Panel title={words.origin} aside={<Close run={close} />}>
      <Blank icon={Waypoints} title={words.missing(name)}>
        {words.missingDetail}
      </Blank>
    </Panel>
  );
}

function Close({ run }: { run: () => void }) {
  return <CloseButton close={run} />;
}

/** Results that count neither for nor against it. */
const NEITHER = ["unknown", "skipped"];

/** The latest: more of them say nothing that the strip does not. */
const PROBES_SHOWN = 10;

const PROBES: readonly Column<Probe>[] = [
  { id: "at", head: words.asked, cell: ({ at }) => <Time at={at} /> },
  { id: "for", head: words.for, cell: ({ asked }) => words.purposes[asked] ?? asked },
  {
    id: "answer",
    head: words.answer,
    cell: ({ result, reason, tookUs }) =>
      result === "ok" ? (
        <Badge>{text(micros(tookUs))}</Badge>
      ) : (
        <>
          <Badge {...(NEITHER.includes(result) ? { icon: Minus } : { tone: "bad" })}>
            {words.results[result] ?? result}
          </Badge>
          {reason && (
            <small className="block text-xs break-words text-muted-foreground">
              <Foreign of={reason} />
            </small>
          )}
        </>
      ),
  },
];

const REGIONS: readonly Column<RegionTraffic>[] = [
  { id: "region", head: words.region, cell: ({ region }) => region },
  {
    id: "requests",
    head: words.requests,
    isFigure: true,
    cell: ({ requests }) => text(count(requests)),
  },
  {
    id: "failures",
    head: words.failures,
    isFigure: true,
    cell: ({ failures }) => whole(failures),
  },
  {
    id: "lies",
    head: words.lies,
    isFigure: true,
    cell: ({ lies }) =>
      lies > 0 ? <b className="text-destructive">{whole(lies)}</b> : whole(lies),
  },
  {
    id: "p95",
    head: words.p95,
    isFigure: true,
    cell: ({ headP95Ms }) => (headP95Ms > 0 ? text(micros(headP95Ms * 1_000)) : "–"),
  },
];
