/** Text of the Explorer page. */

import { plural, selectTranslation } from "@/format/words";

const formatNodeCount = (count: number) => plural(count, "# edge", "# edges");
const formatRegionCount = (count: number) => plural(count, "# region", "# regions");

export const words = selectTranslation({
  en: {
    lookupLabel: "Look up content",
    lookupHint: "ID, URL, CID or file name",
    lookupHelp: "Enter a file name, a URL, a file ID, a Walrus ID or an IPFS CID.",
    lookupAction: "Look up",
    open: "Open URL",
    blobNoun: "this blob",
    fileNoun: "this file",
    urlNoun: "this URL",
    filesNoun: "files",
    details: "Details",
    id: "Blob ID",
    patch: "Quilt patch ID",
    cid: "CID",
    file: "File",
    version: (version: number, all: number) => `version ${version} of ${all}`,
    formerVersion: "not the current version",
    inTrash: "in the trash",
    noFile: "No file uses this blob",
    moreFiles: "and more",
    size: "Size and type",
    bytes: "Size",
    unknownSize: "Size is unknown until an edge caches the blob",
    verification: "Verification",
    levels: {
      full: "Fully verified",
      attested: "Verified by another edge",
      origin: "Not verified",
    } as Record<string, string>,
    levelNotes: {
      full: "An edge verified that the content matches its ID.",
      attested:
        "One edge verified that the content matches its ID. The other edges compared their cached copies with the verified copy by hash.",
      origin:
        "Edges serve this content without checking that it matches the requested ID. Edges revalidate their cached copy after one minute.",
    } as Record<string, string>,
    fetched: "Last fetched",
    pinned: "Pinned",
    pinnedBy: (by: string) => `By ${by}`,
    yes: "Yes",
    no: "No",
    blocked: "Blocked",
    storageExpiry: "Walrus storage",
    expires: "Expires",
    epoch: (epoch: number) => `epoch ${epoch}`,
    url: "URL",
    copyUrl: "Copy URL",
    copyCommand: "Copy command",
    cacheStatus: "Cache status",
    cacheStatusNote: (inMemory: number, onDisk: number, all: number) =>
      `in memory on ${inMemory} of ${formatNodeCount(all)}${onDisk > 0 ? `, on disk on ${onDisk}` : ""}`,
    inRedis: "in Redis",
    cacheStates: {
      memory: "in memory",
      disk: "on disk",
      partial: "partly on disk",
      redis: "served from Redis",
      filling: "fetching",
      none: "not cached",
      unanswered: "no response",
    },
    /** By verification level. */
    verified: {
      full: "verified",
      attested: "peer-verified",
      origin: "not verified",
    } as Record<string, string>,
    pinProblems: { over_budget: "pin capacity reached", failed: "fetch failed" } as Record<
      string,
      string
    >,
    others: (count: number) => `${plural(count, "# more edge", "# more edges")} not shown`,
    path: "Request path",
    pathNote: "tested from this browser, one edge per region",
    untested: "Not tested yet",
    untestedDetail:
      "The test requests this content from one edge in each region and shows which cache tier served it. An edge that has no cached copy fetches the content.",
    test: (count: number) => `Test ${formatRegionCount(count)}`,
    testAgain: "Test again",
    region: "Region",
    tiers: { memory: "Memory", disk: "Disk", redis: "Redis", peer: "Peer", origin: "Origin" },
    hops: { passed: "miss", hit: "served the request", rest: "not reached" },
    node: "Edge",
    edgeTime: "Edge time",
    testing: "testing",
    noResponse: "no response",
    noResponseDetail:
      "This browser cannot reach the edge, or the edge does not allow cross-origin (CORS) requests.",
    timedOut: "timed out after 10 s",
    responseFrom: "Response from",
    headersNote:
      "Browsers expose only some response headers. Run the curl command to see all headers.",
    actions: "Actions",
    preload: "Preload",
    preloadAll: "This blob is already cached in every region.",
    preloadSome: (names: string) => `Caches this blob in ${names} before viewers request it.`,
    preloading: (done: number, all: number) => `Preloaded in ${done} of ${formatRegionCount(all)}.`,
    preloadFailed: (region: string, reason: string) => `${region}: ${reason}`,
    preloadError: "Could not preload the blob",
    pin: "Pin",
    pinDetail: "Pinning keeps this blob in each region's Redis cache and on two edges per region.",
    pinDone: "Blob pinned",
    pinFailed: "Could not pin the blob",
    unpin: "Unpin",
    unpinDetail: "After you unpin the blob, it stays cached until edges evict it to free space.",
    unpinDone: "Blob unpinned",
    unpinFailed: "Could not unpin the blob",
    undo: "Undo",
    purge: "Purge",
    purgeNone:
      "No edge has reported a cached copy of this blob. A purge also cancels any fetch of the blob in progress.",
    purgeSome: (inMemory: number, onDisk: number, bytes: string, regions: string) => {
      const caches = [
        inMemory > 0 && `from memory on ${formatNodeCount(inMemory)} (${bytes})`,
        onDisk > 0 && `from disk on ${formatNodeCount(onDisk)}`,
      ].filter(Boolean);
      const local = caches.length > 0 ? `${caches.join(", ")} and ` : "";
      return `Removes this blob ${local}from Redis in ${regions}.`;
    },
    purgePinned: "The blob is pinned, so every region will fetch it again after the purge.",
    purgePatch: "This file is stored in a batch with other files, so the whole batch is purged.",
    purgeTitle: "Purge this blob from every edge?",
    purgeAction: "Purge 1 blob",
    purgeBrowsers: "A purge does not clear browser caches.",
    purgeDone: "1 blob purged",
    purgeFailed: "Could not purge the blob",
    block: "Block",
    blockDetail: (all: number) =>
      `Blocking this ID makes ${formatNodeCount(all)} return HTTP 451 and abort downloads in progress.`,
    blockTitle: "Block this ID for all viewers?",
    blockAction: "Block 1 ID",
    blockUndo: "You can unblock the ID later.",
    blockDone: "1 ID blocked",
    blockFailed: "Could not block the ID",
    reason: "Reason",
    unblock: "Unblock",
    unblockDetail: "Edges will fetch and serve the unblocked content on the next request.",
    unblockTitle: "Unblock this ID?",
    unblockDone: "1 ID unblocked",
    unblockFailed: "Could not unblock the ID",
    impact: { nodes: "Edges with a copy", bytes: "Memory freed", regions: "Regions" },
    name: "Name",
    vault: "Vault",
    status: "Status",
    allFiles: "View in Files",
    noMatches: "No matching files",
    noMatchesDetail: "You can search by part of a file name. IDs must be complete.",
    openReceipt: "View receipt",
    openAudit: "View in audit log",
    cidNote:
      "Edges fetch this content from IPFS gateways and verify it against its CID. To see whether the content is cached, run the test under “Request path”.",
    regionCount: formatRegionCount,
    statusText: {
      start: "Look up a blob or file",
      startDetail:
        "See where a blob is cached and how it was verified. You can also preload, pin, purge or block the blob.",
      thisBlob: "This blob",
      thisPatch: "This quilt patch",
      loading: "Loading…",
      lookupFailed: "Lookup failed",
      change: "You entered the ID of an operation, such as a purge or block",
      request: "This is a request ID",
      cid: "This is an IPFS CID",
      matches: (count: number, isAll: boolean, searchText: string) =>
        `${isAll ? "" : "More than "}${plural(count, "# file matches", "# files match")} “${searchText}”`,
      noMatch: (searchText: string) => `No files match “${searchText}”`,
      notStored: (name: string) => `${name} is not stored on Walrus yet`,
      failed: (name: string) => `${name} could not be stored on Walrus`,
      blocked: (name: string) => `${name} is blocked`,
      blockedDetail: "Edges return HTTP 451 for this blocked ID.",
      notCached: (name: string) => `${name} is not cached on any edge`,
      notCachedDetail: "An edge will fetch the content from an origin on the next request.",
      filling: (name: string) => `${name} is being fetched by an edge`,
      cachedEverywhere: (name: string, all: number) =>
        `${name} is cached in ${all} of ${formatRegionCount(all)}`,
      partlyCached: (name: string, subset: number, all: number) =>
        `${name} is cached in ${subset} of ${formatRegionCount(all)}`,
      levels: {
        full: ", fully verified",
        attested: ", verified by another edge",
        origin: ", not verified",
      } as Record<string, string>,
      pinned: "The blob is pinned.",
      expires: (when: string, ago: string) =>
        `This blob's storage on Walrus expires on ${when} (${ago}).`,
      expired: (when: string) =>
        `This blob's storage on Walrus expired on ${when}, so origins no longer have it.`,
      unresponsive: (count: number) => `${formatNodeCount(count)} did not respond.`,
    },
  },
});
