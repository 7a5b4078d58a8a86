/** Time series chart, with a legend that shows the values under the cursor, a table view and a text summary. */

import { lazy, Suspense, useMemo, useState } from "react";
import { formatQuantity } from "@/format/numbers";
import { formatDate, formatTimeOfDay, formatTimestamp, useTimeZone } from "@/format/times";
import { selectTranslation } from "@/format/words";
import type { ChartProps, Series } from "./chart/props";
import { cn } from "./classes";
import { type Column, DataTable } from "./data-table";
import { SegmentedControl } from "./segments";

/** The plotting code is a third of the first page's size budget, so it loads only when there is a chart to draw. */
const Plot = lazy(() => import("./chart/plot"));

const words = selectTranslation({
  en: {
    view: "View",
    chart: "Chart",
    table: "Table",
    time: "Time",
    summary: (name: string, min: string, max: string, latest: string) =>
      `${name}: minimum ${min}, maximum ${max}, latest ${latest}.`,
  },
});

export function Chart(props: ChartProps) {
  const { label, times, series, format, height = 176 } = props;
  const [view, setView] = useState<"chart" | "table">("chart");
  const [hoverIndex, setHoverIndex] = useState<number>();
  useTimeZone();
  const summary = series
    .filter(({ kind }) => kind !== "past")
    .map((series) => summarizeSeries(series, format))
    .join(" ");
  return (
    <figure className="px-4 pt-2 pb-3 max-sm:px-3">
      <div className="flex flex-wrap items-center gap-x-4 gap-y-0.5 pb-2 text-xs text-muted-foreground">
        {hoverIndex !== undefined && (
          <b className="text-foreground">{formatTimestamp(new Date(times[hoverIndex] ?? 0))}</b>
        )}
        {series.map(({ name, values, kind = "main" }) => {
          const value = hoverIndex === undefined ? undefined : values[hoverIndex];
          return (
            <span key={name} className="inline-flex items-center gap-1.5">
              <span
                aria-hidden
                className={cn("h-0 w-3.5 border-t-2 border-chart-1", LEGEND_CLASSES[kind])}
              />
              {name}
              {value != null && <b className="text-foreground">{formatQuantity(format(value))}</b>}
            </span>
          );
        })}
        <span className="ml-auto">
          <SegmentedControl
            label={words.view}
            value={view}
            onChange={setView}
            options={[
              ["chart", words.chart],
              ["table", words.table],
            ]}
          />
        </span>
      </div>
      {view === "table" ? (
        <ValuesTable {...props} />
      ) : (
        <div aria-hidden style={{ height }}>
          <Suspense>
            <Plot {...props} height={height} onHover={setHoverIndex} />
          </Suspense>
        </div>
      )}
      <figcaption className="sr-only">
        {label}. {summary}
      </figcaption>
    </figure>
  );
}

const LEGEND_CLASSES = {
  main: "",
  other: "border-chart-2",
  past: "border-t border-dashed border-chart-past",
};

/** Summarizes a series for screen readers. */
export function summarizeSeries({ name, values }: Series, format: ChartProps["format"]): string {
  const samples = values.filter((value) => value !== null);
  const lastSample = samples.at(-1);
  if (lastSample === undefined) return "";
  const formatted = [Math.min(...samples), Math.max(...samples), lastSample].map((value) =>
    formatQuantity(format(value)),
  );
  const [min = "", max = "", latest = ""] = formatted;
  return words.summary(name, min, max, latest);
}

interface ChartTableRow {
  index: number;
  time: number;
}

function ValuesTable({ label, times, series, format }: ChartProps) {
  const rows = useMemo(
    () => times.map((time, index): ChartTableRow => ({ time, index })).reverse(),
    [times],
  );
  const columns = useMemo(
    (): Column<ChartTableRow>[] => [
      {
        id: "time",
        header: words.time,
        cell: ({ time }) => `${formatDate(new Date(time))} ${formatTimeOfDay(new Date(time))}`,
      },
      ...series.map(({ name, values }) => ({
        id: name,
        header: name,
        isNumeric: true,
        cell: ({ index }: ChartTableRow) => {
          const value = values[index];
          return value == null ? "–" : formatQuantity(format(value));
        },
      })),
    ],
    [series, format],
  );
  return (
    <DataTable label={label} items={rows} columns={columns} getId={({ time }) => String(time)} />
  );
}
