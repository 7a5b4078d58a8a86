/** Text of the Pins page. */

import { plural, selectTranslation } from "@/format/words";

const formatBlobCount = (count: number) => plural(count, "# blob", "# blobs");
const formatPinnedCount = (count: number, hasMore: boolean) =>
  `${hasMore ? "More than " : ""}${formatBlobCount(count)} pinned`;

export const words = selectTranslation({
  en: {
    title: "Pinned blobs",
    pinsNoun: "pins",
    pinNoun: "this pin",
    content: "Content",
    note: "Note",
    state: "Status",
    nodes: "Edges",
    pinnedBy: "Pinned by",
    pinnedAt: "Pinned at",
    reason: "Reason",
    statusFilter: "Filter by status",
    all: "All statuses",
    states: {
      requested: "requested",
      filling: "fetching",
      held: "cached",
      degraded: "degraded",
      over_budget: "over limit",
    } as Record<string, string>,
    cachedOn: (held: number, expected: number) =>
      `Cached on ${held} of ${plural(expected, "# edge", "# edges")}`,
    none: "No pinned blobs",
    noneDetail: "A pinned blob stays in each region's Redis cache and on two edges per region.",
    noMatches: "No pins have this status",
    detailsTitle: "Pin details",
    notPinned: "This blob is not pinned",
    notPinnedDetail: "Edges can evict this blob from their caches to free space.",
    explore: "Open in Explorer",
    unpin: "Unpin",
    unpinMany: (count: number) => `Unpin ${formatBlobCount(count)}`,
    unpinTitle: (count: number) => `Unpin ${formatBlobCount(count)}?`,
    unpinDetail: "Unpinned blobs stay cached until edges evict them to free space.",
    unpinned: (count: number) => `${formatBlobCount(count)} unpinned`,
    unpinFailed: "Could not unpin the blob",
    pinned: (count: number) => `${formatBlobCount(count)} pinned`,
    undo: "Undo",
    new: "Pin blobs",
    ids: "IDs (one per line)",
    idsHint:
      "Enter the Walrus IDs of the content to pin. If a file was stored in a batch with other files, the whole batch is pinned.",
    noteHint: "Optional. The note appears in the list of pins.",
    action: "Pin blobs",
    cancel: "Cancel",
    close: "Close",
    failed: (count: number) => `Could not pin ${formatBlobCount(count)}`,
    bulkUnpinFailed: (count: number) => `Could not unpin ${formatBlobCount(count)}`,
    tooManyIds: (count: number) =>
      `You can pin up to ${count} IDs at a time. To pin more IDs, use wcdn cache pins create --from-file.`,
    statusText: {
      loading: "",
      none: "0 blobs pinned",
      cached: (count: number, hasMore: boolean) =>
        `${formatPinnedCount(count, hasMore)}, cached in every region`,
      filling: (count: number, filling: number, hasMore: boolean) =>
        `${formatPinnedCount(count, hasMore)}, ${filling} still being fetched`,
      incomplete: (count: number, incomplete: number, hasMore: boolean) =>
        `${formatPinnedCount(count, hasMore)}, ${incomplete} missing from some edges`,
      overBudget:
        "Some edges have reached their memory limit for pinned blobs. Unpin some blobs, or increase the cache.pinned_memory setting.",
      degraded: "Pinned blobs are still served by the edges that have a copy.",
    },
  },
});
