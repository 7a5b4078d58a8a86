/** Detail panel for one origin: its status and reason, recent probes, and traffic reported by edges. */

import type { Origin, OriginHealth, Probe, RegionTraffic } from "@wcdn/client";
import { Minus, Waypoints } from "lucide-react";
import { countQuantity, formatInteger, formatQuantity, microsQuantity } from "@/format/numbers";
import { Badge } from "@/ui/badge";
import { CloseButton } from "@/ui/button";
import { CopyableCommand, CopyButton } from "@/ui/copy";
import { DescriptionList } from "@/ui/description-list";
import { Panel, PanelBody } from "@/ui/panel";
import { EmptyState } from "@/ui/state-view";
import { type Column, Table } from "@/ui/table";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { EjectOrRestoreButton } from "./eject";
import { ProbeButton } from "./probe";
import { OriginStateCell } from "./table";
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
  const { details: detailsText } = words;
  const isEjected = state === "ejected";
  const flag = kind === "publisher" ? " --publisher" : "";
  return (
    <Panel title={name} aside={close && <CloseDetailsButton run={close} />}>
      <PanelBody className="grid grid-cols-[minmax(0,1fr)] gap-3">
        <DescriptionList
          items={[
            [words.state, <OriginStateCell key="state" origin={health} />],
            [detailsText.since, <FormattedTimestamp key="since" at={health.since} />],
            [
              detailsText.ejectedBy,
              isEjected && origin
                ? origin.automatic
                  ? detailsText.automatic
                  : detailsText.manual
                : undefined,
            ],
            [
              detailsText.lastCorruptData,
              health.liedAt ? <FormattedTimestamp key="lie" at={health.liedAt} /> : undefined,
            ],
            [words.score, `${health.score} of 100`],
            [detailsText.success, `${health.successPercent} %`],
            [
              detailsText.url,
              <span key="url" className="break-all">
                {url.replace(/^https:\/\//, "")} <CopyButton text={url} />
              </span>,
            ],
            [
              detailsText.operator,
              origin?.operator && <UntrustedText key="operator" text={origin.operator} />,
            ],
            [detailsText.trust, origin?.trusted ? detailsText.trusted : undefined],
            [detailsText.weight, origin?.weight || undefined],
            [detailsText.probed, <FormattedTimestamp key="probed" relative at={health.probedAt} />],
          ]}
        />
        <div className="flex flex-wrap gap-2">
          <EjectOrRestoreButton origin={health} onRequestConfirm={eject} isOnly={isOnly} />
          <ProbeButton names={[name]} />
        </div>
        <CopyableCommand>{`wcdn origins ${isEjected ? "restore" : "eject"} ${name}${flag}`}</CopyableCommand>
      </PanelBody>
      {health.probes.length > 0 && (
        <div className="border-t">
          <Table
            label={words.recentProbes}
            items={health.probes.slice(0, PROBES_SHOWN)}
            columns={PROBE_COLUMNS}
            getId={({ at, asked: probeType, tookUs }) => `${at} ${probeType} ${tookUs}`}
          />
        </div>
      )}
      {health.regions.length > 0 && (
        <div className="border-t">
          <Table
            label={words.regions}
            items={health.regions}
            columns={REGION_COLUMNS}
            getId={({ region }) => region}
          />
        </div>
      )}
    </Panel>
  );
}

/** Shows a "not found" panel for an unknown origin name. */
export function OriginNotFound({ name, close }: { name: string; close: () => void }) {
  return (
    <Panel title={words.origin} aside={<CloseDetailsButton run={close} />}>
      <EmptyState icon={Waypoints} title={words.missing(name)}>
        {words.missingDetail}
      </EmptyState>
    </Panel>
  );
}

function CloseDetailsButton({ run }: { run: () => void }) {
  return <CloseButton close={run} />;
}

/** Probe results that count as neither success nor failure. */
const INCONCLUSIVE_RESULTS = ["unknown", "skipped"];

/** Number of recent probes listed. The probe strip already summarizes older ones. */
const PROBES_SHOWN = 10;

const PROBE_COLUMNS: readonly Column<Probe>[] = [
  { id: "at", header: words.recentProbes, cell: ({ at }) => <FormattedTimestamp at={at} /> },
  {
    id: "for",
    header: words.probeType,
    cell: ({ asked: probeType }) => words.probeTypes[probeType] ?? probeType,
  },
  {
    id: "answer",
    header: words.result,
    cell: ({ result, reason, tookUs }) =>
      result === "ok" ? (
        <Badge>{formatQuantity(microsQuantity(tookUs))}</Badge>
      ) : (
        <>
          <Badge {...(INCONCLUSIVE_RESULTS.includes(result) ? { icon: Minus } : { tone: "bad" })}>
            {words.results[result] ?? result}
          </Badge>
          {reason && (
            <small className="block text-xs break-words text-muted-foreground">
              <UntrustedText text={reason} />
            </small>
          )}
        </>
      ),
  },
];

const REGION_COLUMNS: readonly Column<RegionTraffic>[] = [
  { id: "region", header: words.region, cell: ({ region }) => region },
  {
    id: "requests",
    header: words.requests,
    isNumeric: true,
    cell: ({ requests }) => formatQuantity(countQuantity(requests)),
  },
  {
    id: "failures",
    header: words.failures,
    isNumeric: true,
    cell: ({ failures }) => formatInteger(failures),
  },
  {
    id: "lies",
    header: words.corrupt,
    isNumeric: true,
    cell: ({ lies: corruptCount }) =>
      corruptCount > 0 ? (
        <b className="text-destructive">{formatInteger(corruptCount)}</b>
      ) : (
        formatInteger(corruptCount)
      ),
  },
  {
    id: "p95",
    header: words.p95,
    isNumeric: true,
    cell: ({ headP95Ms }) =>
      headP95Ms > 0 ? formatQuantity(microsQuantity(headP95Ms * 1_000)) : "–",
  },
];
