/** Text of the Team page. */

import { plural, selectTranslation } from "@/format/words";

export const words = selectTranslation({
  en: {
    name: "Name",
    actions: "Actions",
    expires: "Expires",
    people: {
      title: "People",
      noun: "people",
      none: "Nobody has signed in yet",
      noneDetail:
        "People appear here after their first sign-in with your identity provider. The [sso] section of the control plane's configuration sets the provider and the roles.",
      id: "ID",
      roles: "Roles",
      signedIn: "Last sign-in",
      state: "State",
      active: "Active",
      offboarded: "Offboarded",
      issuer: "Issuer",
      subject: "Subject",
    },
    impact: {
      noun: "the resources of this person",
      stops: "Stops with their access",
      stopped: "Stopped with their access",
      none: "Found nothing that depends on this person or outlives their access.",
    },
    offboard: {
      open: "Offboard person",
      title: (name: string) => `Offboard ${name}?`,
      detail:
        "Their sessions end in all roles, and they cannot sign in again. Access that stays valid is not revoked, because others may depend on it. The command below offers to revoke each item.",
      ownWarning: "You are signed in as this person, so this signs you out.",
      reason: "Reason",
      reasonHint: "Optional. Recorded in the audit log.",
      done: (name: string) => `${name} offboarded`,
      failed: "Could not offboard the person",
    },
    restore: {
      open: "Restore person",
      title: (name: string) => `Restore ${name}?`,
      detail: "They can sign in again. Their sessions, webhooks and memberships do not return.",
      done: (name: string) => `${name} can sign in again`,
      failed: "Could not restore the person",
    },
    sessions: {
      title: "Sessions",
      ownTitle: "Your sessions",
      noun: "sessions",
      none: "No sessions",
      noneDetail: "A session starts when a person or a CI job signs in without an API key.",
      kind: "Client",
      kinds: { dashboard: "Dashboard", cli: "CLI", ci: "CI job" } as Record<string, string>,
      address: "IP address",
      started: "Started",
      current: "Current session",
      open: "Revoke",
      openLabel: (kind: string, name: string) => `Revoke the ${kind} session of ${name}`,
      confirm: (name: string) => `Revoke this session of ${name}?`,
      detail:
        "The session, and the CLI logins that it approved, stop working on every control plane. This does not prevent a new sign-in.",
      ownWarning: "This is your current session, so revoking it signs you out.",
      action: "Revoke session",
      done: "Session revoked",
      failed: "Could not revoke the session",
    },
    trust: {
      title: "Trust rules",
      noun: "trust rules",
      help: "A trust rule lets a CI job deploy without a stored secret. Create one with the CLI, which also prints a GitHub Actions workflow:",
      conditions: "Issuer and claims",
      access: "Access",
      used: "Last used",
      never: "Never",
      open: "Delete",
      openLabel: (name: string) => `Delete trust rule ${name}`,
      confirm: (name: string) => `Delete trust rule ${name}?`,
      detail:
        "Its sessions and their signed URLs stop working, and CI jobs can no longer log in with it. This cannot be undone.",
      action: "Delete trust rule",
      done: (name: string) => `Trust rule ${name} deleted`,
      failed: "Could not delete the trust rule",
    },
    statusText: {
      people: (count: number) => plural(count, "1 person", "# people"),
      sessions: (count: number) => plural(count, "1 session", "# sessions"),
      trustRules: (count: number) => plural(count, "1 trust rule", "# trust rules"),
    },
  },
});
