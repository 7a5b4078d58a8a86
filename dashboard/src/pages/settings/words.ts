/** Text of the Settings page. */

import { plural, selectTranslation } from "@/format/words";

export const words = selectTranslation({
  en: {
    preferences: {
      title: "Preferences",
      note: "saved in this browser",
      theme: "Theme",
      themes: { system: "System", light: "Light", dark: "Dark" },
      zone: "Time zone",
      zones: { utc: "UTC", local: "Local" },
      now: (time: string) => `Current time: ${time}`,
    },
    key: {
      title: "Your API key",
      roleTitle: "Your role",
      scopes: "Scopes",
      details: "Manage API key",
      signOut: "Sign out",
    },
    control: {
      title: "Control plane",
      stateNoun: "the control plane's status",
      version: "Version",
      state: "Status",
      states: { serving: "serving", draining: "draining" },
      nodes: "Live edges",
      head: "Event log head",
      floor: "Events retained from",
      committee: "Walrus committee",
      committeeSummary: (epoch: number, nodes: number) => `Epoch ${epoch}, ${nodes} storage nodes`,
      excluded: (nodes: number) => `, ${nodes} excluded`,
      noCommittee:
        "Not loaded. Edges verify each blob by hashing its content and comparing the result with its ID.",
      checks: "Blobs verified",
      checksSummary: (proofs: string, ids: string) =>
        `${proofs} verified with checksums from Walrus storage nodes, ${ids} by hashing the whole blob`,
      docs: "API documentation",
    },
    examples: {
      title: "API examples",
      language: "Language",
      task: "Example",
      tasks: { nodes: "List edges", purge: "Purge a blob", upload: "Upload a file" },
      insertKey: "Insert my API key",
      keyWarning:
        "This example contains your API key. Anyone who sees your API key gets the same access as you.",
      hide: "Hide my API key",
      variable: "This example reads your API key from the WCDN_API_KEY environment variable.",
      copy: "Copy example",
    },
    statusText: {
      fullAccess: (name: string) => `Signed in as ${name} with full access`,
      scopedAccess: (name: string, count: number) =>
        `Signed in as ${name} with ${plural(count, "# scope", "# scopes")}`,
      expires: (duration: string) => `Your API key expires in ${duration}.`,
      rotate: (duration: string) => `Your API key is due for rotation in ${duration}.`,
      rotationOverdue: (duration: string) => `Your API key was due for rotation ${duration} ago.`,
    },
  },
});
