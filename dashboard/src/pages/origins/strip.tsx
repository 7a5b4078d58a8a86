/** Bar strip of 24 hours of probes in 15-minute intervals. Failures are taller, so they stand out without colour. */

import type { Cell } from "@wcdn/client";
import { formatTimeOfDay } from "@/format/times";
import { cn } from "@/ui/classes";
import { words } from "./words";

const INTERVALS_PER_DAY = 96;
const STRIP_HEIGHT = 20;

type IntervalStatus = keyof typeof BAR_STYLES;

const BAR_STYLES = {
  unknown: { height: 1, color: "fill-border", key: "h-px bg-border" },
  good: { height: 5, color: "fill-chart-past", key: "h-1 bg-chart-past" },
  some: { height: 10, color: "fill-chart-2", key: "h-2 bg-chart-2" },
  bad: { height: STRIP_HEIGHT, color: "fill-destructive", key: "h-[13px] bg-destructive" },
};

export function intervalStatus({ good: passed, bad: failed }: Cell): IntervalStatus {
  if (passed + failed === 0) return "unknown";
  if (failed === 0) return "good";
  return passed === 0 ? "bad" : "some";
}

export function ProbeHistoryStrip({ cells }: { cells: readonly Cell[] }) {
  const first = INTERVALS_PER_DAY - cells.length;
  return (
    <svg
      role="img"
      aria-label={`${words.probeHistory}: ${summarizeProbes(cells)}`}
      viewBox={`0 0 ${INTERVALS_PER_DAY} ${STRIP_HEIGHT}`}
      preserveAspectRatio="none"
      className="block h-5 w-full min-w-16"
    >
      {cells.map((cell, index) => {
        const { height, color } = BAR_STYLES[intervalStatus(cell)];
        return (
          <rect
            key={cell.from ?? index}
            x={first + index}
            y={STRIP_HEIGHT - height}
            width={0.72}
            height={height}
            className={color}
          >
            <title>{cellTooltip(cell)}</title>
          </rect>
        );
      })}
    </svg>
  );
}

function cellTooltip(cell: Cell): string {
  const time = cell.from ? formatTimeOfDay(new Date(cell.from)) : "";
  if (intervalStatus(cell) === "unknown") return words.cellUnknown(time);
  return words.cell(time, cell.good, cell.bad);
}

export function summarizeProbes(cells: readonly Cell[]): string {
  const probed = cells.filter((cell) => intervalStatus(cell) !== "unknown");
  const failed = probed.filter((cell) => cell.bad > 0).length;
  if (probed.length === 0) return words.stripUnknown;
  return failed === 0 ? words.stripPassed : words.stripFailed(failed, probed.length);
}

export function ProbeHistoryLegend() {
  return (
    <span className="inline-flex flex-wrap items-end gap-x-3 @max-[680px]:hidden">
      {(["good", "some", "bad", "unknown"] as const).map((kind) => (
        <span key={kind} className="inline-flex items-end gap-1">
          <span aria-hidden className={cn("mb-[3px] w-[5px]", BAR_STYLES[kind].key)} />
          {words.cells[kind]}
        </span>
      ))}
    </span>
  );
}
