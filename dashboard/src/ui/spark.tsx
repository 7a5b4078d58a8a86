/** Sparkline: a small line chart without axes, shown next to its numbers. */

import { cn } from "./classes";

interface Props {
  /** Values at equal time intervals, with null for missing data. */
  points: readonly (number | null)[];
  /** Values for the previous period, drawn on the same scale. */
  past?: readonly (number | null)[];
  /** The vertical range. Defaults to the range of the points. */
  range?: readonly [least: number, most: number];
  /** The index from which the line is drawn in amber. */
  warnFrom?: number | undefined;
  className?: string;
}

const WIDTH = 100;
const HEIGHT = 24;

export function Sparkline({ points, past = [], range, warnFrom, className }: Props) {
  const [least, most] = range ?? paddedRange([...points, ...past]);
  const line = (of: readonly (number | null)[]) => path(of, least, most);
  const split = warnFrom ?? points.length;
  const calm = points.map((point, at) => (at <= split ? point : null));
  const trouble = points.map((point, at) => (at >= split ? point : null));
  return (
    <svg
      aria-hidden
      viewBox={`0 0 ${WIDTH} ${HEIGHT}`}
      preserveAspectRatio="none"
      className={cn(
        "block h-6 w-full overflow-visible fill-none *:[vector-effect:non-scaling-stroke]",
        className,
      )}
    >
      <path d={area(line(calm))} className="fill-chart-3" />
      <path d={area(line(trouble))} className="fill-warn-soft" />
      <path d={line(past)} className="stroke-chart-past [stroke-dasharray:3_3]" />
      <path d={line(calm)} className="stroke-chart-1 [stroke-width:1.5]" />
      <path d={line(trouble)} className="stroke-chart-2 [stroke-width:1.5]" />
    </svg>
  );
}

/** Returns the range of the points with padding. Non-negative data is not padded below zero. */
export function paddedRange(points: readonly (number | null)[]): [least: number, most: number] {
  const known = points.filter((point) => point !== null);
  if (known.length === 0) return [0, 1];
  const [least, most] = [Math.min(...known), Math.max(...known)];
  const room = (most - least) * 0.1 || Math.abs(most) * 0.1 || 1;
  return [least < 0 ? least - room : Math.max(0, least - room), most + room];
}

/** Returns an SVG path for the points, with gaps for missing data. */
export function path(points: readonly (number | null)[], least: number, most: number): string {
  const step = WIDTH / Math.max(1, points.length - 1);
  let isDrawn = false;
  return points
    .map((point, at) => {
      const from = isDrawn ? "L" : "M";
      isDrawn = point !== null;
      if (point === null) return "";
      const share = Math.min(1, Math.max(0, (point - least) / (most - least || 1)));
      return `${from}${(at * step).toFixed(2)} ${(HEIGHT * (1 - share)).toFixed(2)}`;
    })
    .join("");
}

/** Closes each segment of a path down to the baseline, for filling. */
function area(lines: string): string {
  return lines
    .split("M")
    .filter((line) => line.includes("L"))
    .map((line) => {
      const points = line.split("L");
      const [from] = points[0]?.split(" ") ?? [];
      const [to] = points.at(-1)?.split(" ") ?? [];
      return `M${line}L${to} ${HEIGHT}L${from} ${HEIGHT}Z`;
    })
    .join("");
}
