/** Text of the Blocks page. */

import { plural, translated } from "@/format/words";

const ids = (many: number) => plural(many, "# ID", "# IDs");

export const words = translated({
  en: {
    theBlocks: "blocked IDs",
    title: "Blocked IDs",
    id: "ID",
    reason: "Reason",
    by: "Blocked by",
    since: "Blocked at",
    search: "Search by ID or reason",
    nothingSo: "No blocks match your search",
    nothingYet:
      "The search covers only the rows loaded so far. Clear the search and scroll down to load more rows.",
    none: "No blocked IDs",
    noneDetail:
      "When you block an ID, every edge returns HTTP 451 for it and aborts downloads in progress.",
    unblock: "Unblock",
    unblockSure: "Unblock this ID?",
    unblockDetail: "Edges will fetch and serve the unblocked content on the next request.",
    unblocked: "1 ID unblocked",
    notUnblocked: "Could not unblock the ID",
    new: "Block IDs",
    list: "IDs or URLs",
    listHint:
      "Enter one ID or URL per line, optionally followed by a reason. You can also paste a list in the IPFS compact denylist format (IPIP-383).",
    file: "Or load the IDs from a file",
    tooLarge: "The file is larger than 8 MiB. Use wcdn blocks import for larger lists.",
    otherwise: "Default reason",
    otherwiseHint: "This reason is used for each ID that is listed without one.",
    count: "Review blocks",
    cancel: "Cancel",
    back: "Back",
    failed: "Could not block the IDs",
    sure: (many: number) => `Block ${ids(many)}?`,
    nothingNew: "No new IDs to block",
    run: (many: number) => `Block ${ids(many)}`,
    done: (many: number) => `${ids(many)} blocked`,
    reach: { new: "New IDs", already: "Already blocked", damaged: "Invalid lines" },
    effect:
      "Every edge will return HTTP 451 for these IDs and abort downloads in progress. You can unblock the IDs later.",
    notServed: (many: number) =>
      `${plural(many, "1 line is skipped because it refers", "# lines are skipped because they refer")} to content that edges do not serve.`,
    allowed: (many: number) =>
      `${plural(many, "1 line in the list is an exception", "# lines in the list are exceptions")}, naming IDs that this import will not block.`,
    damaged: "Invalid lines",
    line: (number: number) => `Line ${number}`,
    lenient: (many: number) => plural(many, "Skip the invalid line", "Skip all # invalid lines"),
    say: {
      unknown: "",
      none: "0 IDs blocked",
      some: (many: number, isAtLeast: boolean) =>
        `${isAtLeast ? "More than " : ""}${ids(many)} blocked`,
      latest: (by: string, when: string) =>
        `Edges return HTTP 451 for blocked IDs. The latest block was added by ${by} ${when}.`,
    },
  },
});
