// Written by generate.js from docs/openapi.json: change that, and run `npm run client`.

import type * as Api from "./schemas.js";

/** What a call takes that takes nothing. */
export type Nothing = Record<never, never>;

/** What each call takes and gives. */
export interface Operations {
  /**
   * Where alerts go
   *
   * Needs the scope `analytics:read`.
   */
  listChannels: { takes: Nothing; gives: Api.Page<Api.AlertChannel> };
  /**
   * Have alerts go somewhere
   *
   * It replaces the channel of its name. What is secret of it is never shown again.
   *
   * Needs the scope `nodes:admin`.
   */
  setChannel: { takes: {
    body: Api.AlertChannel;
  }; gives: Api.AlertChannel };
  /**
   * Have alerts no longer go there
   *
   * Needs the scope `nodes:admin`.
   */
  deleteChannel: { takes: {
    /** its name */
    id: string;
  }; gives: undefined };
  /**
   * Try a channel
   *
   * Sends a word by it now, and says what came back.
   *
   * Needs the scope `nodes:admin`.
   */
  testChannel: { takes: {
    /** its name */
    id: string;
  }; gives: Api.TriedChannel };
  /**
   * When something is wrong
   *
   * Every rule, and all figures that rules may be on.
   *
   * Needs the scope `analytics:read`.
   */
  listRules: { takes: Nothing; gives: Api.AlertRules };
  /**
   * Make a rule
   *
   * It replaces the one of its name.
   *
   * Needs the scope `nodes:admin`.
   */
  setRule: { takes: {
    body: Api.AlertRule;
  }; gives: Api.AlertRule };
  /**
   * Forget a rule
   *
   * One that came with the program is then as it came.
   *
   * Needs the scope `nodes:admin`.
   */
  deleteRule: { takes: {
    /** its name */
    id: string;
  }; gives: undefined };
  /**
   * What is wrong, and what was
   *
   * The latest first.
   *
   * Needs the scope `analytics:read`.
   */
  listAlerts: { takes: {
    /** `next` of the page before. */
    cursor?: string;
    /** Items of a page: 100 if it is left out, 1,000 at most. */
    limit?: number;
    /** Also those that have ended. */
    ended?: boolean;
  }; gives: Api.Page<Api.Alert> };
  /**
   * What edges do just now (server-sent events)
   *
   * An event "second" each second. The stream ends as `/live` does.
   *
   * Needs the scope `analytics:read`.
   */
  watchTraffic: { takes: Nothing; gives: undefined };
  /**
   * A day in a few words
   *
   * Needs the scope `analytics:read`.
   */
  getDailyReport: { takes: {
    /** In UTC; yesterday if it is left out. */
    day?: string;
  }; gives: Api.DailyReport };
  /**
   * What was asked for most
   *
   * Needs the scope `analytics:read`.
   */
  listTop: { takes: {
    /**
     * "content"; "name" for files that were asked for by theirs; "vault", "key", "region", "node"; or, from a sample of requests,
     * "referrer", "country", "status".
     */
    kind: "content" | "name" | "vault" | "key" | "region" | "node" | "referrer" | "country" | "status";
    /** From then on; a day before `until` if it is left out. */
    from?: string;
    /** Before then; now if it is left out. */
    until?: string;
    region?: string;
    /** Its id or its name. */
    vault?: string;
    /** "requests" or "bytes". */
    by?: "requests" | "bytes";
    /** 20 if it is left out, 1,000 at most. */
    limit?: number;
    /** "json" or "csv". */
    format?: "json" | "csv";
  }; gives: Api.Page<Api.Top> };
  /**
   * Requests, hits, bytes and times
   *
   * In steps of time, and together. What edges have not told yet is missing: see `completeUntil`.
   *
   * Needs the scope `analytics:read`.
   */
  getTraffic: { takes: {
    /** From then on; a day before `until` if it is left out. */
    from?: string;
    /** Before then; now if it is left out. */
    until?: string;
    /** Between two points: "1m", "1h" or "1d"; as a chart needs it if it is left out. */
    step?: "1m" | "1h" | "1d";
    region?: string;
    node?: string;
    /** Its id or its name. */
    vault?: string;
    /** That of a blob, or of a file of a quilt. */
    content?: string;
    /** The id or the name of an API key. */
    key?: string;
    /** "json", or "csv" for a table of the points. */
    format?: "json" | "csv";
  }; gives: Api.Traffic };
  /**
   * What each vault took in a month
   *
   * Exact, once `completeUntil` is beyond the end of the month: invoices may rest on it.
   *
   * Needs the scope `analytics:read`.
   */
  getUsage: { takes: {
    /** Such as "2026-12"; the present one if it is left out. */
    month?: string;
    /** Of this owner alone. */
    owner?: string;
    /** "json" or "csv". */
    format?: "json" | "csv";
  }; gives: Api.MonthlyUsage };
  /**
   * Who did what, the latest first
   *
   * Needs the scope `audit:read`.
   */
  listAudit: { takes: {
    /** `next` of the page before. */
    cursor?: string;
    /** Items of a page: 100 if it is left out, 1,000 at most. */
    limit?: number;
    /** From then on. */
    from?: string;
    /** Before then. */
    until?: string;
    /** "authentication", "operation" or "system". */
    class?: string;
    /** Such as "purge"; with a dot at the end, all that begin so: "key.". */
    action?: string;
    /** "done", "refused" or "failed". */
    outcome?: string;
    /** The id or the name of a key. */
    key?: string;
    /** Of a change, a key, a node. */
    target?: string;
    requestId?: string;
  }; gives: Api.Page<Api.AuditEntry> };
  /**
   * Who did what, as a file
   *
   * The oldest entry first. As JSON Lines and without a filter it ends with the signed head of the chain, and
   * `wcdn audit verify` checks it.
   *
   * Needs the scope `audit:read`.
   */
  exportAudit: { takes: {
    /** "jsonl" or "csv". */
    format?: "jsonl" | "csv";
    /** From then on. */
    from?: string;
    /** Before then. */
    until?: string;
    /** "authentication", "operation" or "system". */
    class?: string;
    /** Such as "purge"; with a dot at the end, all that begin so: "key.". */
    action?: string;
    /** "done", "refused" or "failed". */
    outcome?: string;
    /** The id or the name of a key. */
    key?: string;
    /** Of a change, a key, a node. */
    target?: string;
    requestId?: string;
  }; gives: undefined };
  /**
   * Prove that every node hears
   *
   * Writes an event that changes nothing; its receipt names every node that has heard.
   *
   * Needs the scope `nodes:admin`.
   */
  barrier: { takes: Nothing; gives: Api.Changed };
  /**
   * What is known of a blob
   *
   * Needs the scope `cache:read`.
   */
  getBlob: { takes: {
    /** a blob ID, a quilt patch ID, an IPFS CID, or a percent-encoded URL, including a named or signed URL */
    id: string;
  }; gives: Api.Blob };
  /**
   * What every live node holds of a blob, and why
   *
   * Needs the scope `cache:read`.
   */
  explain: { takes: {
    /** a blob ID, a quilt patch ID, an IPFS CID, or a percent-encoded URL, including a named or signed URL */
    id: string;
  }; gives: Api.Explanation };
  /**
   * What is withheld
   *
   * Needs the scope `blocks:read`.
   */
  listBlocks: { takes: {
    /** `next` of the page before. */
    cursor?: string;
    /** Items of a page: 100 if it is left out, 1,000 at most. */
    limit?: number;
  }; gives: Api.Page<Api.Block> };
  /**
   * Withhold what a list names
   *
   * A plain list, one id or CID a line, or a compact denylist (IPIP-383). What follows an id on its line is why. Ids
   * that are withheld already stay as they are: the same list once more changes nothing. Answered with 202 if
   * anything was changed, one change for each 10,000 ids; with 200 if there was nothing to.
   *
   * Needs the scope `blocks:write`.
   */
  importBlocks: { takes: {
    /** For ids of which the list says nothing. */
    reason?: string;
    /** Only tell what would be done. */
    dryRun?: boolean;
    /** Leave damaged lines out. Without it one of them refuses the list, and nothing is done. */
    lenient?: boolean;
    body: Api.Denylist;
  }; gives: Api.Imported };
  /**
   * Withhold an id no longer
   *
   * Needs the scope `blocks:write`.
   */
  unblock: { takes: {
    /** a blob ID, a quilt patch ID, an IPFS CID, or a percent-encoded URL, including a named or signed URL */
    id: string;
    /** the same request under the same key is one change */
    idempotencyKey?: string;
  }; gives: Api.Changed };
  /**
   * Withhold an id on every edge
   *
   * It is answered with 451 from then on, and running responses are cut.
   *
   * Needs the scope `blocks:write`.
   */
  block: { takes: {
    /** a blob ID, a quilt patch ID, an IPFS CID, or a percent-encoded URL, including a named or signed URL */
    id: string;
    /** the same request under the same key is one change */
    idempotencyKey?: string;
    body?: Api.NewBlock | null;
  }; gives: Api.Changed };
  /**
   * Remove one blob from every edge
   *
   * Needs the scope `cache:purge`.
   */
  purgeOne: { takes: {
    /** a blob ID, a quilt patch ID, an IPFS CID, or a percent-encoded URL, including a named or signed URL */
    id: string;
    /** Also if it is pinned. */
    force?: boolean;
    /** the same request under the same key is one change */
    idempotencyKey?: string;
  }; gives: Api.Purged };
  /**
   * Which node has applied a change
   *
   * Of any kind: a purge, a block, a pin, other origins, a key.
   *
   * Needs the scope `cache:read` or `cache:purge` or `blocks:write` or `pins:write` or `origins:write` or `files:write` or `keys:admin` or `nodes:admin`.
   */
  getReceipt: { takes: {
    /** of the change */
    id: string;
    /**
     * Until it is settled, at most so long, such as `2s`; 25 s at most, and a second less than
     * `limits.call_timeout`.
     */
    wait?: string;
  }; gives: Api.Receipt };
  /**
   * Tell webhooks of something of your own
   *
   * Needs the scope `hooks:admin`.
   */
  sendEvent: { takes: {
    body: Api.NewEvent;
  }; gives: Api.SentEvent };
  /**
   * Send a message again
   *
   * Under the same id, so that whoever got it knows it again. It is sent in a moment: see what came of it in the list.
   *
   * Needs the scope `hooks:admin`.
   */
  resendDelivery: { takes: {
    /** the id of the delivery */
    id: string;
  }; gives: Api.Delivery };
  /**
   * Check the deployment
   *
   * Tests nodes, aggregators, storage nodes, publishers, public URLs, clocks and certificates, within 25 seconds.
   * It changes nothing and spends no money. The status is 200 even when checks fail.
   *
   * Needs the scope `nodes:admin`.
   */
  diagnose: { takes: {
    body?: Api.DiagnoseRequest | null;
  }; gives: Api.Diagnosis };
  /**
   * Events of the log
   *
   * Needs the scope `events:read`.
   */
  listEvents: { takes: {
    /** Those after this position, `epoch:seq`; the oldest that there are if it is left out. */
    after?: string;
    /** `next` of the page before. */
    cursor?: string;
    /** Items of a page: 100 if it is left out, 1,000 at most. */
    limit?: number;
  }; gives: Api.Page<Api.LogEvent> };
  /**
   * Files
   *
   * In the order of vaults and names.
   *
   * Needs the scope `files:read`.
   */
  listFiles: { takes: {
    /** `next` of the page before. */
    cursor?: string;
    /** Items of a page: 100 if it is left out, 1,000 at most. */
    limit?: number;
    /** The id or the name of a vault; all that the key may touch if it is left out. */
    vault?: string;
    /** What names begin with. */
    prefix?: string;
    /** What names have in them, in upper or lower case. */
    q?: string;
    tag?: string;
    /** What one of their versions is: the id of a blob or of a quilt's file. That of a quilt finds all that are in it. */
    blobId?: string;
    /** Those in the trash instead. */
    trashed?: boolean;
  }; gives: Api.Page<Api.File> };
  /**
   * Store files
   *
   * A name that is there already gets a new version. Each file is on the disk of the control plane when this is
   * answered, and has the id that it will have on Walrus for ever. If one of several is refused, those before it are
   * stored all the same.
   *
   * Needs the scope `files:upload`.
   */
  uploadFiles: { takes: {
    /**
     * Wait up to this long after the last byte, until the URLs of all files work on every edge or a file fails. Longer durations
     * are reduced to 25 s, and to one second less than `limits.call_timeout`. The response is 201 in every case.
     */
    wait?: string;
    body: FormData;
  }; gives: Api.UploadedFiles };
  /**
   * Delete files with all their versions, for good
   *
   * Answered with 202 if any was deleted, and with 200 if there was none of them.
   *
   * Needs the scope `files:write`.
   */
  deleteFiles: { takes: {
    body: Api.FileList;
  }; gives: Api.DeletedFiles };
  /**
   * Take files out of the trash, each if it can be
   *
   * Needs the scope `files:write`.
   */
  restoreFiles: { takes: {
    body: Api.FileList;
  }; gives: Api.FileResults };
  /**
   * Put files into the trash, each if it can be
   *
   * Needs the scope `files:write`.
   */
  trashFiles: { takes: {
    body: Api.FileList;
  }; gives: Api.FileResults };
  /**
   * Delete a file with all its versions, for good
   *
   * What nothing else refers to is removed from every edge; the receipt tells which node has done so.
   *
   * Needs the scope `files:write`.
   */
  deleteFile: { takes: {
    /** its id, or vault/name with %2F for each slash */
    id: string;
    /** the ETag of what is deleted, several, or * */
    ifMatch?: string;
  }; gives: Api.Purged };
  /**
   * One file, with where it is served from
   *
   * Needs the scope `files:read`.
   */
  getFile: { takes: {
    /** its id, or vault/name with %2F for each slash */
    id: string;
    /**
     * Until it is settled, at most so long, such as `2s`; 25 s at most, and a second less than
     * `limits.call_timeout`.
     */
    wait?: string;
  }; gives: Api.File };
  /**
   * Change a file's name, vault, tags or metadata
   *
   * Fields that are left out stay as they are (RFC 7396). The receipt of `change` tells which edge knows the new name.
   *
   * Needs the scope `files:write`.
   */
  updateFile: { takes: {
    /** its id, or vault/name with %2F for each slash */
    id: string;
    /** the ETag of what is changed, several, or * */
    ifMatch: string;
    body: Api.FilePatch;
  }; gives: Api.ChangedFile };
  /**
   * Make a version the one that the file is
   *
   * Needs the scope `files:write`.
   */
  useVersion: { takes: {
    /** its id, or vault/name with %2F for each slash */
    id: string;
    body: Api.VersionChoice;
  }; gives: Api.ChangedFile };
  /**
   * Take a file out of the trash
   *
   * Needs the scope `files:write`.
   */
  restoreFile: { takes: {
    /** its id */
    id: string;
  }; gives: Api.ChangedFile };
  /**
   * Retry a failed upload
   *
   * Queues every failed version of the file again, from the bytes that the control plane has retained. Storing them costs as usual.
   *
   * Needs the scope `files:write`.
   */
  retryFile: { takes: {
    /** the file's ID, or vault/name with %2F for each slash */
    id: string;
  }; gives: Api.File };
  /**
   * Put a file into the trash
   *
   * It can be restored until it is deleted: after 30 days it is.
   *
   * Needs the scope `files:write`.
   */
  trashFile: { takes: {
    /** its id, or vault/name with %2F for each slash */
    id: string;
  }; gives: Api.ChangedFile };
  /**
   * What a file was, the latest first
   *
   * Needs the scope `files:read`.
   */
  listVersions: { takes: {
    /** its id, or vault/name with %2F for each slash */
    id: string;
    /** `next` of the page before. */
    cursor?: string;
    /** Items of a page: 100 if it is left out, 1,000 at most. */
    limit?: number;
  }; gives: Api.Page<Api.Version> };
  /**
   * Whether the control plane serves
   *
   * For everybody, without a key, as often as they like.
   */
  health: { takes: Nothing; gives: Api.Health };
  /**
   * Every hook
   *
   * Needs the scope `hooks:admin`.
   */
  listHooks: { takes: Nothing; gives: Api.Page<Api.Hook> };
  /**
   * Make a hook
   *
   * Whoever knows its path and its secret may purge, and nothing else: `POST` there what `/invalidate` takes,
   * signed as Standard Webhooks have it. Both are in the answer, and nowhere else.
   *
   * Needs the scope `hooks:admin`.
   */
  createHook: { takes: {
    body: Api.NewHook;
  }; gives: Api.MadeHook };
  /**
   * End a hook
   *
   * Needs the scope `hooks:admin`.
   */
  deleteHook: { takes: {
    /** its id or its name */
    id: string;
  }; gives: undefined };
  /**
   * Imports of accounts
   *
   * The latest of each account, the one first that began last.
   *
   * Needs the scope `files:read`.
   */
  listImports: { takes: Nothing; gives: Api.Page<Api.Import> };
  /**
   * Import an account
   *
   * Its vaults, folders and files come over in the background. If an import of the account is under way, it is that one. What came
   * before comes no second time.
   *
   * Needs the scope `files:write`.
   */
  beginImport: { takes: {
    body: Api.NewImport;
  }; gives: Api.Import };
  /**
   * Add files that Walrus has
   *
   * None of their bytes is moved. A name that is there gets another version.
   *
   * Needs the scope `files:write`.
   */
  importFiles: { takes: {
    body: Api.LinkList;
  }; gives: Api.ListedResults };
  /**
   * Stop an import
   *
   * What came stays. Another import goes on where this one was.
   *
   * Needs the scope `files:write`.
   */
  stopImport: { takes: {
    /** the id of the import */
    id: string;
  }; gives: Api.Import };
  /**
   * How far an import is
   *
   * Needs the scope `files:read`.
   */
  getImport: { takes: {
    /** the id of the import */
    id: string;
  }; gives: Api.Import };
  /**
   * What becomes of each file of an account
   *
   * Needs the scope `files:read`.
   */
  listImportFiles: { takes: {
    /** the id of the import */
    id: string;
    /** `next` of the page before. */
    cursor?: string;
    /** Items of a page: 100 if it is left out, 1,000 at most. */
    limit?: number;
    /** Only those that are "left", "linked", "copied", "known" or "failed". */
    result?: string;
  }; gives: Api.Page<Api.ImportFile> };
  /**
   * Remove bytes from every edge
   *
   * Answered once it is in the log; the purge's receipt tells which node has applied it. A purge of many files that takes
   * longer than 20 seconds returns `running: true` and continues in the background.
   *
   * Needs the scope `cache:purge`.
   */
  purge: { takes: {
    /** the same request under the same key is one change */
    idempotencyKey?: string;
    body: Api.Invalidation;
  }; gives: Api.Matched | Api.Purged };
  /**
   * Accept an invitation
   *
   * To accept the same again changes nothing.
   *
   * Needs the scope `files:read`.
   */
  acceptInvitation: { takes: {
    /** its code */
    id: string;
    body?: Api.Acceptance | null;
  }; gives: Api.Joined };
  /**
   * Every key
   *
   * Needs the scope `keys:admin`.
   */
  listKeys: { takes: {
    /** `next` of the page before. */
    cursor?: string;
    /** Items of a page: 100 if it is left out, 1,000 at most. */
    limit?: number;
    /** Also those that are revoked or have expired. */
    ended?: boolean;
  }; gives: Api.Page<Api.Key> };
  /**
   * Make a key
   *
   * Its text is in the answer, and nowhere else.
   *
   * Needs the scope `keys:admin`.
   */
  createKey: { takes: {
    body: Api.NewKey;
  }; gives: Api.MadeKey };
  /**
   * End a key, everywhere and for good
   *
   * Its hooks end with it. Keys that it made go on, and so do alert channels that lead where it said; both are named.
   *
   * Needs the scope `keys:admin`.
   */
  revokeKey: { takes: {
    /** its id or its name */
    id: string;
    /** For people who read the audit log. */
    reason?: string;
    /** the ETag of what is changed, several, or * */
    ifMatch?: string;
  }; gives: Api.Revoked };
  /**
   * One key
   *
   * Needs the scope `keys:admin`.
   */
  getKey: { takes: {
    /** its id or its name */
    id: string;
    /** the ETag of what is known already */
    ifNoneMatch?: string;
  }; gives: Api.Key };
  /**
   * Change what a key may do
   *
   * Fields that are left out stay as they are (RFC 7396).
   *
   * Needs the scope `keys:admin`.
   */
  updateKey: { takes: {
    /** its id or its name */
    id: string;
    /** the ETag of what is changed, several, or * */
    ifMatch: string;
    body: Api.KeyPatch;
  }; gives: Api.Key };
  /**
   * Give a key another text
   *
   * The one before is good for some time more. The new one is in the answer, and nowhere else.
   *
   * Needs the scope `keys:admin`.
   */
  rotateKey: { takes: {
    /** its id or its name */
    id: string;
    /** the ETag of what is changed, several, or * */
    ifMatch?: string;
    body?: Api.Rotation | null;
  }; gives: Api.MadeKey };
  /**
   * Make a link to a file or a folder
   *
   * Whoever has it gets what it names from any edge, without a key, until it ends. It is kept nowhere: it ends at its time, or when the
   * vault's links are withdrawn. Who may not withdraw them makes links for a day at most, and for no longer than they may read the vault.
   *
   * Needs the scope `files:read`.
   */
  createLink: { takes: {
    body: Api.NewLink;
  }; gives: Api.Link };
  /**
   * Events as they come (server-sent events)
   *
   * Each has its position as `id`: whoever connects again with `Last-Event-ID` misses none. The first, "begin",
   * has the position that the others follow. The stream ends, with an event "end" that says why, when the control
   * plane stops, the key ends, nothing is read, or a new log begins.
   *
   * Needs the scope `events:read`.
   */
  liveEvents: { takes: {
    /**
     * Events after this position, `epoch:seq`; only those that come if it is left out. `Last-Event-ID` has
     * the same meaning, and comes before it.
     */
    after?: string;
    /** the last position that is known */
    lastEventId?: string;
  }; gives: undefined };
  /** The key that this request carries */
  getCaller: { takes: Nothing; gives: Api.Me };
  /**
   * List nodes
   *
   * Includes lost nodes. Omits nodes that stopped cleanly or were forgotten.
   *
   * Needs the scope `nodes:read`.
   */
  listNodes: { takes: Nothing; gives: Api.Nodes };
  /**
   * Forget a node
   *
   * Removes a lost or stopped node from the node list, receipts and alerts, until it connects again.
   *
   * Needs the scope `nodes:admin`.
   */
  forgetNode: { takes: {
    /** The node's name */
    id: string;
  }; gives: undefined };
  /**
   * Have a node take no more viewers
   *
   * It is not ready for balancers, and answers those it has.
   *
   * Needs the scope `nodes:admin`.
   */
  cordonNode: { takes: {
    /** its name */
    id: string;
    body?: Api.CordonReason | null;
  }; gives: Api.Node };
  /**
   * Have a node take viewers again
   *
   * Needs the scope `nodes:admin`.
   */
  uncordonNode: { takes: {
    /** its name */
    id: string;
    body?: Api.CordonReason | null;
  }; gives: Api.Node };
  /**
   * The origins of every edge
   *
   * Needs the scope `origins:read`.
   */
  getOrigins: { takes: {
    /** the ETag of what is known already */
    ifNoneMatch?: string;
  }; gives: Api.Pool };
  /**
   * Replace the origins of every edge
   *
   * Needs the scope `origins:write`.
   */
  setOrigins: { takes: {
    /** the ETag of what is replaced, several, or * */
    ifMatch: string;
    body: Api.NewPool;
  }; gives: Api.SetPool };
  /**
   * How origins and publishers are doing, and why
   *
   * Needs the scope `origins:read`.
   */
  getOriginHealth: { takes: {
    /** Of this name; of all if it is left out. */
    name?: string;
    /** "aggregator" or "publisher"; both if it is left out. */
    kind?: "aggregator" | "publisher";
    /** Only the healthy. */
    healthy?: boolean;
    /** So many, those with the highest score first; 0 for all. */
    best?: number;
    /** Without probes, strip, regions and changes. */
    brief?: boolean;
  }; gives: Api.OriginsHealth };
  /**
   * Ask origins now
   *
   * Needs the scope `origins:write`.
   */
  probeOrigins: { takes: {
    body?: Api.ProbeRequest | null;
  }; gives: Api.Probed };
  /**
   * Bring the origins up to date with the list of public operators
   *
   * Needs the scope `origins:write`.
   */
  refreshOrigins: { takes: {
    body: Api.RefreshRequest;
  }; gives: Api.Refreshed };
  /**
   * What is pinned, and how far it is
   *
   * Needs the scope `pins:read`.
   */
  listPins: { takes: {
    /** `next` of the page before. */
    cursor?: string;
    /** Items of a page: 100 if it is left out, 1,000 at most. */
    limit?: number;
    /** Only those that are "requested", "filling", "held", "degraded" or "over_budget". */
    state?: "" | "requested" | "filling" | "held" | "degraded" | "over_budget";
  }; gives: Api.Page<Api.Pin> };
  /**
   * Keep a blob no longer than others
   *
   * Needs the scope `pins:write`.
   */
  unpin: { takes: {
    /** a blob ID, a quilt patch ID, or a percent-encoded URL, including a named or signed URL */
    id: string;
    /** the same request under the same key is one change */
    idempotencyKey?: string;
  }; gives: Api.Changed };
  /**
   * How far a pin is
   *
   * Needs the scope `pins:read`.
   */
  getPin: { takes: {
    /** a blob ID, a quilt patch ID, or a percent-encoded URL, including a named or signed URL */
    id: string;
  }; gives: Api.Pin };
  /**
   * Keep a blob ready in every region
   *
   * Needs the scope `pins:write`.
   */
  pin: { takes: {
    /** a blob ID, a quilt patch ID, or a percent-encoded URL, including a named or signed URL */
    id: string;
    /** the same request under the same key is one change */
    idempotencyKey?: string;
    body?: Api.NewPin | null;
  }; gives: Api.Changed };
  /**
   * Have blobs fetched before anybody asks
   *
   * By one node of each region, from which the others get them. Kept by this control plane alone, for an
   * hour.
   *
   * Needs the scope `cache:preload`.
   */
  preload: { takes: {
    body: Api.NewPreload;
  }; gives: Api.Preload };
  /**
   * How far a preload is
   *
   * Needs the scope `cache:preload` or `cache:read`.
   */
  getPreload: { takes: {
    /** of the preload */
    id: string;
  }; gives: Api.Preload };
  /**
   * Which node has applied a purge
   *
   * Needs the scope `cache:read` or `cache:purge` or `blocks:write` or `pins:write` or `origins:write` or `files:write` or `keys:admin` or `nodes:admin`.
   */
  getPurge: { takes: {
    /** of the purge */
    id: string;
    /**
     * Until it is settled, at most so long, such as `2s`; 25 s at most, and a second less than
     * `limits.call_timeout`.
     */
    wait?: string;
  }; gives: Api.Receipt };
  /**
   * List reserved vault names
   *
   * Returns the former names of renamed and deleted vaults, in name order. Requires a key that is not bound to vaults or owners.
   *
   * Needs the scope `files:read`.
   */
  listReservedNames: { takes: {
    /** `next` of the previous page. */
    cursor?: string;
    /** Page size: 100 by default, 1,000 at most. */
    limit?: number;
    /** Only names that are reserved for this owner. */
    owner?: string;
  }; gives: Api.Page<Api.ReservedName> };
  /**
   * Release a reserved vault name
   *
   * Any owner can then take the name and serve files at its URLs. Requires a key that is not bound to vaults or owners.
   *
   * Needs the scope `files:write`.
   */
  releaseReservedName: { takes: {
    /** the reserved name */
    id: string;
  }; gives: undefined };
  /**
   * Sign in
   *
   * The dashboard asks so when somebody gives it a key, and the audit log has it as `key.sign_in`. Other calls need the key as ever.
   */
  signIn: { takes: Nothing; gives: Api.Me };
  /**
   * Of what nobody is told
   *
   * Needs the scope `analytics:read`.
   */
  listSilences: { takes: Nothing; gives: Api.Page<Api.Silence> };
  /**
   * Tell nobody for a while
   *
   * Needs the scope `nodes:admin`.
   */
  createSilence: { takes: {
    body: Api.NewSilence;
  }; gives: Api.Silence };
  /**
   * End a silence
   *
   * Needs the scope `nodes:admin`.
   */
  deleteSilence: { takes: {
    /** its id */
    id: string;
  }; gives: undefined };
  /**
   * The control plane itself
   *
   * Needs the scope `nodes:read`.
   */
  getStatus: { takes: Nothing; gives: Api.Status };
  /**
   * How far an upload is that comes in parts
   *
   * Needs the scope `files:upload`.
   */
  getUpload: { takes: {
    /** the last part of its URL */
    id: string;
  }; gives: Api.Upload };
  /**
   * Every vault that the key may touch
   *
   * In the order of their names.
   *
   * Needs the scope `files:read`.
   */
  listVaults: { takes: {
    /** `next` of the page before. */
    cursor?: string;
    /** Items of a page: 100 if it is left out, 1,000 at most. */
    limit?: number;
    /** What names have in them, in upper or lower case. */
    q?: string;
    owner?: string;
    tag?: string;
  }; gives: Api.Page<Api.Vault> };
  /**
   * Make a vault
   *
   * Needs the scope `files:write`.
   */
  createVault: { takes: {
    body: Api.NewVault;
  }; gives: Api.Vault };
  /**
   * Delete a vault
   *
   * Answered with 202 if there were files in it, and with 200 if it was empty.
   *
   * Needs the scope `files:write`.
   */
  deleteVault: { takes: {
    /** its id or its name */
    id: string;
    /** Delete them with it, for good. Without it a vault with files stays. */
    files?: boolean;
    /** the ETag of what is deleted, several, or * */
    ifMatch?: string;
  }; gives: Api.Emptied };
  /**
   * One vault
   *
   * Needs the scope `files:read`.
   */
  getVault: { takes: {
    /** its id or its name */
    id: string;
  }; gives: Api.Vault };
  /**
   * Change a vault
   *
   * Fields that are left out stay as they are (RFC 7396). The receipt of `change` tells which edge knows.
   *
   * Needs the scope `files:write`.
   */
  updateVault: { takes: {
    /** its id or its name */
    id: string;
    /** the ETag of what is changed, several, or * */
    ifMatch: string;
    body: Api.VaultPatch;
  }; gives: Api.ChangedVault };
  /**
   * Delete every file of a vault
   *
   * For good. Answered with 202 if there were any, and with 200 if there was none.
   *
   * Needs the scope `files:write`.
   */
  emptyVault: { takes: {
    /** its id or its name */
    id: string;
  }; gives: Api.Emptied };
  /**
   * Take an invitation back
   *
   * Needs the scope `files:write`.
   */
  deleteInvitation: { takes: {
    /** the id or the name of the vault */
    id: string;
    /** Its id. */
    invitation?: string;
  }; gives: undefined };
  /**
   * Invitations to a vault that can be accepted
   *
   * Needs the scope `files:write`.
   */
  listInvitations: { takes: {
    /** the id or the name of the vault */
    id: string;
  }; gives: Api.Page<Api.Invitation> };
  /**
   * Invite others to a vault
   *
   * A key that accepts the code becomes a member. The code is in the answer, and nowhere else.
   *
   * Needs the scope `files:write`.
   */
  createInvitation: { takes: {
    /** the id or the name of the vault */
    id: string;
    body: Api.NewInvitation;
  }; gives: Api.MadeInvitation };
  /**
   * Withdraw the links of a vault
   *
   * Those to come are signed under another key, by another secret. Those that there are end at once, or after a while.
   *
   * Needs the scope `files:write`.
   */
  rotateLinkKey: { takes: {
    /** the id or the name of the vault */
    id: string;
    body?: Api.LinkRotation | null;
  }; gives: Api.RotatedLinks };
  /**
   * The secret by which programs sign links of a vault
   *
   * Whoever has it makes links to everything in the vault, until these are withdrawn.
   *
   * Needs the scope `files:write`.
   */
  getLinkSecret: { takes: {
    /** the id or the name of the vault */
    id: string;
  }; gives: Api.LinkSecret };
  /**
   * Share a vault no longer with a key
   *
   * It counts at once, and ends invitations that the key made or accepted. What the member has got until then it has; of an encrypted
   * vault the keys, too: give that new ones.
   *
   * A member of any role can leave by naming its own key, which only requires `files:read`. Removing another key requires `files:write`.
   *
   * Needs the scope `files:write` or `files:read`.
   */
  removeMember: { takes: {
    /** the id or the name of the vault */
    id: string;
    /** The id or the name of the key. */
    key?: string;
  }; gives: undefined };
  /**
   * Whom a vault is shared with
   *
   * Needs the scope `files:write`.
   */
  listMembers: { takes: {
    /** the id or the name of the vault */
    id: string;
  }; gives: Api.Page<Api.Member> };
  /**
   * Share a vault with a key
   *
   * Or change as what, if it is a member already.
   *
   * Needs the scope `files:write`.
   */
  setMember: { takes: {
    /** the id or the name of the vault */
    id: string;
    body: Api.NewMember;
  }; gives: Api.Member };
  /**
   * Retry all failed uploads in a vault
   *
   * Files in the trash are skipped. Storing the others costs as usual.
   *
   * Needs the scope `files:write`.
   */
  retryUploads: { takes: {
    /** the vault's ID or name */
    id: string;
  }; gives: Api.RetriedUploads };
  /**
   * Keys of an encrypted vault
   *
   * The latest first: files are encrypted to that one. None, if the vault is not encrypted. A key without `files:read` is told the
   * public halves of the latest, and nothing else.
   *
   * Needs the scope `files:read` or `files:upload`.
   */
  listVaultSecrets: { takes: {
    /** the id or the name of the vault */
    id: string;
    /** The public key that they are sealed to. */
    recipient?: string;
  }; gives: Api.Page<Api.Secret> };
  /**
   * Give an encrypted vault new keys
   *
   * Files that are there stay as they are, with the keys that they were encrypted to.
   *
   * Needs the scope `files:write`.
   */
  addVaultSecret: { takes: {
    /** the id or the name of the vault */
    id: string;
    body: Api.NewSecret;
  }; gives: Api.Secret };
  /**
   * Seal keys of a vault to others
   *
   * An owner with `files:write` may replace copies that there are. Any other member adds those for its own public key.
   *
   * Needs the scope `files:read`.
   */
  sealVaultSecrets: { takes: {
    /** the id or the name of the vault */
    id: string;
    body: Api.Copies;
  }; gives: undefined };
  /**
   * Every webhook
   *
   * Needs the scope `hooks:admin`.
   */
  listWebhooks: { takes: Nothing; gives: Api.Page<Api.Webhook> };
  /**
   * Make a webhook
   *
   * Events are posted to it, signed as Standard Webhooks have it. Its secret is in the answer, and nowhere else.
   *
   * Needs the scope `hooks:admin`.
   */
  createWebhook: { takes: {
    body: Api.NewWebhook;
  }; gives: Api.MadeWebhook };
  /**
   * End a webhook
   *
   * Needs the scope `hooks:admin`.
   */
  deleteWebhook: { takes: {
    /** its id or its name */
    id: string;
  }; gives: undefined };
  /**
   * One webhook
   *
   * Needs the scope `hooks:admin`.
   */
  getWebhook: { takes: {
    /** its id or its name */
    id: string;
  }; gives: Api.Webhook };
  /**
   * Change a webhook
   *
   * Fields that are left out stay as they are (RFC 7396). One that was disabled goes on with what waited for it.
   *
   * Needs the scope `hooks:admin`.
   */
  updateWebhook: { takes: {
    /** its id or its name */
    id: string;
    body: Api.WebhookPatch;
  }; gives: Api.Webhook };
  /**
   * What a webhook was sent
   *
   * The latest first. It is kept for 30 days.
   *
   * Needs the scope `hooks:admin`.
   */
  listDeliveries: { takes: {
    /** its id or its name */
    id: string;
    /** `next` of the page before. */
    cursor?: string;
    /** Items of a page: 100 if it is left out, 1,000 at most. */
    limit?: number;
    /** "waiting", "delivered" or "failed"; all if it is left out. */
    progress?: "waiting" | "delivered" | "failed";
  }; gives: Api.Page<Api.Delivery> };
  /**
   * Give a webhook another secret
   *
   * The one before signs, too, for some time more. The new one is in the answer, and nowhere else.
   *
   * Needs the scope `hooks:admin`.
   */
  rotateWebhookSecret: { takes: {
    /** its id or its name */
    id: string;
    body?: Api.SecretRotation | null;
  }; gives: Api.WebhookSecret };
  /**
   * Try a webhook
   *
   * Sends it an event of the type "test" now, and answers with what came back.
   *
   * Needs the scope `hooks:admin`.
   */
  testWebhook: { takes: {
    /** its id or its name */
    id: string;
  }; gives: Api.Delivery };
  /**
   * Events as they come (WebSocket)
   *
   * Each is a text message of the same JSON that `/live` has, "begin" first. The key is sent as a header;
   * browsers, which cannot, use `/live` with `fetch`. It is closed with a code of an error as the reason: 1001
   * if the control plane stops, 1008 if the key has ended, 1013 if nothing is read, or else 4000 and the status
   * of the error.
   *
   * Needs the scope `events:read`.
   */
  socketEvents: { takes: {
    /**
     * Events after this position, `epoch:seq`; only those that come if it is left out. `Last-Event-ID` has
     * the same meaning, and comes before it.
     */
    after?: string;
  }; gives: undefined };
}

