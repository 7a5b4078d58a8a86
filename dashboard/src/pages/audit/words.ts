/** Text of the Audit log page. */

import { plural, selectTranslation } from "@/format/words";

const formatEntryNumber = (seq: number) => `#${seq.toLocaleString("en")}`;

export const words = selectTranslation({
  en: {
    list: "Entries",
    logNoun: "the audit log",
    columns: {
      seq: "Entry",
      at: "Time",
      actor: "Actor",
      action: "Action",
      target: "Target",
      address: "IP address",
    },
    system: "System",
    unauthenticated: "Unauthenticated client",
    outcomes: { done: "Succeeded", refused: "Rejected", failed: "Failed" },
    times: (count: number) => `${count.toLocaleString("en")} times`,
    target: {
      reason: (code: string) => `Reason: ${code}`,
      everything: "Entire cache",
      origins: "Origin pool",
      trash: "Expired files in the trash",
      allAlerts: "All alerts",
      blobs: (count: number) => plural(count, "1 blob", "# blobs"),
    },
    filter: {
      title: "Filters",
      key: "Actor",
      keyHint: "API key name or ID",
      action: "Action",
      actionHint: "e.g. key.rotate",
      actionHelp:
        "Enter an action name, such as purge. To match related actions, enter a prefix that ends in a dot: “key.” matches all API key actions.",
      target: "Target ID",
      targetHint: "ID or edge name",
      class: "Category",
      classes: {
        "": "All categories",
        operation: "Operations",
        authentication: "Authentication",
        system: "System events",
      },
      outcome: "Outcome",
      outcomes: { "": "All outcomes", done: "Succeeded", refused: "Rejected", failed: "Failed" },
      from: "From",
      until: "To",
      request: "Request ID",
      clear: "Clear filters",
    },
    none: "No matching entries",
    noneDetail: "Try a wider date range or fewer filters.",
    export: "Export log",
    formats: { jsonl: "JSON Lines (verifiable)", csv: "CSV (for spreadsheets)" },
    exportFailed: "Could not export the audit log",
    entry: {
      title: (seq: number) => `Entry ${formatEntryNumber(seq)}`,
      at: "Time",
      actor: "Actor",
      keyId: "API key ID",
      address: "IP address",
      target: "Target",
      targetId: "Target ID",
      changeId: "Change ID",
      reason: "Reason",
      request: "Request ID",
      hash: "Hash",
      previous: "Previous hash",
      sameTarget: "Filter by target",
      sameRequest: "Filter by request",
      changed: "Changes",
      noChanges: "No fields changed.",
      removed: "Removed",
      added: "Added",
      details: "Details",
      /** Labels for the detail fields whose names do not explain them. */
      fields: {
        ids: "Number of blobs",
        some: "First IDs",
        asked: "API operation",
        with: "Removed with key",
      } as Record<string, string>,
    },
    verify: {
      open: "Verify log",
      title: "Verify the audit log",
      detail:
        "Your browser downloads the whole log and checks that no entries were modified, removed or reordered.",
      action: "Verify log",
      stop: "Stop",
      close: "Close",
      progress: (entries: number) => `${plural(entries, "# entry", "# entries")} checked…`,
      verified: (seq: number) => `Verified up to entry ${formatEntryNumber(seq)}`,
      verifiedDetail: (first: number, at: string) =>
        `From entry ${formatEntryNumber(first)} onward, no entries were modified, removed or reordered. The audit log was signed on ${at}.`,
      signature:
        "Your browser does not verify the audit log's signature. To verify the signature offline, export the log as JSON Lines and run:",
      broken: "Verification failed",
      failed: "Could not download the audit log",
    },
    chainErrors: {
      modified: (seq: number) =>
        `Entry ${formatEntryNumber(seq)} was modified: its hash does not match its content`,
      gap: (after: number, seq: number) =>
        `Entry ${formatEntryNumber(seq)} comes directly after entry ${formatEntryNumber(after)}: entries were removed or reordered`,
      replaced: (seq: number) =>
        `Entry ${formatEntryNumber(seq)} does not link to the previous entry's hash: one of the two entries was replaced`,
      missingStart: (seq: number) =>
        `The log begins at entry ${formatEntryNumber(seq)}: earlier entries were removed`,
      headMismatch: (seq: number) =>
        `The log ends at entry ${formatEntryNumber(seq)}, but its signature was made for a different last entry`,
      noHead: "The log was truncated: its final signature is missing",
      invalidLine: (line: number) => `Line ${line.toLocaleString("en")} is not a valid audit entry`,
    },
    statusText: {
      empty: "No entries yet",
      latest: (seq: number, ago: string) =>
        `Latest entry ${formatEntryNumber(seq)}${ago && `, ${ago}`}`,
      linked: (first: number, last: number) =>
        `Entries ${formatEntryNumber(first)} to ${formatEntryNumber(last)} are loaded, and their hash chain has no gaps.`,
      verified: (seq: number) => `Verified up to entry ${formatEntryNumber(seq)}.`,
      none: "No matching entries",
      found: (count: number) => plural(count, "1 matching entry", "# matching entries"),
      foundMore: (count: number) => `More than ${count.toLocaleString("en")} matching entries`,
      failures: (count: number) =>
        `${plural(count, "1 entry records", "# entries record")} a rejected or failed action.`,
    },
  },
});
