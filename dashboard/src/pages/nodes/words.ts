/** Text of the Edges page. */

import { plural, selectTranslation } from "@/format/words";

const formatNodeCount = (count: number) => plural(count, "# edge", "# edges");

export const words = selectTranslation({
  en: {
    nodes: "Edges",
    nodesNoun: "edges",
    regions: "Regions",
    map: "Map",
    mapOf: (regions: number) =>
      `Map of ${regions} regions. The Regions table lists the same data as the map.`,
    unmapped: "Not on the map (unknown location):",
    region: "Region",
    node: "Edge",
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
    serving: "Edges serving",
    countOfTotal: (subset: number, all: number) => `${subset} of ${all}`,
    usage: (subset: string, all: string) => `${subset} of ${all}`,
    eventCount: (count: number) => plural(count, "# event", "# events"),
    live: "live",
    cordoned: "cordoned",
    unconfirmed: "unconfirmed",
    fenced: "fenced",
    lost: "lost",
    cordon: "Cordon",
    uncordon: "Uncordon",
    actions: "Actions",
    close: "Close",
    empty: "No edges yet",
    emptyDetail: "Edges appear here when they connect to this control plane.",
    emptyRegion: (region: string) => `No edges in ${region}`,
    emptyRegionDetail: "The region filter hides edges in other regions.",
    allRegions: "Show all regions",
    unknown: (node: string) => `Edge ${node} not found`,
    unknownDetail: "The edge was removed, or the URL is incomplete.",
    waitingForMetrics:
      "Waiting for this edge's load metrics. Connected edges report load metrics every second.",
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
        "Load balancers will stop sending new traffic to this edge. The edge continues to serve existing connections. You can put the edge back in service (uncordon it) at any time.",
      lastNodeWarning: (region: string) => `This is the last edge serving traffic in ${region}.`,
      reason: "Reason",
      reasonHint: "Other operators see this reason next to the edge's status.",
      action: "Cordon edge",
    },
    drain: {
      state: "drained",
      open: "Drain",
      resume: "Resume",
      title: (region: string) => `Drain ${region}?`,
      detail:
        "The region's edges will fail their health check, so that DNS sends viewers to other regions. The edges continue to serve the requests that reach them.",
      lastRegionWarning: "No other region is serving, so viewers have no region to move to.",
      reasonHint: "Other operators see this reason in the Regions table.",
      submit: "Drain region",
      force: "Drain anyway",
      drained: (region: string) => `${region} drained`,
      resumed: (region: string) => `${region} resumed`,
      resumeFailed: "Could not resume the region",
    },
    toasts: {
      cordoned: (node: string) => `${node} cordoned`,
      uncordoned: (node: string) => `${node} uncordoned`,
      uncordonFailed: "Could not uncordon the edge",
    },
    statusText: {
      noNodes: "No edges connected",
      allServing: (count: number, regions: number) =>
        `${formatNodeCount(count)} serving traffic${regions > 1 ? ` in ${regions} regions` : ""}`,
      someServing: (serving: number, all: number) =>
        `${serving} of ${formatNodeCount(all)} serving traffic`,
      regionsDown: (regions: string) => `No edges are serving traffic in ${regions}`,
      regionsDownDetail: "Route traffic to another region until the affected edges recover.",
      unreachable: (node: string, since: string) => `, ${node} unreachable for ${since}`,
      unreachableDetail: (since: string) =>
        `The unreachable edge may still serve content that was purged after ${since}.`,
      manyUnreachable: (count: number) => `, ${count} unreachable`,
      manyUnreachableDetail:
        "Unreachable edges may still serve content that was purged after they disconnected.",
      cordoned: (count: number) => `, ${count} cordoned`,
      versions: (versions: string) => `Edges run different versions: ${versions}.`,
      versionOf: (version: string, count: number) => `${version} on ${formatNodeCount(count)}`,
    },
  },
});
