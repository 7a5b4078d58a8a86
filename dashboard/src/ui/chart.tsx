/** Lines over time, with a legend that tells the values under the cursor, a table of them, and a summary in words. */

import { lazy, Suspense, useMemo, useState } from "react";
import { type Figure, text } from "@/format/numbers";
import { clock, day, moment, useZone } from "@/format/times";
import { translated } from "@/format/words";
import { cn } from "./classes";
import { type Column, DataTable } from "./data-table";
import { Segments } from "./segments";

/** What draws takes a third of what the first page may; it comes when there is something to draw. */
const Plot = lazy(() => import("./chart/plot"));

export interface Series {
  name: string;
  /** One for each time; null where nothing is known: a hole stays one. */
  values: readonly (number | null)[];
  /** The measure itself, its counterpart, or the period before. */
  kind?: "main" | "other" | "past";
}

export interface ChartProps {
  /** What is measured: "First byte". */
  label: string;
  /** In milliseconds since 1970, ascending. */
  times: readonly number[];
  series: readonly Series[];
  format: (value: number) => Figure;
  /** What happened meanwhile. */
  marks?: readonly { at: number; name: string }[];
  height?: number;
  /** Charts with the same name share their cursor. */
  group?: string;
}

const words = translated({
  en: {
    view: "View",
    chart: "Chart",
    table: "Table",
    time: "Time",
    summary: (name: string, from: string, to: string, now: string) =>
      `${name}: minimum ${from}, maximum ${to}, latest ${now}.`,
  },
});

export function Chart(props: ChartProps) {
  const { label, times, series, format, height = 176 } = props;
  const [view, setView] = useState<"chart" | "table">("chart");
  const [at, setAt] = useState<number>();
  useZone();
  const summary = series
    .filter(({ kind }) => kind !== "past")
    .map((it) => summed(it, format))
    .join(" ");
  return (
    <figure className="px-4 pt-2 pb-3 max-sm:px-3">
      <div className="flex flex-wrap items-center gap-x-4 gap-y-0.5 pb-2 text-xs text-muted-foreground">
        {at !== undefined && <b className="text-foreground">{moment(new Date(times[at] ?? 0))}</b>}
        {series.map(({ name, values, kind = "main" }) => {
          const value = at === undefined ? undefined : values[at];
          return (
            <span key={name} className="inline-flex items-center gap-1.5">
              <span aria-hidden className={cn("h-0 w-3.5 border-t-2 border-chart-1", KEYS[kind])} />
              {name}
              {value != null && <b className="text-foreground">{text(format(value))}</b>}
            </span>
          );
        })}
        <span className="ml-auto">
          <Segments
            label={words.view}
            value={view}
            change={setView}
            of={[
              ["chart", words.chart],
              ["table", words.table],
            ]}
          />
        </span>
      </div>
      {view === "table" ? (
        <Values {...props} />
      ) : (
        <div aria-hidden style={{ height }}>
          <Suspense>
            <Plot {...props} height={height} hover={setAt} />
          </Suspense>
        </div>
      )}
      <figcaption className="sr-only">
        {label}. {summary}
      </figcaption>
    </figure>
  );
}

const KEYS = {
  main: "",
  other: "border-chart-2",
  past: "border-t border-dashed border-chart-past",
};

/** A line in words, for those who do not see it. */
export function summed({ name, values }: Series, format: ChartProps["format"]): string {
  const known = values.filter((value) => value !== null);
  const last = known.at(-1);
  if (last === undefined) return "";
  const told = [Math.min(...known), Math.max(...known), last].map((value) => text(format(value)));
  const [from = "", to = "", now = ""] = told;
  return words.summary(name, from, to, now);
}

interface Line {
  index: number;
  time: number;
}

function Values({ label, times, series, format }: ChartProps) {
  const lines = useMemo(
    () => times.map((time, index): Line => ({ time, index })).reverse(),
    [times],
  );
  const columns = useMemo(
    (): Column<Line>[] => [
      {
        id: "time",
        head: words.time,
        cell: ({ time }) => `${day(new Date(time))} ${clock(new Date(time))}`,
      },
      ...series.map(({ name, values }) => ({
        id: name,
        head: name,
        isFigure: true,
        cell: ({ index }: Line) => {
          const value = values[index];
          return value == null ? "–" : text(format(value));
        },
      })),
    ],
    [series, format],
  );
  return (
    <DataTable label={label} items={lines} columns={columns} idOf={({ time }) => String(time)} />
  );
}
