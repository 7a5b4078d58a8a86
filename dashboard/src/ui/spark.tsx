/** Sparkline: a small line chart without axes, shown next to its numbers. */

import { cn } from "./classes";

interface Props {
  /** Values at equal time intervals, with null for missing data. */
  points: readonly (number | null)[];
  /** Values for the previous period, drawn on the same scale. */
  past?: readonly (number | null)[];
  /** The vertical range. Defaults to the range of the points. */
  range?: readonly [min: number, max: number];
  /** The index from which the line is drawn in amber. */
  warnFrom?: number | undefined;
  className?: string;
}

const VIEWBOX_WIDTH = 100;
const VIEWBOX_HEIGHT = 24;

export function Sparkline({ points, past = [], range, warnFrom, className }: Props) {
  const [min, max] = range ?? paddedRange([...points, ...past]);
  const toPath = (values: readonly (number | null)[]) => toLinePath(values, min, max);
  const split = warnFrom ?? points.length;
  const normalPoints = points.map((point, index) => (index <= split ? point : null));
  const warningPoints = points.map((point, index) => (index >= split ? point : null));
  return (
    <svg
      aria-hidden
      viewBox={`0 0 ${VIEWBOX_WIDTH} ${VIEWBOX_HEIGHT}`}
      preserveAspectRatio="none"
      className={cn(
        "block h-6 w-full overflow-visible fill-none *:[vector-effect:non-scaling-stroke]",
        className,
      )}
    >
      <path d={toAreaPath(toPath(normalPoints))} className="fill-chart-3" />
      <path d={toAreaPath(toPath(warningPoints))} className="fill-warn-soft" />
      <path d={toPath(past)} className="stroke-chart-past [stroke-dasharray:3_3]" />
      <path d={toPath(normalPoints)} className="stroke-chart-1 [stroke-width:1.5]" />
      <path d={toPath(warningPoints)} className="stroke-chart-2 [stroke-width:1.5]" />
    </svg>
  );
}

/** Returns the range of the points with padding. Non-negative data is not padded below zero. */
export function paddedRange(points: readonly (number | null)[]): [min: number, max: number] {
  const samples = points.filter((point) => point !== null);
  if (samples.length === 0) return [0, 1];
  const [min, max] = [Math.min(...samples), Math.max(...samples)];
  const padding = (max - min) * 0.1 || Math.abs(max) * 0.1 || 1;
  return [min < 0 ? min - padding : Math.max(0, min - padding), max + padding];
}

/** Returns an SVG path for the points, with gaps for missing data. */
export function toLinePath(points: readonly (number | null)[], min: number, max: number): string {
  const step = VIEWBOX_WIDTH / Math.max(1, points.length - 1);
  let isDrawn = false;
  return points
    .map((point, index) => {
      const from = isDrawn ? "L" : "M";
      isDrawn = point !== null;
      if (point === null) return "";
      const ratio = Math.min(1, Math.max(0, (point - min) / (max - min || 1)));
      return `${from}${(index * step).toFixed(2)} ${(VIEWBOX_HEIGHT * (1 - ratio)).toFixed(2)}`;
    })
    .join("");
}

/** Closes each segment of a path down to the baseline, for filling. */
function toAreaPath(lines: string): string {
  return lines
    .split("M")
    .filter((segment) => segment.includes("L"))
    .map((segment) => {
      const points = segment.split("L");
      const [from] = points[0]?.split(" ") ?? [];
      const [to] = points.at(-1)?.split(" ") ?? [];
      return `M${segment}L${to} ${VIEWBOX_HEIGHT}L${from} ${VIEWBOX_HEIGHT}Z`;
    })
    .join("");
}