/** The method of each call, its path, and the scopes of which a key needs one. */
export const OPERATIONS: Record<keyof Operations, readonly [string, string, readonly string[]]> = {
  listChannels: ["GET", "/alert-channels", ["analytics:read"]],
  setChannel: ["POST", "/alert-channels", ["nodes:admin"]],
  deleteChannel: ["DELETE", "/alert-channels/{id}", ["nodes:admin"]],
  testChannel: ["POST", "/alert-channels/{id}/test", ["nodes:admin"]],
  listRules: ["GET", "/alert-rules", ["analytics:read"]],
  setRule: ["POST", "/alert-rules", ["nodes:admin"]],
  deleteRule: ["DELETE", "/alert-rules/{id}", ["nodes:admin"]],
  listAlerts: ["GET", "/alerts", ["analytics:read"]],
  watchTraffic: ["GET", "/analytics/live", ["analytics:read"]],
  getDailyReport: ["GET", "/analytics/report", ["analytics:read"]],
  listTop: ["GET", "/analytics/top", ["analytics:read"]],
  getTraffic: ["GET", "/analytics/traffic", ["analytics:read"]],
  getUsage: ["GET", "/analytics/usage", ["analytics:read"]],
  listAudit: ["GET", "/audit", ["audit:read"]],
  exportAudit: ["GET", "/audit/export", ["audit:read"]],
  barrier: ["POST", "/barrier", ["nodes:admin"]],
  getBlob: ["GET", "/blobs/{id}", ["cache:read"]],
  explain: ["GET", "/blobs/{id}/explain", ["cache:read"]],
  listBlocks: ["GET", "/blocks", ["blocks:read"]],
  importBlocks: ["POST", "/blocks/import", ["blocks:write"]],
  unblock: ["DELETE", "/blocks/{id}", ["blocks:write"]],
  block: ["PUT", "/blocks/{id}", ["blocks:write"]],
  purgeOne: ["DELETE", "/cache/{id}", ["cache:purge"]],
  getReceipt: ["GET", "/changes/{id}", ["cache:read","cache:purge","blocks:write","pins:write","origins:write","files:write","keys:admin","nodes:admin"]],
  sendEvent: ["POST", "/custom-events", ["hooks:admin"]],
  resendDelivery: ["POST", "/deliveries/{id}/resend", ["hooks:admin"]],
  diagnose: ["POST", "/doctor", ["nodes:admin"]],
  listEvents: ["GET", "/events", ["events:read"]],
  listFiles: ["GET", "/files", ["files:read"]],
  uploadFiles: ["POST", "/files", ["files:upload"]],
  deleteFiles: ["POST", "/files/delete", ["files:write"]],
  restoreFiles: ["POST", "/files/restore", ["files:write"]],
  trashFiles: ["POST", "/files/trash", ["files:write"]],
  deleteFile: ["DELETE", "/files/{id}", ["files:write"]],
  getFile: ["GET", "/files/{id}", ["files:read"]],
  updateFile: ["PATCH", "/files/{id}", ["files:write"]],
  useVersion: ["PUT", "/files/{id}/current", ["files:write"]],
  restoreFile: ["POST", "/files/{id}/restore", ["files:write"]],
  retryFile: ["POST", "/files/{id}/retry", ["files:write"]],
  trashFile: ["POST", "/files/{id}/trash", ["files:write"]],
  listVersions: ["GET", "/files/{id}/versions", ["files:read"]],
  health: ["GET", "/health", []],
  listHooks: ["GET", "/hooks", ["hooks:admin"]],
  createHook: ["POST", "/hooks", ["hooks:admin"]],
  deleteHook: ["DELETE", "/hooks/{id}", ["hooks:admin"]],
  listImports: ["GET", "/imports", ["files:read"]],
  beginImport: ["POST", "/imports", ["files:write"]],
  importFiles: ["POST", "/imports/files", ["files:write"]],
  stopImport: ["DELETE", "/imports/{id}", ["files:write"]],
  getImport: ["GET", "/imports/{id}", ["files:read"]],
  listImportFiles: ["GET", "/imports/{id}/files", ["files:read"]],
  purge: ["POST", "/invalidate", ["cache:purge"]],
  acceptInvitation: ["POST", "/invitations/{id}", ["files:read"]],
  listKeys: ["GET", "/keys", ["keys:admin"]],
  createKey: ["POST", "/keys", ["keys:admin"]],
  revokeKey: ["DELETE", "/keys/{id}", ["keys:admin"]],
  getKey: ["GET", "/keys/{id}", ["keys:admin"]],
  updateKey: ["PATCH", "/keys/{id}", ["keys:admin"]],
  rotateKey: ["POST", "/keys/{id}/rotate", ["keys:admin"]],
  createLink: ["POST", "/links", ["files:read"]],
  liveEvents: ["GET", "/live", ["events:read"]],
  getCaller: ["GET", "/me", []],
  listNodes: ["GET", "/nodes", ["nodes:read"]],
  forgetNode: ["DELETE", "/nodes/{id}", ["nodes:admin"]],
  cordonNode: ["POST", "/nodes/{id}/cordon", ["nodes:admin"]],
  uncordonNode: ["POST", "/nodes/{id}/uncordon", ["nodes:admin"]],
  getOrigins: ["GET", "/origins", ["origins:read"]],
  setOrigins: ["PUT", "/origins", ["origins:write"]],
  getOriginHealth: ["GET", "/origins/health", ["origins:read"]],
  probeOrigins: ["POST", "/origins/probe", ["origins:write"]],
  refreshOrigins: ["POST", "/origins/refresh", ["origins:write"]],
  listPins: ["GET", "/pins", ["pins:read"]],
  unpin: ["DELETE", "/pins/{id}", ["pins:write"]],
  getPin: ["GET", "/pins/{id}", ["pins:read"]],
  pin: ["PUT", "/pins/{id}", ["pins:write"]],
  preload: ["POST", "/preload", ["cache:preload"]],
  getPreload: ["GET", "/preload/{id}", ["cache:preload","cache:read"]],
  getPurge: ["GET", "/purges/{id}", ["cache:read","cache:purge","blocks:write","pins:write","origins:write","files:write","keys:admin","nodes:admin"]],
  listReservedNames: ["GET", "/reserved-names", ["files:read"]],
  releaseReservedName: ["DELETE", "/reserved-names/{id}", ["files:write"]],
  signIn: ["POST", "/sign-in", []],
  listSilences: ["GET", "/silences", ["analytics:read"]],
  createSilence: ["POST", "/silences", ["nodes:admin"]],
  deleteSilence: ["DELETE", "/silences/{id}", ["nodes:admin"]],
  getStatus: ["GET", "/status", ["nodes:read"]],
  getUpload: ["GET", "/uploads/{id}", ["files:upload"]],
  listVaults: ["GET", "/vaults", ["files:read"]],
  createVault: ["POST", "/vaults", ["files:write"]],
  deleteVault: ["DELETE", "/vaults/{id}", ["files:write"]],
  getVault: ["GET", "/vaults/{id}", ["files:read"]],
  updateVault: ["PATCH", "/vaults/{id}", ["files:write"]],
  emptyVault: ["POST", "/vaults/{id}/empty", ["files:write"]],
  deleteInvitation: ["DELETE", "/vaults/{id}/invitations", ["files:write"]],
  listInvitations: ["GET", "/vaults/{id}/invitations", ["files:write"]],
  createInvitation: ["POST", "/vaults/{id}/invitations", ["files:write"]],
  rotateLinkKey: ["POST", "/vaults/{id}/link-key/rotate", ["files:write"]],
  getLinkSecret: ["GET", "/vaults/{id}/link-secret", ["files:write"]],
  removeMember: ["DELETE", "/vaults/{id}/members", ["files:write","files:read"]],
  listMembers: ["GET", "/vaults/{id}/members", ["files:write"]],
  setMember: ["POST", "/vaults/{id}/members", ["files:write"]],
  retryUploads: ["POST", "/vaults/{id}/retry", ["files:write"]],
  listVaultSecrets: ["GET", "/vaults/{id}/secrets", ["files:read","files:upload"]],
  addVaultSecret: ["POST", "/vaults/{id}/secrets", ["files:write"]],
  sealVaultSecrets: ["PUT", "/vaults/{id}/secrets", ["files:read"]],
  listWebhooks: ["GET", "/webhooks", ["hooks:admin"]],
  createWebhook: ["POST", "/webhooks", ["hooks:admin"]],
  deleteWebhook: ["DELETE", "/webhooks/{id}", ["hooks:admin"]],
  getWebhook: ["GET", "/webhooks/{id}", ["hooks:admin"]],
  updateWebhook: ["PATCH", "/webhooks/{id}", ["hooks:admin"]],
  listDeliveries: ["GET", "/webhooks/{id}/deliveries", ["hooks:admin"]],
  rotateWebhookSecret: ["POST", "/webhooks/{id}/rotate", ["hooks:admin"]],
  testWebhook: ["POST", "/webhooks/{id}/test", ["hooks:admin"]],
  socketEvents: ["GET", "/ws", ["events:read"]],
};
