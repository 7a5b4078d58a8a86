/** Timeline markers for node and origin incidents in the selected time range. */

import type { Node, OriginHealth } from "@wcdn/client";
import { isUnreachable } from "@/format/nodes";
import { words } from "./words";

export interface IncidentMarker {
  at: number;
  /** Position in the time range: 0 is the start and 1 is now. */
  position: number;
  name: string;
}

/** Maximum number of markers. More would obscure the chart. */
const MAX_INCIDENT_MARKERS = 4;

/** Returns the most recent markers in chronological order. */
export function buildIncidentMarkers(
  nodes: readonly Node[],
  origins: readonly OriginHealth[],
  from: number,
  until: number,
): IncidentMarker[] {
  const unreachable = nodes.filter(isUnreachable).map(({ node, confirmedAgoMs }) => ({
    at: until - confirmedAgoMs,
    name: words.unreachable(node),
  }));
  const ejected = origins
    .filter(({ state, since }) => state === "ejected" && since)
    .map(({ name, since }) => ({ at: Date.parse(since ?? ""), name: words.ejected(name) }));
  return [...unreachable, ...ejected]
    .filter(({ at }) => at >= from && at <= until)
    .sort((a, b) => a.at - b.at)
    .slice(-MAX_INCIDENT_MARKERS)
    .map((mark) => ({ ...mark, position: (mark.at - from) / (until - from) }));
}
