/** One track for each region, on one scale. */

import { Link } from "@tanstack/react-router";
import type { Node, OriginHealth, Traffic } from "@wcdn/client";
import { memo } from "react";
import { RANGES, type Range } from "@/api/view";
import { points } from "@/format/change";
import { isServing } from "@/format/nodes";
import { percent, text } from "@/format/numbers";
import { MEASURES, type MeasureName, troubleFrom } from "@/format/traffic";
import { Badge } from "@/ui/badge";
import { cn } from "@/ui/classes";
import { Value } from "@/ui/figure";
import { Spark, scale } from "@/ui/spark";
import { Skeleton } from "@/ui/state-view";
import { marked } from "./marks";
import { MarkNames, Ticks } from "./time-axis";
import { words } from "./words";

interface Props {
  regions: readonly string[];
  nodes: readonly Node[];
  origins: readonly OriginHealth[];
  measure: MeasureName;
  range: Range;
  /** Of each region, undefined while it is not known. */
  present: readonly (Traffic | undefined)[];
  past: readonly (Traffic | undefined)[];
}

/** In this order; those with a rank leave where there is no room, unless one is what is looked at. */
const COLUMNS: readonly (readonly [measure: MeasureName, head: string, leaves: string])[] = [
  ["hits", words.hits, "@max-[480px]:hidden"],
  ["p95", words.p95, "@max-[480px]:hidden"],
  ["errors", words.errors, "@max-[680px]:hidden"],
  ["requests", words.requests, "@max-[680px]:hidden"],
];

export const Tracks = memo(function Tracks(props: Props) {
  const { regions, nodes, origins, measure, range, present, past } = props;
  const { of, format } = MEASURES[measure];
  const lines = present.map((data) => points(data, (it) => of(it, data?.stepS ?? 1)));
  const pasts = past.map((data) => points(data, (it) => of(it, data?.stepS ?? 1)));
  const [least, above] = scale([...lines, ...pasts].flat());
  // There is no room above the whole of something.
  const most = format === percent ? Math.min(1, above) : above;
  const until = Date.now();
  const from = until - RANGES[range];
  const marks = marked(nodes, origins, from, until);
  return (
    <table className="w-full border-collapse">
      <thead>
        <tr className="text-xs text-muted-foreground">
          <th scope="col" className="w-px pl-4 text-left font-medium">
            {words.region}
          </th>
          <td className="w-3/5 p-0">
            <MarkNames marks={marks} />
          </td>
          {COLUMNS.map(([name, head, leaves]) => (
            <th
              key={name}
              scope="col"
              className={cn(cell, "font-medium", name !== measure && leaves)}
            >
              {head}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {regions.map((region, at) => {
          const line = lines[at] ?? [];
          const data = present[at];
          const usual = data ? of(data.before, data.stepS) : null;
          return (
            <tr key={region} className="border-t">
              <RegionCell region={region} nodes={nodes} />
              <td className="relative h-[58px] p-0">
                {marks.map((mark) => (
                  <span key={mark.name} className={MARK} style={{ left: `${mark.share * 100}%` }} />
                ))}
                <Spark
                  points={line}
                  past={pasts[at] ?? []}
                  range={[least, most]}
                  warnFrom={troubleFrom(line, usual, MEASURES[measure])}
                  className="h-[46px]"
                />
              </td>
              {COLUMNS.map(([name, , leaves]) => (
                <td key={name} className={cn(cell, name !== measure && leaves)}>
                  {data ? <Reading traffic={data} measure={name} /> : <Skeleton className="w-10" />}
                </td>
              ))}
            </tr>
          );
        })}
      </tbody>
      <tfoot>
        <tr className="border-t text-2xs text-muted-foreground">
          <td className="pr-4 pl-4 whitespace-nowrap">
            {words.scale(text(format(Math.max(0, least))), text(format(most)))}
          </td>
          <td className="p-0">
            <Ticks from={from} until={until} />
          </td>
          <td colSpan={COLUMNS.length} />
        </tr>
      </tfoot>
    </table>
  );
});

const cell = "px-3 text-right whitespace-nowrap last:pr-4 @max-[480px]:px-1.5";
const MARK = "absolute inset-y-0 border-l border-dashed border-warn-line";

function RegionCell({ region, nodes }: { region: string; nodes: readonly Node[] }) {
  const own = nodes.filter((node) => node.region === region);
  const serving = own.filter(isServing).length;
  return (
    <th
      scope="row"
      className="w-px py-1 pr-4 pl-4 text-left whitespace-nowrap @max-[480px]:pr-2 @max-[480px]:pl-3"
    >
      <Link to="/nodes" search={{ region }} className="link font-medium">
        {region}
      </Link>
      <Badge
        tone={serving < own.length ? "warn" : "ok"}
        className={cn(
          "flex text-xs",
          serving === own.length && "font-normal text-muted-foreground",
        )}
      >
        {words.nodesOf(serving, own.length)}
      </Badge>
    </th>
  );
}

/** A total, amber where it is worse than before. */
function Reading({
  traffic,
  measure,
}: {
  traffic: Parameters<typeof points>[0];
  measure: MeasureName;
}) {
  if (!traffic) return null;
  const { of, format, ...rest } = MEASURES[measure];
  const seconds = Math.max(1, traffic.points.length * traffic.stepS);
  const [now, before] = [of(traffic.total, seconds), of(traffic.before, seconds)];
  if (now === null) return "–";
  const isWorse = "isWorse" in rest && before !== null && rest.isWorse(now, before);
  return (
    <span className={cn(isWorse && "font-semibold text-warn")}>
      <Value of={format(now)} />
    </span>
  );
}
