/** What the page of uploads says. */

import { plural, translated } from "@/format/words";

const files = (count: number) => plural(count, "1 file", "# files");
const are = (count: number) => plural(count, "One file is", "# files are");

export const words = translated({
  en: {
    into: "Into",
    vault: "Vault",
    folder: "Folder",
    folderHint: "folder, if any",
    chooseVault: "Choose a vault",
    noVaults: "There is no vault yet, and files need one.",
    makeVault: "Make a vault",
    drop: "Drop files or folders anywhere on this page, or",
    dropHere: (vault: string) => `Drop them to upload them to ${vault}`,
    dropNowhere: "Choose a vault first",
    chooseFiles: "Choose files",
    chooseFolder: "Choose folder",
    chooseFile: "Choose file",
    another: (name: string) => `That is not ${name} as it was: size or time differ`,
    unread: "Not all of it could be read",
    encrypted: (vault: string) =>
      `${vault} is encrypted, and this page cannot encrypt yet. A terminal can:`,
    lasts: (epochs: number) => `Kept for ${plural(epochs, "1 epoch", "# epochs")}`,
    lastsDefault: "Kept for as long as the control plane is configured to",
    renewed: "and stored again before they end.",
    notRenewed: "and gone from Walrus then.",
    isPublic: "Everybody who has an id can read the file: Walrus is public.",
    uploads: "Uploads",
    fileCount: files,
    sentOf: (sent: string, all: string) => [sent, ` of ${all} sent`] as const,
    progress: "Sent",
    filters: { all: "All", "under way": "Under way", "needs you": "Need you", served: "Served" },
    file: "File",
    size: "Size",
    way: "Sent, stored, served",
    state: "State",
    actions: "Actions",
    empty: "Nothing was uploaded from this tab",
    emptyDetail:
      "Files go on where they were when a line breaks or the page is loaded anew, and are served by every region a moment later.",
    noneSo: "No file is in this state.",
    pause: "Pause",
    pauseAll: "Pause all",
    resume: "Resume",
    resumeAll: "Resume all",
    tryAgain: "Try again",
    remove: "Remove",
    removeServed: "Clear served",
    copyLink: "Copy link",
    copyLinks: "Copy all links",
    signed: "Signed URL, with an expiry…",
    byName: "By name: always the latest version",
    byNameClosed: "By name: not public, follows the vault's access setting",
    byId: "By blob ID: always this version",
    byIdClosed: "By blob ID: public and permanent",
    copied: (links: number) => plural(links, "Link copied", "# links copied"),
    notCopied: "The browser does not let this page copy",
    told: {
      waiting: "Waits for its turn",
      sending: (share: string) => `Sending, ${share}`,
      pace: (perSecond: string, left: string) => `${perSecond}/s, ${left} left`,
      paused: (share: string) => `Paused at ${share}`,
      lost: "Choose the file again",
      lostDetail: (share: string) =>
        `the page was loaded anew at ${share}, and may no longer read it; it goes on from there`,
      refused: "Refused",
      broken: "Broken off",
      brokenDetail: "the control plane does not answer; it goes on from there",
      received: "Sent",
      receivedDetail: "it is on the control plane's disk, and goes to Walrus",
      storing: "Being stored on Walrus",
      heldUp: "Not stored yet",
      reason: (problem: string, then: string) => `${problem}. ${then}`,
      again: (when: string) => `It is tried again ${when}.`,
      againNow: "It is being tried again.",
      givenUp: "Automatic retries have stopped. Fix the cause, then retry the file.",
      failed: "Not stored",
      expired: "No longer stored",
      expiredDetail: "its time on Walrus is over",
      certified: (there: number, all: number) =>
        `Served in ${there} of ${plural(all, "1 region", "# regions")}`,
      served: (all: number) => `Served in ${plural(all, "1 region", "# regions")}`,
      fetching: (regions: string) => `not yet in ${regions}`,
      nowhere: "Stored, and no region is there to serve it",
    },
    say: {
      nothing: "Nothing is being uploaded.",
      nothingDetail: "Drop files or folders anywhere on this page.",
      keepOpen: (left: string, count: number) =>
        `Keep this tab open for ${left} more: ${are(count)} still being sent.`.replace(
          "One",
          "one",
        ),
      keepOpenFor: (count: number) =>
        `Keep this tab open: ${are(count)} still being sent.`.replace("One", "one"),
      paused: (count: number) => `${are(count)} paused.`,
      goesOn: (count: number) =>
        `You can close this tab: ${are(count)} on the way to every region.`.replace("One", "one"),
      restGoesOn: "What was sent goes on without it.",
      need: (count: number) => plural(count, "One file needs you.", "# files need you."),
      served: (count: number) =>
        plural(
          count,
          "The file is served in every region.",
          "All # files are served in every region.",
        ),
      pausedDetail: "They go on where they are, also after the page is loaded anew.",
    },
  },
});
