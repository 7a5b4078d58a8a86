/** Readable labels for built-in rules, metrics and groupings. A name without a label is shown unchanged. */

import { selectTranslation } from "@/format/words";

const labels = selectTranslation({
  en: {
    rules: {
      "region-dark": "Region is down",
      "node-lost": "Edge is unreachable",
      "node-behind": "Edge is out of sync",
      errors: "High error rate",
      "traffic-gone": "Unusually low traffic",
      "origins-failing": "Many origins are failing",
      "origin-lost": "Origin is unreachable",
      "disk-full-soon": "Disk is filling up",
      "disk-cache-failing": "Disk cache is failing",
      "region-busy": "Region is overloaded",
      "uploads-waiting": "Upload backlog",
      "uploads-failed": "Uploads failed",
      "uploads-retained": "Failed uploads are using disk space",
      "files-expiring": "Files expire soon",
      "renewals-overdue": "Renewals are overdue",
      "walrus-site-expiring": "Walrus Site expires soon",
      "visited-walrus-sites-expiring": "Visited Walrus Sites expire soon",
      "traffic-cap-near": "Traffic cap is almost reached",
      "traffic-cap-reached": "Traffic cap is reached",
      "publisher-failing": "Publisher is failing",
      "certificate-ends": "TLS certificate expires soon",
      "keys-guessed": "Many invalid API keys",
      "audit-rewritten": "Audit log was modified",
      "channel-failing": "Notification channel is failing",
    },
    metrics: {
      requests: "Request rate",
      hit_rate: "Cache hit rate",
      error_rate: "Error rate",
      p95: "Time to first byte (p95)",
      p99: "Time to first byte (p99)",
      bytes: "Viewer traffic",
      origin_bytes: "Origin traffic",
      connections: "Number of open connections",
      cpu: "CPU usage",
      memory: "Memory usage",
      disk: "Disk usage",
      cache_full: "Cache usage",
      disk_caches_failing: "Number of failing disk caches",
      nodes_live: "Number of live edges",
      nodes_lost: "Number of lost edges",
      nodes_unconfirmed: "Number of out-of-sync edges",
      receipts_open: "Number of pending receipts",
      origins_healthy: "Share of healthy origins",
      origins_lost: "Number of unavailable origins",
      publishers_healthy: "Share of healthy publishers",
      origin_errors: "Origin error rate",
      pins_degraded: "Number of degraded pins",
      uploads_waiting: "Number of pending uploads",
      uploads_failed: "Number of failed uploads",
      uploads_retained: "Number of failed uploads in the spool",
      files_expiring: "Number of files expiring soon",
      renewals_overdue: "Number of overdue renewals",
      walrus_sites_expiring: "Number of expiring Walrus Sites",
      visited_walrus_sites_expiring: "Number of expiring Walrus Sites that viewers requested",
      budget_spent: "Daily storage budget usage",
      traffic_caps_nearly_reached: "Number of traffic caps at 80%",
      traffic_caps_reached: "Number of traffic caps reached",
      certificate_days: "Time until certificate expiry",
      audit_rewritten: "Number of audit log integrity failures",
      channels_failing: "Number of failing alert channels",
      webhooks_failing: "Number of failing webhooks",
    },
    groups: { node: "edge", cap: "traffic cap" },
    units: { d: "days", "/s": "per second" },
  },
});

function labelLookup(table: Record<string, string>) {
  return (name: string) => (Object.hasOwn(table, name) && table[name]) || name;
}

export const ruleLabel = labelLookup(labels.rules);
export const metricLabel = labelLookup(labels.metrics);
export const groupLabel = labelLookup(labels.groups);
export const unitLabel = labelLookup(labels.units);
