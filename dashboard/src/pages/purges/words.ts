/** Text of the Purges page. */

import { plural, selectTranslation } from "@/format/words";

/** Past participle for each kind of change. */
const PAST_TENSE_BY_KIND: Record<string, string> = {
  purge: "purged",
  block: "blocked",
  unblock: "unblocked",
  pin: "pinned",
  unpin: "unpinned",
};

const formatBlobCount = (count: number) => plural(count, "# blob", "# blobs");
const formatNodeCount = (count: number) => plural(count, "# edge", "# edges");

export const words = selectTranslation({
  en: {
    purges: "Purge history",
    purgesNoun: "the purge history",
    receiptNoun: "the receipt",
    explore: "Open in Explorer",
    none: "No purges yet",
    noneDetail:
      "A purge removes content from every edge's cache. Each purge has a receipt that shows which edges have applied it.",
    noReceipt: "A receipt appears here after each purge",
    noReceiptDetail:
      "The receipt shows which edges have applied the purge. Earlier purges are in the audit log, which this API key cannot read.",
    new: "Purge cache",
    target: "Target",
    id: "Change ID",
    requestedBy: "Requested by",
    time: "Time",
    nodes: "Edges",
    duration: "Duration",
    incomplete: "incomplete",
    unknown: "no receipt",
    everything: "everything",
    blobs: formatBlobCount,
    filesOf: (selector: string) => `files matching ${selector}`,
    someFiles: "selected files",
    someBlobs: "selected blobs",
    receipt: "Receipt",
    receiptNote: "time until each edge acknowledged the change",
    node: "Edge",
    region: "Region",
    appliedAfter: "Applied after",
    memory: "Memory",
    redis: "Redis",
    recheck: "Recheck",
    axisRange: (axisMax: string) => `0 to ${axisMax}`,
    receiptFooter:
      "The Memory and Redis columns show how many entries were removed from each cache. An edge is marked “Clean” if it checked its cache again after the purge and found no copy.",
    download: "Download receipt",
    changeDetails: "Change details",
    change: "Change ID",
    kind: "Type",
    position: "Log position",
    forced: "Pinned blobs",
    forcedValue: "Also purged, then fetched again",
    andMore: (count: number) => `and ${plural(count, "# other", "# others")}`,
    cliTitle: "Wait from the CLI",
    cliNote: "The command exits with status 0 when every edge has acknowledged the change.",
    states: {
      applied: "applied",
      pending: "pending",
      unconfirmed: "unconfirmed",
      fenced: "fenced",
      lost: "lost",
    } as Record<string, string>,
    stateNotes: {
      pending: "not acknowledged yet",
      unconfirmed: "may still serve old content",
      fenced: "stopped serving its cache",
      lost: "offline or disconnected",
    } as Record<string, string>,
    readBack: { clean: "clean", stale: "stale copy, not served", unknown: "not checked" } as Record<
      string,
      string
    >,
    unreachable: "unreachable",
    form: {
      title: "Purge cache",
      type: "Purge type",
      ids: "Blobs",
      files: "Files",
      all: "Everything",
      idsLabel: "IDs or URLs (one per line)",
      idsHint: "If a file was stored in a batch with other files, the whole batch is purged.",
      vault: "Vault",
      vaultHint: "Vault name or ID. Without one, the other filters apply to every vault.",
      tag: "Tag",
      tagHint: "Matches files with this tag, and all files in vaults with this tag.",
      prefix: "Prefix",
      prefixHint: "Matches file names that start with this text.",
      filesNote: "Purges every version of the files that match all of these filters.",
      force: "Also purge pinned blobs (edges will fetch them again)",
      allNote:
        "Purging everything empties the cache in every region. Origins will receive all traffic until the caches refill.",
      review: "Review purge",
      next: "Review purge",
      close: "Cancel",
      confirmationPhrase: "purge everything",
      noMatches: "No content matches, so nothing was purged.",
      confirmTitle: (count: number) => `Purge ${formatBlobCount(count)}?`,
      confirmAllTitle: "Purge everything?",
      confirmAction: (count: number) => `Purge ${formatBlobCount(count)}`,
      confirmAllAction: "Purge everything",
      impactBlobs: "Blobs",
      impactNodes: "Edges",
      everyNode: "All",
      consequence:
        "Each region will fetch purged content from an origin on the next request. A purge does not clear browser caches.",
      failed: "Could not purge",
      showReceipt: "View receipt",
    },
    statusText: {
      none: "No purges yet",
      noHistory: "A purge removes content from every edge's cache",
      latest: "",
      unknown: "Receipt not found",
      unknownDetail:
        "Purge receipts are kept for a limited time. After a receipt expires, you can find the change and who requested it in the audit log.",
      subject: (kind: string, ids: number) => {
        if (kind === "purge" && ids === 0) return "Everything";
        return kind in PAST_TENSE_BY_KIND ? formatBlobCount(ids) : "Change";
      },
      done: (kind: string) => `${PAST_TENSE_BY_KIND[kind] ?? "applied"} on`,
      allOf: (all: number) => `${all} of ${formatNodeCount(all)}`,
      progress: (done: number, all: number) => `${done} of ${formatNodeCount(all)}`,
      within: (time: string) => ` in ${time}`,
      waiting: (count: number) => `, waiting for ${formatNodeCount(count)}`,
      unresponsive: (names: string) => `, no response from ${names}`,
      others: (count: number) => plural(count, "# other", "# others"),
      and: " and ",
      noNodes: "No edges were connected to receive this change",
      detail: {
        purge: "Edges that have not responded may still serve the purged content.",
        block: "Edges that have not responded may still serve the blocked content.",
        fenced:
          "Edges marked “fenced” are disconnected and have stopped serving cached content. An edge that has stopped serving cannot return outdated copies.",
        other: "Edges that missed this change apply it when they reconnect.",
        browsers: "A purge does not clear browser caches.",
      },
    },
  },
});
