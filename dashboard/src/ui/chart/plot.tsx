/** Draws a chart with uPlot and reports the cursor position. */

import uPlot from "uplot";
import "uplot/dist/uPlot.min.css";
import { useEffect, useRef } from "react";
import { formatQuantity } from "@/format/numbers";
import { formatDate, formatTimeOfDay, useTimeZone } from "@/format/times";
import type { ChartProps } from "./props";

interface Props extends ChartProps {
  height: number;
  /** Called with the index of the hovered timestamp, or undefined when the cursor leaves. */
  onHover: (at: number | undefined) => void;
}

export default function Plot(props: Props) {
  const containerRef = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(undefined);
  const latest = useRef(props);
  latest.current = props;
  const { times, series, height, marks } = props;
  const seriesKey = series.map(({ name, kind }) => `${name} ${kind}`).join();
  const { zone } = useTimeZone();

  // biome-ignore lint/correctness/useExhaustiveDependencies: the effect below updates the data; only a layout change recreates the plot
  useEffect(() => {
    const element = containerRef.current;
    if (!element) return;
    const draw = () => {
      plot.current?.destroy();
      const { clientWidth } = element;
      plot.current = new uPlot(
        buildPlotOptions(latest.current, clientWidth),
        toPlotData(latest.current),
        element,
      );
    };
    draw();
    const resizeObserver = new ResizeObserver(() => {
      plot.current?.setSize({ width: element.clientWidth, height });
    });
    resizeObserver.observe(element);
    const dark = matchMedia("(prefers-color-scheme: dark)");
    dark.addEventListener("change", draw);
    window.addEventListener("themechange", draw);
    return () => {
      resizeObserver.disconnect();
      dark.removeEventListener("change", draw);
      window.removeEventListener("themechange", draw);
      plot.current?.destroy();
      plot.current = undefined;
    };
  }, [seriesKey, height, marks, zone]);

  // biome-ignore lint/correctness/useExhaustiveDependencies: the values are read through `latest`
  useEffect(() => plot.current?.setData(toPlotData(latest.current)), [times, series]);
  return <div ref={containerRef} />;
}

function toPlotData({ times, series }: ChartProps): uPlot.AlignedData {
  return [times.map((time) => time / 1_000), ...series.map(({ values }) => [...values])];
}

function buildPlotOptions(
  { series, format, marks = [], group, height, onHover }: Props,
  width: number,
): uPlot.Options {
  const textColour = resolveCssColour("--muted-foreground");
  const axis: uPlot.Axis = {
    stroke: textColour,
    font: `11px ${getComputedStyle(document.body).fontFamily}`,
    grid: { stroke: resolveCssColour("--chart-grid"), width: 1 },
    ticks: { show: false },
  };
  const strokes = {
    main: { stroke: resolveCssColour("--chart-1"), width: 1.5 },
    other: { stroke: resolveCssColour("--chart-2"), width: 1.5 },
    past: { stroke: resolveCssColour("--chart-past"), width: 1, dash: [3, 3] },
  };
  return {
    width,
    height,
    legend: { show: false },
    cursor: {
      y: false,
      points: { size: 7 },
      drag: { x: false, y: false },
      ...(group && { sync: { key: group } }),
    },
    scales: { y: { range: (_, min, max) => [Math.min(0, min), max * 1.08 || 1] } },
    axes: [
      {
        ...axis,
        grid: { show: false },
        size: 22,
        space: 80,
        values: (_, ticks) => ticks.map(formatTimeTick),
      },
      {
        ...axis,
        size: 58,
        space: 32,
        values: (_, ticks) => ticks.map((value) => formatQuantity(format(value))),
      },
    ],
    series: [
      {},
      ...series.map(({ kind = "main", name }) => ({
        label: name,
        spanGaps: false,
        points: { show: false },
        ...strokes[kind],
      })),
    ],
    hooks: {
      setCursor: [({ cursor }) => onHover(cursor.idx ?? undefined)],
      draw: [
        (plot) =>
          drawTimeMarkers(plot, marks, resolveCssColour("--warn-line"), resolveCssColour("--warn")),
      ],
    },
  };
}

/** Formats an axis tick as a time such as "03:00", or as the date at midnight. */
function formatTimeTick(seconds: number): string {
  const date = new Date(seconds * 1_000);
  const time = formatTimeOfDay(date);
  return time === "00:00" ? formatDate(date) : time;
}

function drawTimeMarkers(
  plot: uPlot,
  marks: NonNullable<ChartProps["marks"]>,
  lineColour: string,
  textColour: string,
) {
  const { ctx, bbox } = plot;
  const pixelRatio = devicePixelRatio;
  ctx.save();
  ctx.font = `${11 * pixelRatio}px ${getComputedStyle(document.body).fontFamily}`;
  for (const { at, name } of marks) {
    const x = plot.valToPos(at / 1_000, "x", true);
    if (x < bbox.left || x > bbox.left + bbox.width) continue;
    ctx.strokeStyle = lineColour;
    ctx.setLineDash([2 * pixelRatio, 2 * pixelRatio]);
    ctx.beginPath();
    ctx.moveTo(x, bbox.top);
    ctx.lineTo(x, bbox.top + bbox.height);
    ctx.stroke();
    ctx.fillStyle = textColour;
    ctx.textAlign = "right";
    ctx.fillText(name, x - 5 * pixelRatio, bbox.top + 11 * pixelRatio);
  }
  ctx.restore();
}

/** Resolves a CSS colour variable for the canvas, which does not support `light-dark()`. */
function resolveCssColour(token: string): string {
  const probe = document.createElement("i");
  probe.style.color = `var(${token})`;
  document.body.append(probe);
  const { color } = getComputedStyle(probe);
  probe.remove();
  return color;
}
