/** Text of the Pins page. */

import { plural, translated } from "@/format/words";

const blobs = (many: number) => plural(many, "# blob", "# blobs");
const pinned = (many: number, isAtLeast: boolean) =>
  `${isAtLeast ? "More than " : ""}${blobs(many)} pinned`;

export const words = translated({
  en: {
    title: "Pinned blobs",
    thePins: "pins",
    thePin: "this pin",
    id: "ID",
    note: "Note",
    state: "Status",
    held: "Nodes",
    by: "Pinned by",
    since: "Pinned at",
    reason: "Reason",
    which: "Filter by status",
    all: "All statuses",
    states: {
      requested: "requested",
      filling: "fetching",
      held: "cached",
      degraded: "degraded",
      over_budget: "over limit",
    } as Record<string, string>,
    heldOf: (held: number, expected: number) =>
      `Cached on ${held} of ${plural(expected, "# node", "# nodes")}`,
    none: "No pinned blobs",
    noneDetail:
      "A pinned blob stays in each region's Redis cache and in memory on two nodes per region.",
    noneSo: "No pins have this status",
    one: "Pin details",
    notPinned: "This blob is not pinned",
    notPinnedDetail: "Edges can evict this blob from their caches to free space.",
    explore: "Open in Explorer",
    unpin: "Unpin",
    unpinMany: (many: number) => `Unpin ${blobs(many)}`,
    unpinSure: (many: number) => `Unpin ${blobs(many)}?`,
    unpinDetail: "Unpinned blobs stay cached until edges evict them to free space.",
    unpinned: (many: number) => `${blobs(many)} unpinned`,
    notUnpinned: "Could not unpin the blob",
    pinned: (many: number) => `${blobs(many)} pinned`,
    undo: "Undo",
    new: "Pin blobs",
    ids: "IDs (one per line)",
    idsHint:
      "Enter the Walrus IDs of the content to pin. If a file was stored in a batch with other files, the whole batch is pinned.",
    noteHint: "Optional. The note appears in the list of pins.",
    action: "Pin blobs",
    cancel: "Cancel",
    close: "Close",
    failed: (many: number) => `Could not pin ${blobs(many)}`,
    failedOff: (many: number) => `Could not unpin ${blobs(many)}`,
    most: (many: number) =>
      `You can pin up to ${many} IDs at a time. To pin more IDs, use wcdn pin --from-file.`,
    say: {
      unknown: "",
      none: "0 blobs pinned",
      held: (many: number, isAtLeast: boolean) =>
        `${pinned(many, isAtLeast)}, cached in every region`,
      filling: (many: number, filling: number, isAtLeast: boolean) =>
        `${pinned(many, isAtLeast)}, ${filling} still being fetched`,
      trouble: (many: number, lacking: number, isAtLeast: boolean) =>
        `${pinned(many, isAtLeast)}, ${lacking} missing from some nodes`,
      noRoom:
        "Some nodes have reached their memory limit for pinned blobs. Unpin some blobs, or increase the cache.pinned_memory setting.",
      degraded: "Pinned blobs are still served by the nodes that have a copy.",
    },
  },
});
