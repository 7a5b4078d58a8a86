/** Text of the Blocks page. */

import { plural, selectTranslation } from "@/format/words";

const formatIdCount = (count: number) => plural(count, "# ID", "# IDs");

export const words = selectTranslation({
  en: {
    blocksNoun: "blocked IDs",
    title: "Blocked content",
    content: "Content",
    reason: "Reason",
    blockedBy: "Blocked by",
    blockedAt: "Blocked at",
    search: "Search by ID or reason",
    noMatches: "No blocks match your search",
    partialSearchNote:
      "The search covers only the rows loaded so far. Clear the search and scroll down to load more rows.",
    none: "No blocked IDs",
    noneDetail:
      "When you block an ID, every edge returns HTTP 451 for it and aborts downloads in progress.",
    unblock: "Unblock",
    unblockTitle: "Unblock this content?",
    unblockDetail: "Edges will fetch and serve the unblocked content on the next request.",
    unblocked: "1 ID unblocked",
    unblockFailed: "Could not unblock the ID",
    new: "Block IDs",
    list: "IDs or URLs",
    listHint:
      "Enter one ID or URL per line, optionally followed by a reason. You can also paste a list in the IPFS compact denylist format (IPIP-383).",
    file: "Or load the IDs from a file",
    tooLarge: "The file is larger than 8 MiB. Use wcdn blocks import for larger lists.",
    defaultReason: "Default reason",
    defaultReasonHint: "This reason is used for each ID that is listed without one.",
    review: "Review blocks",
    cancel: "Cancel",
    back: "Back",
    failed: "Could not block the IDs",
    confirmTitle: (count: number) => `Block ${formatIdCount(count)}?`,
    nothingNew: "No new IDs to block",
    confirmAction: (count: number) => `Block ${formatIdCount(count)}`,
    done: (count: number) => `${formatIdCount(count)} blocked`,
    impact: { new: "New IDs", alreadyBlocked: "Already blocked", invalid: "Invalid lines" },
    effect:
      "Every edge will return HTTP 451 for these IDs and abort downloads in progress. You can unblock the IDs later.",
    notServed: (count: number) =>
      `${plural(count, "1 line is skipped because it refers", "# lines are skipped because they refer")} to content that edges do not serve.`,
    allowed: (count: number) =>
      `${plural(count, "1 line in the list is an exception", "# lines in the list are exceptions")}, naming IDs that this import will not block.`,
    invalidLines: "Invalid lines",
    line: (number: number) => `Line ${number}`,
    lenient: (count: number) => plural(count, "Skip the invalid line", "Skip all # invalid lines"),
    statusText: {
      loading: "",
      none: "0 IDs blocked",
      count: (count: number, hasMore: boolean) =>
        `${hasMore ? "More than " : ""}${formatIdCount(count)} blocked`,
      latest: (by: string, when: string) =>
        `Edges return HTTP 451 for blocked IDs. The latest block was added by ${by} ${when}.`,
    },
  },
});
