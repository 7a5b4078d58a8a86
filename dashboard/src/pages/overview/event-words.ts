/** Text of the Recent events panel, which is not part of the initial page load. */

import { plural, selectTranslation } from "@/format/words";
import { formatNodeCount, formatRegionCount } from "./words";

const formatFileCount = (count: number) => plural(count, "1 file", "# files");

/** `createEventTitleFormatter("Vault", "created")("photos")` is "Vault photos created". The name may be empty. */
const createEventTitleFormatter = (noun: string, verb: string) => (name: string) =>
  [noun, name, verb].filter(Boolean).join(" ");

/** `createVaultEventFormatter("Member removed from")("photos")` is "Member removed from vault photos". */
const createVaultEventFormatter = (start: string) => (name: string) =>
  `${start} ${name ? `vault ${name}` : "a vault"}`;

export const eventText = selectTranslation({
  en: {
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
      "key.s3_credentials": "S3 credentials request",
      "hook.call": "Purge hook call",
      "hook.create": "New purge hook",
      "tusky.write": "Tusky API write",
      "walrus_site.refresh": "Walrus Site refresh",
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
      `${createVaultEventFormatter(`${formatFileCount(count)} in`)(vault)} ${count === 1 ? "expires" : "expire"} in ${plural(days, "# day", "# days")}`,
    expired: (count: number, renews: boolean) =>
      `${formatFileCount(count)} expired${renews ? " although renewal is on" : ""}`,
    repacked: (count: number) => `${formatFileCount(count)} repacked into a new batch`,
    scale: (region: string, wanted: number) =>
      `Autoscaling target for ${region} set to ${formatNodeCount(wanted)}`,
    ejected: createEventTitleFormatter("Origin", "ejected"),
    restored: createEventTitleFormatter("Origin", "restored"),
    originsChanged: "Origin pool updated",
    started: createEventTitleFormatter("Control plane", "started"),
    alertEnded: (rule: string, subject: string) => `Alert resolved: ${rule} ${subject}`.trim(),
    /** By audit action, for events that need only the name of their target. */
    simple: {
      "alert.acknowledge": () => "Expired files acknowledged",
      "alert_channel.delete": createEventTitleFormatter("Alert channel", "deleted"),
      "alert_channel.fail": createEventTitleFormatter(
        "Alert channel",
        "failed to send a notification",
      ),
      "alert_channel.set": createEventTitleFormatter("Alert channel", "saved"),
      "alert_rule.delete": createEventTitleFormatter("Alert rule", "deleted"),
      "alert_rule.set": createEventTitleFormatter("Alert rule", "saved"),
      "audit.export": () => "Audit log exported",
      "audit.lost": () => "Some audit log entries were dropped",
      "audit.pruned": () => "Old audit log entries deleted",
      barrier: () => "Test message sent to check that all edges respond",
      "control_plane.stop": () => "Control plane stopped",
      "doctor.run": () => "Diagnostic checks run",
      "event.send": createEventTitleFormatter("Custom event", "sent"),
      "file.delete": () => "Files permanently deleted",
      "file.delete_version": createEventTitleFormatter("A version of file", "deleted"),
      "file.export_key": createEventTitleFormatter("Encryption key of file", "exported"),
      "hook.call": () => "Purge hook called",
      "hook.create": createEventTitleFormatter("Purge hook", "created"),
      "hook.delete": createEventTitleFormatter("Purge hook", "deleted"),
      "import.begin": () => "Import started",
      "import.end": () => "Import ended",
      "invitation.accept": createVaultEventFormatter("Invitation accepted for"),
      "invitation.create": createVaultEventFormatter("Invitation created for"),
      "invitation.delete": createVaultEventFormatter("Invitation deleted for"),
      "key.create": createEventTitleFormatter("API key", "created"),
      "key.expiring": createEventTitleFormatter("API key", "expires or is due for rotation soon"),
      "key.revoke": createEventTitleFormatter("API key", "revoked"),
      "key.rotate": createEventTitleFormatter("API key", "rotated"),
      "key.s3_credentials": createEventTitleFormatter("S3 credentials of API key", "read"),
      "key.sign_in": () => "Signed in to the dashboard",
      "key.transfer": createEventTitleFormatter("API key", "had its hooks transferred"),
      "key.update": createEventTitleFormatter("API key", "updated"),
      "link.create": createVaultEventFormatter("Signed URL created for"),
      "link.rotate": createVaultEventFormatter("URL signing secret rotated for"),
      "link.secret": createVaultEventFormatter("URL signing secret read for"),
      "log.begun_anew": () => "Event log restarted (new log epoch)",
      "member.remove": createVaultEventFormatter("Member removed from"),
      "member.set": createVaultEventFormatter("Member added or updated in"),
      "node.cordon": createEventTitleFormatter("Edge", "cordoned"),
      "node.forget": createEventTitleFormatter("Edge", "removed"),
      "node.lost": createEventTitleFormatter("Edge", "became unreachable"),
      "node.registered": createEventTitleFormatter("Edge", "registered"),
      "node.stopped": createEventTitleFormatter("Edge", "shut down"),
      "node.uncordon": createEventTitleFormatter("Edge", "uncordoned"),
      "node.warm": createEventTitleFormatter("Edge", "started warming its cache"),
      "origins.probe": () => "Origins probed",
      "publisher.failing": createEventTitleFormatter("Publisher", "is failing to store uploads"),
      "region.drain": createEventTitleFormatter("Region", "drained"),
      "region.resume": createEventTitleFormatter("Region", "resumed"),
      "report.daily": () => "Daily report created",
      "silence.create": () => "Alert silence created",
      "silence.delete": () => "Alert silence deleted",
      "site.create": createEventTitleFormatter("Site", "created"),
      "site.delete": createEventTitleFormatter("Site", "deleted"),
      "site.deploy": createEventTitleFormatter("Site", "deployed"),
      "site.preview": createEventTitleFormatter("Preview of site", "deployed"),
      "site.rollback": createEventTitleFormatter("Live deploy of site", "changed"),
      "site.update": createEventTitleFormatter("Site", "updated"),
      "tenant.limit": createEventTitleFormatter("Limits of", "changed"),
      "tusky.write": () => "Write request forwarded to Tusky",
      "upload_url.create": createVaultEventFormatter("Upload URL created for"),
      "upload_url.revoke": createVaultEventFormatter("Upload URL revoked for"),
      "vault.create": createEventTitleFormatter("Vault", "created"),
      "vault.delete": createEventTitleFormatter("Vault", "deleted"),
      "vault.export": createVaultEventFormatter("Catalog and encryption keys exported from"),
      "vault.follow": createVaultEventFormatter("Followed wallet set for"),
      "vault.release_name": createEventTitleFormatter("Vault name", "released for reuse"),
      "vault.rotate": createVaultEventFormatter("Encryption key rotated for"),
      "vault.seal": createVaultEventFormatter("Encryption key shared with members of"),
      "vault.unfollow": createEventTitleFormatter("Vault", "stopped following its wallet"),
      "vault.update": createEventTitleFormatter("Vault", "updated"),
      "walrus_site.refresh": (name: string) =>
        name ? `Walrus Site ${name} refreshed` : "Walrus Sites refreshed",
      "webhook.create": createEventTitleFormatter("Webhook", "created"),
      "webhook.delete": createEventTitleFormatter("Webhook", "deleted"),
      "webhook.disable": createEventTitleFormatter("Webhook", "disabled"),
      "webhook.rotate": createEventTitleFormatter("Webhook", "has a new signing secret"),
      "webhook.update": createEventTitleFormatter("Webhook", "updated"),
    } as Record<string, (name: string) => string>,
  },
});
