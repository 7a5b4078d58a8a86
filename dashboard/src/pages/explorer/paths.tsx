/** Panel that probes one edge per region, and shows the request's path through the cache tiers. */

import type { Node } from "@wcdn/client";
import { RotateCw, Route } from "lucide-react";
import { useState } from "react";
import { useView } from "@/api/view";
import { micros } from "@/format/numbers";
import { formatClock, withZone } from "@/format/times";
import { Badge } from "@/ui/badge";
import { Button } from "@/ui/button";
import { Value } from "@/ui/figure";
import { Panel } from "@/ui/panel";
import { EmptyState, Skeleton } from "@/ui/state-view";
import { type ProbeResult, probeEdge, TIERS, urlOf } from "./edges";
import { Hop } from "./hop";
import { ProbeResponse } from "./probe-response";
import { words } from "./words";

interface Props {
  /** Nodes that receive traffic. */
  nodes: readonly Node[];
  /** URL path to request from each edge. */
  path: string;
}

export function RequestPaths({ nodes, path }: Props) {
  const { region } = useView();
  const [answers, setAnswers] = useState<Record<string, ProbeResult>>({});
  const [at, setAt] = useState<Date>();
  const asked = firstNodePerRegion(nodes.filter((node) => !region || node.region === region));
  const run = () => {
    setAt(new Date());
    setAnswers({});
    for (const node of asked) {
      const url = urlOf(node, path);
      if (!url) continue;
      void probeEdge(node, url).then((it) => setAnswers((all) => ({ ...all, [node.region]: it })));
    }
  };
  const done = asked.flatMap((node) => answers[node.region] ?? []);
  return (
    <>
      <Panel
        title={words.path}
        note={
          at ? `${words.pathNote}, ${withZone(formatClock(at, { seconds: true }))}` : words.pathNote
        }
        aside={
          at && (
            <Button onClick={run} disabled={done.length < asked.length}>
              <RotateCw /> {words.again}
            </Button>
          )
        }
      >
        {at ? (
          <Table asked={asked} answers={answers} />
        ) : (
          <EmptyState
            icon={Route}
            title={words.untested}
            actions={<Button onClick={run}>{words.test(asked.length)}</Button>}
          >
            {words.untestedDetail}
          </EmptyState>
        )}
      </Panel>
      {done.length > 0 && <ProbeResponse of={done} />}
    </>
  );
}

function firstNodePerRegion(nodes: readonly Node[]): Node[] {
  const regions = [...new Set(nodes.map((node) => node.region))];
  return regions.flatMap((region) => nodes.find((node) => node.region === region) ?? []);
}

interface TableProps {
  asked: readonly Node[];
  answers: Record<string, ProbeResult>;
}

const CELL = "h-row px-3 py-1 @max-[480px]:px-1.5";

function Table({ asked, answers }: TableProps) {
  const head = `${CELL} h-7 text-xs font-medium text-muted-foreground`;
  return (
    <table className="w-full border-collapse" aria-label={words.path}>
      <thead>
        <tr>
          <th className={`${head} pl-4! text-left max-sm:pl-3!`}>{words.region}</th>
          {TIERS.map((tier) => (
            <th key={tier} className={`${head} w-[11%] px-0!`}>
              {words.tiers[tier]}
            </th>
          ))}
          <th className={`${head} text-left @max-[560px]:hidden`}>{words.answeredBy}</th>
          <th className={`${head} pr-4! text-right max-sm:pr-3!`}>{words.inEdge}</th>
        </tr>
      </thead>
      <tbody>
        {asked.map(({ node, region }) => (
          <tr key={region} className="border-t">
            <th scope="row" className={`${CELL} pl-4! text-left font-medium max-sm:pl-3!`}>
              {region}
            </th>
            <Row answer={answers[region]} />
            <td className={`${CELL} @max-[560px]:hidden`}>{node}</td>
            <td className={`${CELL} pr-4! text-right max-sm:pr-3!`}>
              <EdgeTime answer={answers[region]} />
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function Row({ answer }: { answer: ProbeResult | undefined }) {
  if (answer?.tier) {
    const reached = TIERS.indexOf(answer.tier);
    return TIERS.map((tier, at) => (
      <Hop key={tier} state={at < reached ? "passed" : at === reached ? "hit" : "rest"} />
    ));
  }
  return (
    <td colSpan={TIERS.length} className="px-3 text-center">
      {!answer && <Skeleton className="w-3/4" />}
      {answer?.problem && <Badge tone="warn">{answer.problem}</Badge>}
    </td>
  );
}

function EdgeTime({ answer }: { answer: ProbeResult | undefined }) {
  if (!answer) return <span className="text-muted-foreground">{words.asking}</span>;
  return answer.edgeMs === undefined ? "–" : <Value of={micros(answer.edgeMs * 1_000)} />;
}
