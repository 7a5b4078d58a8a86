/** Text of the Uploads page. */

import { plural, selectTranslation } from "@/format/words";

const formatFileCount = (count: number) => plural(count, "1 file", "# files");

export const words = selectTranslation({
  en: {
    uploadTo: "Upload to",
    vault: "Vault",
    folder: "Folder",
    folderHint: "Folder (optional)",
    contentsOnly: "Omit the uploaded folder's name from file paths",
    contentsExample: (path: string) => `Example: dist/index.html is stored as ${path}`,
    chooseVault: "Choose a vault",
    noVaults: "Files are stored in vaults. Create a vault before you upload.",
    createVault: "Create vault",
    drop: "Drop files or folders anywhere on this page, or",
    dropHere: (vault: string) => `Drop files to upload them to ${vault}`,
    dropNeedsVault: "Choose a vault first",
    chooseFiles: "Choose files",
    chooseFolder: "Choose folder",
    chooseFile: "Choose file",
    fileMismatch: (name: string) =>
      `The selected file does not match ${name}: its size or modification time differs`,
    readFailed: "Could not read the dropped files",
    encrypted: (vault: string) =>
      `Vault ${vault} is end-to-end encrypted, and the dashboard cannot encrypt files. Upload with the CLI:`,
    retention: "Retention:",
    renewed: "Files are renewed automatically.",
    notRenewed: "Auto-renew is off, so files expire at the end of the retention period.",
    isPublic: "Walrus is public: anyone who knows a file's blob ID can download it.",
    serverSideEncrypted: "Files are encrypted before they are stored on Walrus.",
    estimate: {
      loading: "Estimating the cost…",
      cost: (cost: string) => `Estimated cost: ${cost}`,
      detail: (files: number, size: string, blobs: number) =>
        `Stores ${formatFileCount(files)} (${size}) in ${plural(blobs, "1 Walrus blob", "# Walrus blobs")} for one retention period. Gas is not included.`,
      nothingNew: "There is no new content to store.",
      oversized: (files: number, limit: string) =>
        `${formatFileCount(files)} will be rejected, because the maximum file size is ${limit}.`,
      tusky: "No cost estimate: Tusky bills this vault's storage",
      failed: "Could not estimate the cost. You can continue without an estimate.",
      timeout: "The estimate timed out.",
    },
    sensitive: {
      encrypted: (vault: string) =>
        `Some files may contain secrets. They are encrypted on Walrus, but anyone who can download from vault ${vault} can read them.`,
      unencrypted: (vault: string) =>
        `Some files may contain secrets, and vault ${vault} is not encrypted. Anyone can read unencrypted files on Walrus, even after you delete them from the vault.`,
      skipped:
        "The files and folders below are skipped unless you select them. The check for sensitive files looks only at names, not contents.",
      reasons: {
        environment: "environment variables",
        versionControl: "version control data",
        key: "private key",
        credentials: "credentials",
        history: "local history",
        serverCode: "server code",
      },
    },
    confirm: {
      publicVault: (vault: string) =>
        `Vault ${vault} is public, so anyone can download these files.`,
      title: (vault: string) => `Upload to ${vault}`,
      existing: "The estimate counts every file as new. Unchanged files can cost less.",
      cancel: "Cancel",
      upload: (count: number, skipped: number) =>
        `Upload ${formatFileCount(count)}${skipped > 0 ? `, skip ${formatFileCount(skipped)}` : ""}`,
    },
    siteUploaded: (vault: string) => `The upload to website ${vault} has finished.`,
    siteIncomplete: (vault: string, count: number) =>
      `Website ${vault} is incomplete: ${formatFileCount(count)} could not be uploaded.`,
    uploads: "Uploads",
    fileCount: formatFileCount,
    sentOf: (sent: string, all: string) => [sent, ` of ${all} uploaded`] as const,
    progress: "Upload progress",
    filters: {
      all: "All",
      active: "Active",
      blocked: "Errors",
      served: "Done",
    },
    file: "File",
    size: "Size",
    stages: "Upload, store, serve",
    state: "Status",
    empty: "No uploads from this tab yet",
    emptyDetail:
      "Uploads resume after a dropped connection. After a page reload, choose the same files again to resume their uploads.",
    noMatches: "No uploads have this status.",
    pause: "Pause",
    pauseAll: "Pause all",
    resume: "Resume",
    resumeAll: "Resume all",
    tryAgain: "Retry upload",
    remove: "Remove from list",
    removeServed: "Clear completed uploads",
    copyLink: "Copy URL",
    copyLinks: "Copy all URLs",
    signed: "Signed URL, with an expiry",
    byName: "URL with the file name: always serves the current version",
    byNameRestricted: "URL with the file name: the vault's access setting applies",
    byId: "URL with the blob ID: always serves this version",
    byIdRestricted: "URL with the blob ID: public on Walrus until its storage expires",
    copied: (links: number) => plural(links, "URL copied", "# URLs copied"),
    copyFailed: "The browser blocked access to the clipboard",
    stateText: {
      waiting: "Queued",
      sending: (ratio: string) => `Uploading, ${ratio}`,
      speed: (perSecond: string, left: string) => `${perSecond}/s, ${left} left`,
      paused: (ratio: string) => `Paused at ${ratio}`,
      lost: "Choose the file again",
      lostDetail: (ratio: string) =>
        `The page was reloaded when the upload was ${ratio} complete. Choose the same file to resume the upload.`,
      rejected: "Rejected",
      connectionLost: "Connection lost",
      connectionLostDetail: "The control plane is not responding. Retry to resume the upload.",
      received: "Uploaded",
      receivedDetail: "Waiting to be stored on Walrus",
      storing: "Storing on Walrus",
      stalled: "Stalled",
      reason: (problem: string, then: string) => `${problem}. ${then}`,
      nextRetry: (when: string) => `Next retry ${when}.`,
      retryingNow: "Retrying now.",
      retriesExhausted:
        "Automatic retries have stopped. Fix the error shown, then retry the upload.",
      failed: "Failed",
      expired: "Expired",
      expiredDetail: "The file's storage period on Walrus has expired.",
      certified: (servedRegions: number, all: number) =>
        `Served in ${servedRegions} of ${plural(all, "1 region", "# regions")}`,
      served: (all: number) => `Served in ${plural(all, "1 region", "# regions")}`,
      fetching: (regions: string) => `Waiting for ${regions}`,
      noRegions: "File stored, but no region is available to serve it",
    },
    statusText: {
      idle: "No uploads running in this tab",
      idleDetail: "Other uploads may still be waiting for Walrus. See their status under Files.",
      uploading: (count: number) => `${formatFileCount(count)} uploading`,
      timeLeft: (duration: string) => `about ${duration} left`,
      keepOpen: "Keep this tab open until the uploads finish.",
      paused: (count: number) => `${formatFileCount(count)} paused`,
      pausedDetail: "Paused uploads resume where they stopped, even after a page reload.",
      processing: (count: number) => `${formatFileCount(count)} processing`,
      processingDetail:
        "You can close this tab. The server stores the files on Walrus and distributes them to every region.",
      needAttention: (count: number) =>
        plural(count, "1 file needs attention", "# files need attention"),
      served: (count: number) => `${formatFileCount(count)} uploaded and served in every region`,
    },
  },
});
