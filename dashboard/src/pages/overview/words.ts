/** Text of the Overview page. */

import { plural, selectTranslation } from "@/format/words";

const formatFileCount = (count: number) => plural(count, "1 file", "# files");
const formatNodeCount = (count: number) => plural(count, "# node", "# nodes");
const formatRegionCount = (count: number) => plural(count, "# region", "# regions");

/** `eventFormatter("Vault", "created")("photos")` is "Vault photos created". The name may be empty. */
const eventFormatter = (noun: string, verb: string) => (name: string) =>
  [noun, name, verb].filter(Boolean).join(" ");

/** `inVault("Member removed from")("photos")` is "Member removed from vault photos". */
const inVault = (start: string) => (name: string) =>
  `${start} ${name ? `vault ${name}` : "a vault"}`;

export const words = selectTranslation({
  en: {
    keyMetrics: "Key metrics, compared with the previous period",
    hits: "Hit rate",
    requests: "Requests",
    bandwidth: "Bandwidth",
    transferred: "Data transfer",
    p95: "TTFB (p95)",
    errors: "Error rate",
    bandwidthSaved: "Bandwidth saved",
    from: (before: string) => `from ${before}`,
    ofSent: (sent: string) => `of ${sent}`,
    regions: "Regions",
    region: "Region",
    metric: "Metric",
    currentPeriod: "Current period",
    previousPeriod: "Previous period",
    firstByte: "TTFB",
    nodesOf: (serving: number, all: number) => `${serving} of ${formatNodeCount(all)}`,
    scale: (min: string, max: string) => `${min} to ${max}`,
    unreachable: (node: string) => `${node} unreachable`,
    ejected: (origin: string) => `${origin} ejected`,
    liveTraffic: "Live traffic",
    hitShare: "hits",
    needsAttention: "Needs attention",
    noIssues: "No issues need attention.",
    isUnreachable: (node: string) => `Node ${node} is unreachable`,
    unreachableDetail: (since: string) => `This node may still serve content purged after ${since}`,
    isEjected: (origin: string) => `Origin ${origin} is ejected`,
    open: "View",
    events: "Recent events",
    eventsNoun: "recent events",
    audit: "View audit log",
    top: "Top files",
    topNoun: "top files",
    analytics: "View analytics",
    file: "File",
    version: (version: number) => `version ${version}`,
    noTop: "No requests in this time range.",
    traffic: "traffic data",
    enterKiosk: "Kiosk mode",
    exitKiosk: "Exit kiosk mode",
    openNode: "View node",
    openNodes: "View nodes",
    openOrigins: "View origins",
    eventText: {
      /** Fallback for unknown actions: "custom.later" becomes "Custom later". */
      fallback: (action: string) => {
        const text = action.replace(/[._]/g, " ");
        return text.charAt(0).toUpperCase() + text.slice(1);
      },
      request: (action: string) => `${action} request`,
      /** The subject of a rejected or failed action. */
      attempts: {
        "key.refused": "API request",
        "key.sign_in": "Sign-in",
        "key.change": "API key change",
        "hook.call": "Purge hook call",
        "hook.create": "New purge hook",
        "tusky.write": "Tusky API write",
      } as Record<string, string>,
      /** By error code. */
      reasons: {
        ADDRESS_NOT_ALLOWED: "IP address not allowed",
        API_KEY_DAMAGED: "malformed API key",
        API_KEY_EXPIRED: "expired API key",
        API_KEY_MISSING: "no API key",
        API_KEY_REVOKED: "revoked API key",
        API_KEY_ROTATED: "API key was rotated",
        API_KEY_UNKNOWN: "unknown API key",
        RATE_LIMITED: "rate limit exceeded",
        SCOPE_MISSING: "API key lacks the required scope",
      } as Record<string, string>,
      rejected: (subject: string, reason?: string) =>
        `${subject} rejected${reason ? `: ${reason}` : ""}`,
      failed: (subject: string) => `${subject} failed`,
      files: formatFileCount,
      aFile: "A file",
      blobs: (count: number) => plural(count, "1 blob", "# blobs"),
      everything: "everything",
      purge: (subject: string, applied?: { done: number; all: number }) =>
        `Purged ${subject}${applied ? ` on ${applied.done} of ${formatNodeCount(applied.all)}` : ""}`,
      pin: (subject: string) => `${subject} pinned`,
      unpin: (subject: string) => `${subject} unpinned`,
      block: (subject: string, isListed: boolean) =>
        `${subject} blocked${isListed ? " from an imported list" : ""}`,
      unblock: (subject: string) => `${subject} unblocked`,
      preload: (subject: string) => `${subject} preloaded`,
      certify: (subject: string) => `${subject} stored on Walrus`,
      upload: (name: string, version: number) =>
        `${name} uploaded${version > 1 ? ` as version ${version}` : ""}`,
      imported: (name: string) => `${name} imported`,
      serve: (subject: string, count: number) =>
        `${subject} available in ${formatRegionCount(count)}`,
      delay: (subject: string) => `Storing ${subject} on Walrus is delayed`,
      fail: (subject: string) => `${subject} could not be stored on Walrus`,
      update: (name: string) => `${name} updated`,
      rename: (before: string, after: string) => `${before} renamed to ${after}`,
      rollback: (name: string, version: number) => `${name} rolled back to version ${version}`,
      trash: (name: string) => `${name} moved to the trash`,
      restore: (name: string) => `${name} restored from the trash`,
      retry: (count: number) => `${plural(count, "1 upload", "# uploads")} queued for retry`,
      expiring: (count: number, vault: string, days: number) =>
        `${inVault(`${formatFileCount(count)} in`)(vault)} ${count === 1 ? "expires" : "expire"} in ${plural(days, "# day", "# days")}`,
      scale: (region: string, wanted: number) =>
        `Autoscaling target for ${region} set to ${formatNodeCount(wanted)}`,
      ejected: eventFormatter("Origin", "ejected"),
      restored: eventFormatter("Origin", "restored"),
      originsChanged: "Origin pool updated",
      started: eventFormatter("Control plane", "started"),
      alertEnded: (rule: string, subject: string) => `Alert resolved: ${rule} ${subject}`.trim(),
      /** By audit action, for events that need only the name of their target. */
      simple: {
        "alert_channel.delete": eventFormatter("Alert channel", "deleted"),
        "alert_channel.fail": eventFormatter("Alert channel", "failed to send a notification"),
        "alert_channel.set": eventFormatter("Alert channel", "saved"),
        "alert_rule.delete": eventFormatter("Alert rule", "deleted"),
        "alert_rule.set": eventFormatter("Alert rule", "saved"),
        "audit.export": () => "Audit log exported",
        "audit.lost": () => "Some audit log entries were dropped",
        "audit.pruned": () => "Old audit log entries deleted",
        barrier: () => "Test message sent to check that all edges respond",
        "control_plane.stop": () => "Control plane stopped",
        "doctor.run": () => "Diagnostic checks run",
        "event.send": eventFormatter("Custom event", "sent"),
        "file.delete": () => "Files permanently deleted",
        "hook.call": () => "Purge hook called",
        "hook.create": eventFormatter("Purge hook", "created"),
        "hook.delete": eventFormatter("Purge hook", "deleted"),
        "import.begin": () => "Import started",
        "import.end": () => "Import ended",
        "invitation.accept": inVault("Invitation accepted for"),
        "invitation.create": inVault("Invitation created for"),
        "invitation.delete": inVault("Invitation deleted for"),
        "key.create": eventFormatter("API key", "created"),
        "key.expiring": eventFormatter("API key", "expires or is due for rotation soon"),
        "key.revoke": eventFormatter("API key", "revoked"),
        "key.rotate": eventFormatter("API key", "rotated"),
        "key.sign_in": () => "Signed in to the dashboard",
        "key.update": eventFormatter("API key", "updated"),
        "link.create": inVault("Signed URL created for"),
        "link.rotate": inVault("URL signing secret rotated for"),
        "link.secret": inVault("URL signing secret read for"),
        "log.begun_anew": () => "Event log restarted (new log epoch)",
        "member.remove": inVault("Member removed from"),
        "member.set": inVault("Member added or updated in"),
        "node.cordon": eventFormatter("Node", "cordoned"),
        "node.forget": eventFormatter("Node", "removed"),
        "node.lost": eventFormatter("Node", "became unreachable"),
        "node.registered": eventFormatter("Node", "registered"),
        "node.stopped": eventFormatter("Node", "shut down"),
        "node.uncordon": eventFormatter("Node", "uncordoned"),
        "node.warm": eventFormatter("Node", "started warming its cache"),
        "origins.probe": () => "Origins probed",
        "publisher.failing": eventFormatter("Publisher", "is failing to store uploads"),
        "report.daily": () => "Daily report created",
        "silence.create": () => "Alert silence created",
        "silence.delete": () => "Alert silence deleted",
        "tusky.write": () => "Write request forwarded to Tusky",
        "vault.create": eventFormatter("Vault", "created"),
        "vault.delete": eventFormatter("Vault", "deleted"),
        "vault.release_name": eventFormatter("Vault name", "released for reuse"),
        "vault.rotate": inVault("Encryption key rotated for"),
        "vault.seal": inVault("Encryption key shared with members of"),
        "vault.update": eventFormatter("Vault", "updated"),
        "webhook.create": eventFormatter("Webhook", "created"),
        "webhook.delete": eventFormatter("Webhook", "deleted"),
        "webhook.disable": eventFormatter("Webhook", "disabled"),
        "webhook.rotate": eventFormatter("Webhook", "has a new signing secret"),
        "webhook.update": eventFormatter("Webhook", "updated"),
      } as Record<string, (name: string) => string>,
    },
    statusText: {
      noEdges: "No edges connected",
      noEdgesDetail: "Edges appear here when they connect to this control plane.",
      regionsDown: (names: string) => `No nodes are serving traffic in ${names}`,
      regionsDownDetail: "Route traffic to another region until the affected nodes recover.",
      failing: (ratio: string) => `${ratio} of requests are failing`,
      failingDetail: "To find out why requests fail, check the regions below and the Origins page.",
      served: "All regions serving",
      fleetSize: (count: number, places: number) =>
        `, ${formatNodeCount(count)} in ${formatRegionCount(places)}`,
      oneUnreachable: (all: number, since: string) =>
        `, 1 of ${all} nodes unreachable for ${since}`,
      someUnreachable: (unreachable: number, all: number) =>
        `, ${unreachable} of ${all} nodes unreachable`,
      staleWarning: (since: string) => `may still serve content that was purged after ${since}.`,
      manyStaleWarning:
        "Unreachable nodes may still serve content that was purged after they disconnected.",
      cordoned: (count: number) => `, ${formatNodeCount(count)} cordoned`,
      ejected: (ejected: number, all: number) => `, ${ejected} of ${all} origins out of rotation`,
      ejectedDetail: "Edges fetch content from the origins that are still available.",
      traffic: (ratio: string) => `${ratio} of requests served without a server error`,
      unknown: "",
    },
  },
});
