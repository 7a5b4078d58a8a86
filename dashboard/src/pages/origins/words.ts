/** Text of the Origins page. */

import { plural, selectTranslation } from "@/format/words";

const formatOriginCount = (count: number) => plural(count, "# origin", "# origins");

export const words = selectTranslation({
  en: {
    originsNoun: "origins",
    kind: "Origin type",
    aggregators: (count: number) => `Aggregators (${count})`,
    publishers: (count: number) => `Publishers (${count})`,
    aggregator: "Aggregators",
    publisher: "Publishers",
    origin: "Origin",
    state: "Status",
    probeHistory: "Probes (24 h)",
    score: "Score",
    share: "Fetches",
    p50: "Latency",
    states: {
      healthy: "healthy",
      degraded: "degraded",
      unhealthy: "unhealthy",
      ejected: "ejected",
    } as Record<string, string>,
    corruptData: (when: string) => `returned corrupt data ${when}`,
    cells: { good: "all passed", some: "some failed", bad: "all failed", unknown: "no data" },
    cell: (time: string, passed: number, failed: number) =>
      `${time}: ${passed} passed, ${failed} failed`,
    cellUnknown: (time: string) => `${time}: no data`,
    stripPassed: "all probes passed",
    stripUnknown: "no data",
    stripFailed: (failed: number, probed: number) =>
      `health probes failed in ${failed} of ${probed} intervals of 15 minutes`,
    probeAll: "Probe all origins",
    probe: "Probe origin",
    eject: "Eject",
    restore: "Restore",
    close: "Close",
    changes: "Status history",
    noChanges: "No recent status changes.",
    stateChanged: (name: string, state: string) => `${name} changed to ${state}`,
    recentProbes: "Recent probes",
    probeType: "Type",
    result: "Result",
    probeTypes: {
      read: "read",
      absent: "404 check",
      verify: "verify",
      alive: "liveness",
    } as Record<string, string>,
    results: {
      dns: "DNS lookup failed",
      connect: "connection failed",
      tls: "TLS error",
      broken: "connection dropped",
      timeout: "timed out",
      throttled: "rate limited",
      error: "error response",
      wrong: "unexpected response",
      missing: "blob not found",
      lied: "corrupt data",
      unknown: "inconclusive",
      skipped: "skipped",
    } as Record<string, string>,
    regions: "Requests by region",
    region: "Region",
    requests: "Requests",
    failures: "Failed",
    corrupt: "Corrupt",
    p95: "TTFB (p95)",
    none: "No origins configured",
    noneDetail:
      "Until you add an origin, each edge uses any origins listed in its own configuration file.",
    noPublishers: "No publishers configured",
    noPublishersDetail: "Uploads need a publisher, which stores files on Walrus.",
    missing: (name: string) => `Origin ${name} not found`,
    missingDetail: "The origin was removed, or the URL is incomplete.",
    details: {
      url: "URL",
      success: "Success rate",
      operator: "Operator",
      lastCorruptData: "Last corrupt data",
      trust: "Trusted",
      trusted: "Yes: edges accept a “not found” response from this origin as final",
      weight: "Weight",
      ejectedBy: "Ejected",
      automatic: "Taken out of rotation automatically until the origin is healthy again",
      manual: "An operator ejected this origin, and it stays ejected until an operator restores it",
      since: "Since",
      probed: "Last probe",
    },
    confirm: {
      title: (name: string) => `Eject ${name}?`,
      detail:
        "Ejecting an origin takes it out of rotation: edges use it only as a last resort. The origin stays ejected until you restore it.",
      detailPublisher:
        "While this upload server (publisher) is out of rotation, uploads go through the other publishers.",
      share: (ratio: string) =>
        `This origin handles ${ratio} of origin requests. Other origins will take over that traffic.`,
      reason: "Reason",
      reasonHint: "Other operators see this reason next to the origin's status.",
      action: "Eject origin",
    },
    toasts: {
      ejected: (name: string) => `${name} ejected`,
      restored: (name: string) => `${name} restored`,
      restoreFailed: "Could not restore the origin",
      probed: (passed: number, all: number) =>
        `${passed} of ${formatOriginCount(all)} passed the health probe`,
      probeFailed: "Could not probe the origins",
      originRemoved: "the origin has been removed from the pool",
    },
    statusText: {
      none: "No origins configured",
      allAvailable: (count: number) => `${formatOriginCount(count)} available`,
      someAvailable: (serving: number, all: number) =>
        `${serving} of ${formatOriginCount(all)} available`,
      noneAvailable: "No origins available",
      noneAvailableDetail:
        "Edges continue to serve cached content. On a cache miss, edges try every origin, even unhealthy ones.",
      unavailable: (name: string, state: string, reason: string) =>
        `, ${name} ${state}${reason && `: ${reason}`}`,
      manyUnavailable: (names: string) => `; unavailable: ${names}`,
      others: "Edges fetch content from the origins that are still available.",
      publishers: (serving: number, all: number) =>
        `${serving} of ${all} publishers ${serving === 1 ? "is" : "are"} available.`,
      noPublisher: "Uploads stay queued because no publisher is available to store them on Walrus.",
    },
  },
});
