/** Text of the Nodes page. */

import { plural, selectTranslation } from "@/format/words";

const formatNodeCount = (count: number) => plural(count, "# node", "# nodes");

export const words = selectTranslation({
  en: {
    nodes: "Nodes",
    nodesNoun: "nodes",
    regions: "Regions",
    map: "Map",
    mapOf: (regions: number) =>
      `Map of ${regions} regions. The Regions table lists the same data as the map.`,
    unmapped: "Not on the map (unknown location):",
    region: "Region",
    node: "Node",
    state: "Status",
    lag: "Event lag",
    requests: "Requests",
    hits: "Hit rate",
    cpu: "CPU",
    memory: "Memory",
    disk: "Disk",
    cache: "Cache used",
    diskCache: "Disk cache",
    version: "Version",
    serving: "Nodes serving",
    countOfTotal: (subset: number, all: number) => `${subset} of ${all}`,
    usage: (subset: string, all: string) => `${subset} of ${all}`,
    eventCount: (count: number) => plural(count, "# event", "# events"),
    live: "live",
    cordoned: "cordoned",
    unconfirmed: "unconfirmed",
    fenced: "fenced",
    lost: "lost",
    cordon: "Cordon…",
    uncordon: "Uncordon",
    close: "Close",
    empty: "No nodes yet",
    emptyDetail: "Edges appear here when they connect to this control plane.",
    emptyRegion: (region: string) => `No nodes in ${region}`,
    emptyRegionDetail: "The region filter hides nodes in other regions.",
    allRegions: "Show all regions",
    unknown: (node: string) => `Node ${node} not found`,
    unknownDetail: "The node was removed, or the URL is incomplete.",
    waitingForMetrics:
      "Waiting for this node's load metrics. Connected nodes report load metrics every second.",
    details: {
      address: "URL",
      confirmed: "Last seen",
      applied: "Last applied event",
      strict: "If disconnected",
      stops: "Stops serving (strict mode)",
      serves: "Keeps serving public content",
      session: "Connected to",
      elsewhere: "Another control plane",
      here: "This control plane",
      uptime: "Uptime",
      connections: "Connections",
    },
    confirm: {
      title: (node: string) => `Cordon ${node}?`,
      detail:
        "Load balancers will stop sending new traffic to this node. The node continues to serve existing connections. You can put the node back in service (uncordon it) at any time.",
      lastNodeWarning: (region: string) => `This is the last node serving traffic in ${region}.`,
      reason: "Reason",
      reasonHint: "Other operators see this reason next to the node's status.",
      action: "Cordon node",
    },
    toasts: {
      cordoned: (node: string) => `${node} cordoned`,
      uncordoned: (node: string) => `${node} uncordoned`,
      uncordonFailed: "Could not uncordon the node",
    },
    statusText: {
      noNodes: "No nodes connected",
      allServing: (count: number, regions: number) =>
        `${formatNodeCount(count)} serving traffic${regions > 1 ? ` in ${regions} regions` : ""}`,
      someServing: (serving: number, all: number) =>
        `${serving} of ${formatNodeCount(all)} serving traffic`,
      regionsDown: (regions: string) => `No nodes are serving traffic in ${regions}`,
      regionsDownDetail: "Route traffic to another region until the affected nodes recover.",
      unreachable: (node: string, since: string) => `, ${node} unreachable for ${since}`,
      unreachableDetail: (since: string) =>
        `The unreachable node may still serve content that was purged after ${since}.`,
      manyUnreachable: (count: number) => `, ${count} unreachable`,
      manyUnreachableDetail:
        "Unreachable nodes may still serve content that was purged after they disconnected.",
      cordoned: (count: number) => `, ${count} cordoned`,
      versions: (versions: string) => `Nodes run different versions: ${versions}.`,
      versionOf: (version: string, count: number) => `${version} on ${formatNodeCount(count)}`,
    },
  },
});
