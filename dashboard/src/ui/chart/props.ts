/** The props that a chart and its plot share. */

import type { Quantity } from "@/format/numbers";

export interface Series {
  name: string;
  /** One value per timestamp. A null value is missing data, and is drawn as a gap. */
  values: readonly (number | null)[];
  /** The line's role: the main metric, a counterpart, or the previous period. */
  kind?: "main" | "other" | "past";
}

export interface ChartProps {
  /** The metric's name, such as "First byte". */
  label: string;
  /** Timestamps in Unix milliseconds, ascending. */
  times: readonly number[];
  series: readonly Series[];
  format: (value: number) => Quantity;
  /** Events to mark on the time axis. */
  marks?: readonly { at: number; name: string }[];
  height?: number;
  /** Charts in the same group share their cursor. */
  group?: string;
}
