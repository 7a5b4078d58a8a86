/** Panel with an edge's response to a probe: its headers, and the equivalent curl command. */

import { useState } from "react";
import { shellQuote } from "@/format/shell";
import { CopyableCommand } from "@/ui/copy";
import { Panel, PanelBody, PanelFoot } from "@/ui/panel";
import { SegmentedControl } from "@/ui/segments";
import type { ProbeResult } from "./edges";
import { words } from "./words";

export function ProbeResponseViewer({ results: all }: { results: readonly ProbeResult[] }) {
  const [selected, setChosen] = useState<string>();
  const visible = all.find(({ region }) => region === selected) ?? all[0];
  if (!visible) return null;
  const { node, region, url, status, headers } = visible;
  return (
    <Panel
      title={`${words.responseFrom} ${node}`}
      aside={
        all.length > 1 && (
          <SegmentedControl
            label={words.region}
            value={region}
            onChange={setChosen}
            options={all.map((result) => [result.region, result.region] as const)}
          />
        )
      }
    >
      <PanelBody className="grid grid-cols-[minmax(0,1fr)] gap-3">
        {status === undefined ? (
          <p>{words.noResponseDetail}</p>
        ) : (
          <pre className="text-xs leading-5 break-all whitespace-pre-wrap">
            <b>HTTP {status}</b>
            {headers.map(([name, value]) => `\n${name}: ${value}`)}
          </pre>
        )}
        <CopyableCommand>{`curl -sS -o /dev/null -D - ${shellQuote(url)}`}</CopyableCommand>
      </PanelBody>
      {status !== undefined && <PanelFoot>{words.headersNote}</PanelFoot>}
    </Panel>
  );
}
