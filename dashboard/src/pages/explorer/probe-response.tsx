/** Panel with an edge's response to a probe: its headers, and the equivalent curl command. */

import { useState } from "react";
import { shellQuote } from "@/format/shell";
import { CopyLine } from "@/ui/copy";
import { Panel, PanelBody, PanelFoot } from "@/ui/panel";
import { SegmentedControl } from "@/ui/segments";
import type { ProbeResult } from "./edges";
import { words } from "./words";

export function ProbeResponse({ of: all }: { of: readonly ProbeResult[] }) {
  const [chosen, setChosen] = useState<string>();
  const shown = all.find(({ region }) => region === chosen) ?? all[0];
  if (!shown) return null;
  const { node, region, url, status, headers } = shown;
  return (
    <Panel
      title={`${words.answer} ${node}`}
      aside={
        all.length > 1 && (
          <SegmentedControl
            label={words.region}
            value={region}
            change={setChosen}
            of={all.map((it) => [it.region, it.region] as const)}
          />
        )
      }
    >
      <PanelBody className="grid grid-cols-[minmax(0,1fr)] gap-3">
        {status === undefined ? (
          <p>{words.noAnswerDetail}</p>
        ) : (
          <pre className="text-xs leading-5 break-all whitespace-pre-wrap">
            <b>HTTP {status}</b>
            {headers.map(([name, value]) => `\n${name}: ${value}`)}
          </pre>
        )}
        <CopyLine>{`curl -sS -o /dev/null -D - ${shellQuote(url)}`}</CopyLine>
      </PanelBody>
      {status !== undefined && <PanelFoot>{words.exposed}</PanelFoot>}
    </Panel>
  );
}
