// Written by generate.js from docs/openapi.json: change that, and run `npm run client`.

/** A page of a list. */
export interface Page<Item> {
  items: Item[];
  /** What to send as `cursor` for the next page; null on the last one. */
  next?: string | null;
}

/** Who accepts an invitation. */
export type Acceptance = {
  /** Their public key (age, X25519), for vaults that are encrypted. */
  recipient?: string | null;
};

/** Something is wrong, or was. */
export type Alert = {
  beganAt?: string | null;
  /** Null while it goes on. */
  endedAt?: string | null;
  id: string;
  rule: string;
  /** "notice", "warning" or "critical". */
  severity: string;
  silenced: boolean;
  /** What it is of, such as a node or a region; null for all. */
  subject?: string | null;
  summary: string;
  /** Channels that were told. */
  told: string[];
  value: number;
};

/** Where alerts go. */
export type AlertChannel = {
  enabled?: boolean;
  /** "slack", "discord", "email", "sms", "pagerduty" or "webhook". */
  kind: string;
  /** It hears of alerts as severe as this. */
  least?: string;
  name: string;
  /** Why nothing arrives there; null if it does. */
  problem?: string | null;
  /** By what it needs (`/docs/alerts`). "…" stands for a secret, and leaves it as it is. */
  settings: Record<string, string>;
};

/** When something is wrong. */
export type AlertRule = {
  /** Whether what is below the bound is wrong. */
  below?: boolean;
  bound: number;
  /** Whether it is as it came with the program. */
  builtIn?: boolean;
  /** For each "region" or "node" by itself, say; empty for all together. */
  by?: string;
  /** Names of channels; none for all. */
  channels?: string[];
  enabled?: boolean;
  /** One of those that the list of rules names; of a pattern, an action of the audit log. */
  figure: string;
  /** For how long it must be so; of a pattern, within which time there are so many; of a trend, how soon it would be. */
  for?: string | null;
  /** "threshold", "anomaly", "trend" or "pattern". */
  kind: string;
  name: string;
  /** What to do about it. */
  note?: string;
  /** "notice", "warning" or "critical". */
  severity?: string;
};

/** Every rule, and what rules may be on. */
export type AlertRules = {
  figures: Figure[];
  items: AlertRule[];
};

/** Who did what. */
export type AuditEntry = {
  /** Such as "purge" or "key.rotate". */
  action: string;
  /** From where; null if it was the program itself. */
  address?: string | null;
  at?: string | null;
  /** "authentication", "operation" or "system". */
  class: string;
  /** How many such things the entry stands for. */
  count: number;
  /** More: what it was before and after, why it was refused. */
  detail: Record<string, unknown>;
  /** BLAKE3 of that and of all of the above. */
  hash: string;
  keyId?: string | null;
  keyName?: string | null;
  /** "done", "refused" or "failed". */
  outcome: string;
  /** The hash of the entry before. */
  previous: string;
  requestId?: string | null;
  /** From 1, without gaps. */
  seq: number;
  /** What it was done to. */
  target?: string | null;
};

/** What is known of a blob. */
export type Blob = {
  blocked: boolean;
  contentType?: string | null;
  id: string;
  /** Bytes, as far as a node knows them. */
  length?: number | null;
  pinned: boolean;
  /** Regions in which a node holds it in memory or has it in Redis. */
  regions: string[];
  /** "full", "attested" or "origin": the best that a node has. */
  verified?: string | null;
};

/** An id that is withheld. */
export type Block = {
  blockedAt?: string | null;
  by: string;
  /** What it is called, if it is of IPFS. */
  cid?: string | null;
  /** What edges know it by. */
  id: string;
  reason?: string | null;
};

/** A quarter of an hour of probes. */
export type Cell = {
  bad: number;
  from?: string | null;
  good: number;
};

/** A change in the log. */
export type Change = {
  /** The name of the API key. */
  by: string;
  committedAt?: string | null;
  /** Its first event. */
  first?: string | null;
  /** By which its receipt is found. */
  id: string;
  /** Ids that it names; 0 for everything. */
  ids: number;
  /** What was asked for. */
  kind: string;
  /** Its last event. */
  last?: string | null;
};

/** A change that was made. */
export type Changed = {
  change: Change;
};

/** A file that was changed. */
export type ChangedFile = File & {
  change?: Change | null;
};

/** A vault that was changed. */
export type ChangedVault = Vault & {
  change?: Change | null;
};

/** The result of one check. */
export type Check = {
  /** What the check found. */
  message: string;
  /** The kind of check, such as `read` or `certificate`. */
  name: string;
  /** What the operator should do; null when the check passed. */
  nextStep?: string | null;
  status: CheckStatus;
  /** The node, region or origin that was checked; null for the whole deployment. */
  subject?: string | null;
};

/** The outcome of a check. */
export type CheckStatus = "pass" | "warn" | "fail";

/** The storage nodes of the Walrus network, by whose hashes edges check blobs. */
export type Committee = {
  /** Since they were read, or since the file was written. */
  ageMs: number;
  /** Of the network; 0 if it is not known. */
  epoch: number;
  /** Those that cannot, for what is said of them makes no sense. */
  leftOut: number;
  /** Those that can be asked; 0 if none was ever read. */
  nodes: number;
  /** Why they could not be read the last time; empty if they were. */
  problem: string;
};

/** Sealed copies of private halves. */
export type Copies = {
  copies: SealedCopy[];
};

/** Why a node takes viewers, or none. */
export type CordonReason = {
  reason?: string;
};

/** A day in a few words. */
export type DailyReport = {
  /** Of the day before. */
  before: Figures;
  /** What was asked for most. */
  contents: Top[];
  day: string;
  total: Figures;
  vaults: Top[];
};

/** A line that makes no sense. */
export type DamagedLine = {
  /** From 1. */
  number: number;
  /** What is wrong with it. */
  problem: string;
  /** How it begins. */
  text: string;
};

/** What became of some files that were to be deleted. */
export type DeletedFiles = {
  purge?: Change | null;
  results: FileResult[];
  /** True if the operation continues in the background. Its receipt stays pending until it has finished. */
  running?: boolean;
};

/** What became of an event at a webhook. */
export type Delivery = {
  /** How the last answer began. */
  answer?: string | null;
  /** What was sent. */
  body: Record<string, unknown>;
  createdAt?: string | null;
  event: string;
  /** The same for each try: `webhook-id`. */
  id: string;
  /** Null once it has left, and while an earlier one about the same file or key has not. */
  nextTryAt?: string | null;
  /** Why the last try was none that counts. */
  problem?: string | null;
  /** "waiting", "delivered" or "failed". */
  state: string;
  /** Of the last answer; null if there was none. */
  status?: number | null;
  tookMs: number;
  triedAt?: string | null;
  tries: number;
  webhookId: string;
};

/** Lines of ids, each with a reason or without. */
export type Denylist = string;

/** Options for a run of the checks. */
export type DiagnoseRequest = {
  /** ID of the blob to read, at most 16 MiB. Defaults to `health.known_blob`, or to the public network's test blob. */
  blobId?: string;
};

/** The results of all checks. */
export type Diagnosis = {
  checks: Check[];
  /** Whether no check failed. Warnings do not count as failures. */
  ok: boolean;
};

/** Files that were deleted with all their versions, and what has edges forget them. */
export type Emptied = {
  /** The receipt of the last change covers all files. */
  changes: Change[];
  files: number;
  /** True if the operation continues in the background. Its receipt stays pending until it has finished. */
  running?: boolean;
};

/** What every error of WCDN has. */
export type ErrorBody = {
  /** Stable. */
  code: string;
  /** The fields that are wrong. */
  fields?: FieldProblem[];
  /** For people. */
  message: string;
  /** By which the request is found in logs. */
  requestId: string;
};

/** What every live node holds of an id, and why. */
export type Explanation = {
  blocked: boolean;
  id: string;
  nodes: NodeHolding[];
  pinned: boolean;
};

/** A field that is wrong. */
export type FieldProblem = {
  field: string;
  /** The value, and the remedy. */
  problem: string;
};

/** What rules may be on. */
export type Figure = {
  /** By what it can be taken apart. */
  by: string[];
  name: string;
  note: string;
  /** Such as "%" or "ms"; empty for a count. */
  unit: string;
};

/** What happened in a stretch of time. */
export type Figures = {
  /** Calls to the control plane. */
  apiCalls: number;
  /** Sent to viewers. */
  bytes: number;
  clientErrors: number;
  /** Of these, by where the bytes were: in memory, in the region's Redis. */
  memoryHits: number;
  /** Those whose bytes came from another node or an origin. */
  misses: number;
  /** Fetched from origins. */
  originBytes: number;
  /** From request to response head, in microseconds: half of the requests took no longer. */
  p50Us: number;
  p95Us: number;
  p99Us: number;
  redirects: number;
  redisHits: number;
  /** Responses begun. */
  requests: number;
  serverErrors: number;
  uploadBytes: number;
  uploads: number;
  /** Distinct client networks, roughly; 0 where that is not known. */
  viewers: number;
};

/** A file, with the version that it is. */
export type File = Version & {
  changedAt?: string | null;
  createdAt?: string | null;
  id: string;
  metadata: Record<string, string>;
  /** "/" stands between folders. Unique in its vault. */
  name: string;
  tags: string[];
  /** When it was put into the trash. */
  trashedAt?: string | null;
  /**
   * Where its name leads to it, by region, for whoever may follow it: to the version that it is, or the latest one before that
   * which Walrus has. None in the trash.
   */
  urlsByName: Record<string, string>;
  /** The name of its vault. */
  vault: string;
  vaultId: string;
  /** How many there are. */
  versions: number;
};

/** Why something was not done with a file. */
export type FileError = {
  /** Stable. */
  code: string;
  /** For people. */
  message: string;
};

/** Files to store. Their fields come first: what a file is to be must be known before its bytes. */
export type FileForm = {
  /** For how many epochs Walrus keeps them, if it is not what the vault has. */
  epochs?: number;
  /** One or more, each with its name; "/" stands between folders. */
  file: string;
  /** Up to 50, one in each field. */
  tag?: string;
  /** The id or the name of the vault. */
  vault: string;
};

/** Some files. */
export type FileList = {
  /** Ids, or "vault/name"; what is in the trash has an id only. At most 1,000. */
  files: string[];
};

/** What should become of a file: fields that are left out stay, null means none. */
export type FilePatch = {
  /** Fields that are left out stay, and null removes one. */
  metadata?: Record<string, string | null> | null;
  name?: string | null;
  tags?: string[] | null;
  /** The id or the name of the vault that it moves to. */
  vault?: string | null;
};

/** What became of one of many files. */
export type FileResult = {
  error?: FileError | null;
  /** As it was asked for. */
  file: string;
  id?: string | null;
};

/** What became of each of some files. */
export type FileResults = {
  change?: Change | null;
  results: FileResult[];
};

/** Whether the control plane serves. */
export type Health = {
  /** "serving" or "draining". */
  status: string;
  version: string;
};

/** What a node holds of an id. */
export type Holding = {
  /** How far the node has applied the log. */
  applied?: string | null;
  blocked: boolean;
  contentType?: string | null;
  /** When the bytes left their origin. */
  insertedAt?: string | null;
  length: number;
  pinned: boolean;
  /** The latest removal that covers the id. */
  removed?: string | null;
  /** "memory", "redis" or "filling"; null if nothing. */
  tier?: string | null;
  /** The position that was known when the bytes were fetched. */
  token?: string | null;
  /** "full", "attested" or "origin". */
  verified?: string | null;
};

/** A door for another system. */
export type Hook = {
  /** Whether it may purge everything. */
  all: boolean;
  createdAt?: string | null;
  createdBy: string;
  /** With that key; null for never. */
  expiresAt?: string | null;
  /** Whether it may purge what is pinned. */
  force: boolean;
  id: string;
  name: string;
  /** From where it may be called, as the key that made it; from everywhere, if there are none. */
  networks: string[];
  /** Calls a minute, as of that key; null for what every key may. */
  perMinute?: number | null;
  usedAt?: string | null;
};

/** The import of an account. */
export type Import = {
  begunAt?: string | null;
  begunBy: string;
  /** Files that only the account had: their bytes came over. */
  copied: ImportCount;
  /** Whether it only tells what would be done: then the counts are of what would be. */
  dryRun: boolean;
  endedAt?: string | null;
  /** Files that did not come. */
  failed: ImportCount;
  id: string;
  /** Files that came with an import before. */
  known: ImportCount;
  /** Files that are still to come. */
  left: ImportCount;
  /** Files that Walrus has, without a byte moved. */
  linked: ImportCount;
  /** Why it failed, or what it waits for. */
  problem?: string | null;
  /** The publisher by whose address and key the account is read. */
  publisher: string;
  /** `reading`, `moving`, `done`, `failed` or `stopped`. */
  state: string;
  /** What names of vaults begin with here. */
  vaultPrefix: string;
};

export type ImportCount = {
  bytes: number;
  files: number;
};

/** What becomes of a file of an account. */
export type ImportFile = {
  /** What Walrus has it under; null if only the account has it. */
  blobId?: string | null;
  name: string;
  /** Why it did not come. */
  problem?: string | null;
  /** Its id in the account. */
  remoteId: string;
  /** `left`, `linked`, `copied`, `known` or `failed`. */
  result: string;
  size: number;
  vault: string;
};

/** What came of a list. */
export type Imported = {
  /** Lines that take an id out of the list. */
  allowed: number;
  /** Ids that are withheld already. */
  already: number;
  /** Ids that are withheld by this, or would be. */
  blocked: number;
  /** None if there was nothing to change. The receipt of the last one tells of all. */
  changes: Change[];
  /** Lines that make no sense, and were left out. */
  damaged: number;
  /** Some of them: 100 at most. */
  damagedLines: DamagedLine[];
  /** Lines of the list. */
  lines: number;
  /** Lines that name what no edge serves. */
  notServed: NotServed;
};

/**
 * What is to be removed from every edge: `ids`, `all`, or the content of files, all versions of those that match
 * everything that is said of them.
 */
export type Invalidation = {
  /** Everything instead. */
  all?: boolean | null;
  /** Only tell how many blobs it would be. */
  dryRun?: boolean;
  /** Also what is pinned. Pins stay, and their bytes are fetched anew. */
  force?: boolean;
  /**
   * Blob IDs, quilt patch IDs, IPFS CIDs, or URLs (including named and signed URLs), 100,000 at most. Purging a patch
   * purges its whole quilt.
   */
  ids?: string[] | null;
  /** Files in vaults of this owner. */
  owner?: string | null;
  /** Files whose names look so: "*" stands for any characters, "?" for one. */
  pattern?: string | null;
  /** Files whose names begin so. */
  prefix?: string | null;
  /** Files that have this tag, or whose vault has it. */
  tag?: string | null;
  /** Files of this vault, by its id or its name. */
  vault?: string | null;
};

/** What lets keys become members by themselves. */
export type Invitation = {
  createdAt?: string | null;
  createdBy: string;
  /** When the invitation does. */
  expiresAt?: string | null;
  /** It opens nothing. */
  id: string;
  /** "viewer", "contributor" or "owner". */
  role: string;
  /** When the membership ends. */
  until?: string | null;
  /** How many keys may accept it yet. */
  uses: number;
};

/** A vault that is shared with the key by now. */
export type Joined = {
  member: Member;
  vault: string;
  vaultId: string;
};

/** What is known of a key: never its text. */
export type Key = {
  createdAt?: string | null;
  createdBy?: string | null;
  /** Whether it ends then, if it is not. */
  endsIfNotRotated: boolean;
  expiresAt?: string | null;
  /** Ten digits; they are in the key's text, too. */
  id: string;
  /** Bytes that all versions which it uploaded may have together; null for no limit. */
  maxBytes?: number | null;
  /** Bytes of the largest file that it may upload; null for what the control plane is configured to. */
  maxFile?: number | null;
  /** Whether it may touch the vaults that are shared with it, those above, and nothing else. */
  memberOnly: boolean;
  /** Unique among all keys there ever were. */
  name: string;
  networks: string[];
  owners: string[];
  /** Requests a minute; null for what every key may. */
  perMinute?: number | null;
  /** Until when the text before is good. */
  previousUntil?: string | null;
  revokedAt?: string | null;
  /** When that is. */
  rotateAt?: string | null;
  /** So many days after it was made or rotated last it is to be rotated; null for never. */
  rotateEveryDays?: number | null;
  rotatedAt?: string | null;
  scopes: string[];
  /** Bytes that they have. */
  uploadedBytes: number;
  usedAt?: string | null;
  usedFrom?: string | null;
  /**
   * If there are any, here or in `owners`, it may touch these vaults and those of these owners, and nothing else. They have
   * the names that they have now; one that is gone has its id.
   */
  vaults: string[];
};

/** What should become of a key: fields that are left out stay, null means none. */
export type KeyPatch = {
  endsIfNotRotated?: boolean | null;
  expiresAt?: string | null;
  maxBytes?: number | null;
  maxFile?: number | null;
  memberOnly?: boolean | null;
  networks?: string[] | null;
  owners?: string[] | null;
  perMinute?: number | null;
  rotateEveryDays?: number | null;
  scopes?: string[] | null;
  vaults?: string[] | null;
};

/** A link. It is told here, and kept nowhere. */
export type Link = {
  /** On any edge. */
  path: string;
  /** When it ends. */
  until?: string | null;
  /** The same on an edge of each region that is there. */
  urls: Record<string, string>;
};

/** Files that Walrus has, to be added to a vault. */
export type LinkList = {
  /** Only tell what would be done. */
  dryRun?: boolean;
  /** At most 100. */
  files: ListedFile[];
  /** Its id or its name. */
  vault: string;
};

/** How links are withdrawn. */
export type LinkRotation = {
  /** How long those are good yet that there are, such as "1h". Without it they end at once. */
  grace?: string | null;
};

/** By which programs sign links themselves. */
export type LinkSecret = {
  /** Of the key: links name it. */
  number: number;
  /** 32 bytes, as hexadecimal digits. */
  secret: string;
};

export type ListedFile = {
  /** A blob id or a quilt patch id. */
  blobId: string;
  contentType?: string | null;
  name: string;
  tags?: string[];
};

export type ListedResult = {
  /** Why it is not added: a code, and what it means. */
  code?: string | null;
  /** The id of the file; null in a dry run, and if it is none. */
  id?: string | null;
  name: string;
  problem?: string | null;
  /**
   * Estimated cost in FROST of the purchase that follows the import into a vault that renews. For a file in a quilt it is the
   * cost of the whole quilt, which is bought once. Omitted if no purchase is due.
   */
  renewalCostFrost?: number;
  /** As Walrus says; null if it is not added. */
  size?: number | null;
};

/** What became of each. */
export type ListedResults = {
  results: ListedResult[];
};

/** An event of the log. */
export type LogEvent = {
  /** Whether it is of everything. */
  all: boolean;
  committedAt?: string | null;
  ids: string[];
  /** The id of an API key. */
  key?: string | null;
  /**
   * "purge", "block", "unblock", "pin", "unpin", "origins", "key", "certified", "names", "barrier" or "unknown"; of
   * a stream's first message "begin".
   */
  kind: string;
  position?: string | null;
  /** Of the origin pool. */
  revision?: number | null;
};

/** A hook that was made; its path and secret are told here, and nowhere else. */
export type MadeHook = {
  hook?: Hook | null;
  /** Where to POST. */
  path: string;
  /** What to sign with. */
  secret: string;
};

/** An invitation that was made. Its code is told here, and nowhere else. */
export type MadeInvitation = {
  code: string;
  invitation: Invitation;
};

/** A key that was made or rotated. Its text is told here, and nowhere else. */
export type MadeKey = {
  about?: Key | null;
  id: string;
  /** The key, for its owner. */
  key: string;
};

/** A webhook that was made. Its secret is told here, and nowhere else. */
export type MadeWebhook = {
  /** What messages are signed with. */
  secret: string;
  webhook?: Webhook | null;
};

/** How much a purge would remove. */
export type Matched = {
  /** Blobs. */
  matched: number;
};

/** The key that a request carries. */
export type Me = {
  /** From where the request came. */
  address?: string | null;
  key?: Key | null;
};

/** A key that a vault is shared with. */
export type Member = {
  createdAt?: string | null;
  createdBy: string;
  /** Its name. */
  key: string;
  /** The id of the key. */
  keyId: string;
  /** The public key that secrets are sealed to for this member; null if it is not known. */
  recipient?: string | null;
  /** "viewer", "contributor" or "owner". */
  role: string;
  until?: string | null;
};

/** What each vault took in a month. */
export type MonthlyUsage = {
  /** Up to when all edges that live have told: what is later may still come. */
  completeUntil?: string | null;
  month: string;
  usages: Usage[];
};

/** What an origin answered. */
export type NamedProbe = {
  kind: string;
  name: string;
  probe?: Probe | null;
};

/** What to say of a block. */
export type NewBlock = {
  /** For people who look at the list. */
  reason?: string;
};

/** An event of your own. */
export type NewEvent = {
  /** 16 KiB at most. */
  data?: Record<string, unknown>;
  /** It arrives as "custom.NAME". */
  name: string;
  /** The id or the name of the vault that it is of. */
  vault?: string;
};

/** A hook to be made. */
export type NewHook = {
  /** Whether it may purge everything. */
  all?: boolean;
  /** Whether it may purge what is pinned. */
  force?: boolean;
  name: string;
};

/** An account to be imported. */
export type NewImport = {
  /** Only tell what would be done. */
  dryRun?: boolean;
  /** The name of a publisher that speaks a dialect of Tusky. */
  publisher: string;
  /** What names of vaults are to begin with here. */
  vaultPrefix?: string;
};

/** An invitation to be made. */
export type NewInvitation = {
  /** When the invitation does; null for in a week. */
  expiresAt?: string | null;
  /**
   * The public key (age, X25519) whose private half goes with the code, of an encrypted vault: what is sealed to it opens until the
   * invitation ends.
   */
  recipient?: string | null;
  /** "viewer", "contributor" or "owner". */
  role: string;
  /** When the membership ends; null for never. */
  until?: string | null;
  /** How many keys may accept it; null for one. */
  uses?: number | null;
};

/** A key to be made. */
export type NewKey = {
  /** Whether it ends then, if it is not; in the place of `expiresAt`. */
  endsIfNotRotated?: boolean;
  /** When it ends; null for never. */
  expiresAt?: string | null;
  /** Bytes that all versions which it uploads may have together; null for no limit. */
  maxBytes?: number | null;
  /** Bytes of the largest file that it may upload; null for what the control plane is configured to. */
  maxFile?: number | null;
  /** Whether it may touch the vaults that are shared with it, those above, and nothing else. */
  memberOnly?: boolean;
  name: string;
  /** If there are any, it is good from these networks only, such as "192.0.2.0/24". */
  networks?: string[];
  /** Whose vaults it may touch. */
  owners?: string[];
  /** Requests a minute; null for what every key may. */
  perMinute?: number | null;
  /** So many days after it was made or rotated last it is to be rotated, which webhooks are told before; null for never. */
  rotateEveryDays?: number | null;
  /** Such as "cache:purge"; "*" stands for everything. */
  scopes: string[];
  /**
   * If there are any, here or in `owners`, it may touch these vaults and those of these owners, and nothing else. Name
   * their ids or their names: it stays with them when they are renamed.
   */
  vaults?: string[];
};

/** What a link is to lead to, and for how long. */
export type NewLink = {
  /** How long it is good, such as "1h"; that is also what it is without this and `until`. */
  expiresIn?: string | null;
  /** Whether it tells of the file, by HEAD, and gives none of its bytes. */
  headOnly?: boolean;
  /** The network that it is good from, such as "203.0.113.0/24"; null for everywhere. */
  network?: string | null;
  /** A file, or a folder with "/" at its end: then all that is in it. Without it, the whole vault. */
  path?: string;
  /** When it ends, instead. */
  until?: string | null;
  /** The id or the name of the vault. A link by the id outlasts the name. */
  vault: string;
};

/** Whom to share a vault with. */
export type NewMember = {
  /** The id or the name of an API key; a key that is restricted to vaults names ids only. */
  key: string;
  /** The member's public key (age, X25519), if it is known. */
  recipient?: string | null;
  /** "viewer", "contributor" or "owner". */
  role: string;
  /** When it ends; null for never. */
  until?: string | null;
};

/** What to say of a pin. */
export type NewPin = {
  /** For people who look at the list. */
  note?: string;
};

/** The origins that every edge is to have. */
export type NewPool = {
  origins: Origin[];
  publishers?: Origin[];
};

/** Blobs to be fetched before anybody asks. */
export type NewPreload = {
  /** Blob ids or quilt patch ids. At most 10,000. */
  ids: string[];
  /** All if there is none. */
  regions?: string[];
};

/** The next pair of keys of a vault. */
export type NewSecret = {
  /** The number of the latest one, which this follows; 0 if it is the first. */
  after: number;
  /** The private half, sealed to each who may have it, and to the recovery key. */
  copies: SealedCopy[];
  /** The public half. */
  recipient: string;
  /** The public half of the recovery key. */
  recovery: string;
};

/** Of what nobody is to be told. */
export type NewSilence = {
  /** For how long, such as "2h". */
  for?: string | null;
  reason: string;
  /** Left out for all. */
  rule?: string;
  /** A node or a region, say; left out for all. */
  subject?: string;
  /** Until when, instead. */
  until?: string | null;
};

/** A vault to be made. */
export type NewVault = {
  /** Who gets its files by their names: "public" if it is left out, "key" or "private". */
  access?: string | null;
  /** The Tusky endpoint that stores its files, without `epochs`, `renew` and `batch`: it decides those by itself. */
  backend?: string | null;
  /** Whether small files share a blob. They cost a fraction then, and have their ids a little later. */
  batch?: boolean;
  /** Takes files only that are encrypted, for good. `POST /vaults/{id}/secrets` gives it keys. */
  encrypted?: boolean;
  /** For how many epochs files are stored; null for as many as the control plane is configured to. */
  epochs?: number | null;
  /** For how many seconds browsers keep what they got by a name, a year at most; null to have them ask each time. */
  maxAge?: number | null;
  /** Bytes that all versions in it may have together; null for no limit. */
  maxBytes?: number | null;
  /** 1 to 100 visible characters, none of them "/". */
  name: string;
  /** The name of the key if it is left out; a key that is bound to owners names one of them. */
  owner?: string | null;
  /** Whether current versions are stored again before their end. */
  renew?: boolean;
  /** Whether it is a website. */
  site?: boolean;
  tags?: string[];
};

/** A webhook to be made. */
export type NewWebhook = {
  /** Types of events, such as "file.certified", or classes, such as "file.*". All if there is none. */
  events?: string[];
  name: string;
  /** `https`, and in the public internet, unless the configuration has `outgoing.allow_private`. */
  url: string;
  /** Ids or names of vaults. All if there is none. */
  vaults?: string[];
};

/** A node. */
export type Node = {
  /** How far it has applied the log. */
  applied?: string | null;
  /** Since it last confirmed the head. */
  confirmedAgoMs: number;
  /** Why; null if it takes them. */
  cordonReason?: string | null;
  /** Whether it is to take no more viewers. */
  cordoned: boolean;
  /** Where viewers reach it. */
  edgeUrl: string;
  /** Whether it has a session with this control plane. */
  hasSession: boolean;
  load?: NodeLoad | null;
  node: string;
  region: string;
  /** "live", "unconfirmed", "fenced" or "lost". */
  state: string;
  /** Whether it stops serving when it cannot confirm the head in time. */
  strict: boolean;
  version: string;
};

/** What a node holds. */
export type NodeHolding = {
  holding?: Holding | null;
  node: string;
  pin?: PinState | null;
  region: string;
  /** Why there is none. */
  unanswered?: string | null;
};

/** How a machine is. */
export type NodeLoad = {
  /** Held in the cache, and what it may hold. */
  cacheBytes: number;
  cacheLimitBytes: number;
  connections: number;
  /** Thousandths of all its cores, by the edge. */
  cpu: number;
  /** Of the file system with its state. */
  diskBytes: number;
  diskFreeBytes: number;
  /** Resident, and what there is for it. */
  memoryBytes: number;
  memoryLimitBytes: number;
  /** Since the edge started, in seconds. */
  uptimeS: number;
};

/** What a node has done with a change. */
export type NodeReceipt = {
  /**
   * From the commit to the arrival of the confirmation: an upper bound. Microseconds; null if it is not
   * known.
   */
  appliedAfterUs?: number | null;
  node: string;
  outcome?: Outcome | null;
  region: string;
  /** "pending", "applied", "unconfirmed", "fenced" or "lost". */
  state: string;
};

/** Every node that is known. */
export type Nodes = {
  /** The end of the log. */
  head?: string | null;
  items: Node[];
};

/** Lines that name what no edge serves, by what that is. */
export type NotServed = {
  /** Hashes of paths of IPFS. */
  hashed: number;
  /** Paths in folders of IPFS: of those only edges know where they lead. */
  ipfs: number;
  ipns: number;
};

/** An aggregator, or a publisher. */
export type Origin = {
  /** Whether the control plane ejected it, and returns it once it is well. */
  automatic?: boolean;
  /** Where Tusky's files are read, if that is another URL. */
  cdn?: string;
  /** How a publisher is spoken to, if it is Tusky's: "tusky-v1" or "tusky-v2". */
  dialect?: string;
  /** Whether it is asked only where no other serves. */
  ejected?: boolean;
  name: string;
  /** Who runs it, if it is of a public list. */
  operator?: string;
  /** Why it is ejected. */
  reason?: string;
  /** Whether its word alone is believed, and its bytes need no check. */
  trusted?: boolean;
  url: string;
  /** Its share of blobs among others that are as fast; 0 stands for 100. */
  weight?: number;
};

/** How an origin is doing, and why. */
export type OriginHealth = {
  changes: StateChange[];
  /** "aggregator" or "publisher". */
  kind: string;
  liedAt?: string | null;
  name: string;
  /** The median of the last probes that were answered. Microseconds. */
  p50Us?: number | null;
  probedAt?: string | null;
  probes: Probe[];
  reason?: string | null;
  regions: RegionTraffic[];
  /** 0 to 100. */
  score: number;
  since?: string | null;
  /** "healthy", "degraded", "unhealthy" or "ejected". */
  state: string;
  /** The last 24 hours in quarters of an hour, the oldest first. */
  strip: Cell[];
  successPercent: number;
  url: string;
};

/** How origins and publishers are doing. */
export type OriginsHealth = {
  items: OriginHealth[];
  /** Of the pool. */
  revision: number;
};

/** What the events of a change did on a node. */
export type Outcome = {
  /** Fills under way that may no longer be kept. */
  fillsMarked: number;
  /** Entries removed from memory. */
  memoryRemoved: number;
  /** Whether memory and Redis, read again, no longer answered: "clean", "stale" or "unknown". */
  readBack: string;
  /** "none", "removed" or "unreachable". */
  redis: string;
  /** Blobs removed from the region's Redis by this node. */
  redisRemoved: number;
};

/** A blob that is kept ready. */
export type Pin = {
  by: string;
  id: string;
  note?: string | null;
  pinnedAt?: string | null;
  standing?: Standing | null;
};

/** What a node does for a pin. */
export type PinState = {
  /** "filling", "held", "over_budget" or "failed". */
  keeping: string;
  reason?: string | null;
};

/** The origins of every edge. */
export type Pool = {
  origins: Origin[];
  publishers: Origin[];
  /** Larger is newer; it is the ETag. 0 for those of the configuration. */
  revision: number;
};

/** How far a preload is. */
export type Preload = {
  begunAt?: string | null;
  /** Some of those that failed: 100 at most. */
  failures: PreloadFailure[];
  id: string;
  regions: PreloadedRegion[];
  /** Whether every blob is there or has failed, in every region. */
  settled: boolean;
};

/** A blob that could not be preloaded. */
export type PreloadFailure = {
  id: string;
  reason: string;
  region: string;
};

/** How far a preload is in a region. */
export type PreloadedRegion = {
  bytes: number;
  done: number;
  failed: number;
  region: string;
  wanted: number;
};

/** One question to an origin, and what came of it. */
export type Probe = {
  /** "absent", "read", "verify" or "alive". */
  asked: string;
  at?: string | null;
  reason?: string | null;
  /** "ok", or the kind of failure. */
  result: string;
  tookUs: number;
};

/** Origins to be asked now. */
export type ProbeRequest = {
  /** All if there is none. */
  names?: string[];
};

/** What origins answered. */
export type Probed = {
  items: NamedProbe[];
};

/** A problem as it is told (RFC 9457), with what every error of WCDN has. */
export type ProblemDocument = {
  /** What is wrong, and the remedy. */
  detail: string;
  error: ErrorBody;
  /** The path that was asked for. */
  instance: string;
  status: number;
  /** The name of the status. */
  title: string;
  /** Where the code is explained. */
  type: string;
};

/** A purge that was made. */
export type Purged = {
  /** Blobs that were removed, where files were named and not ids. */
  matched?: number | null;
  purge: Change;
  /** True if the operation continues in the background. Its receipt stays pending until it has finished. */
  running?: boolean;
};

/** Who has applied a change. */
export type Receipt = {
  change?: Change | null;
  /** Whether every node applied it. */
  complete: boolean;
  nodes: NodeReceipt[];
  /** Whether no node is pending. */
  settled: boolean;
};

/** From where the list of public operators is taken. */
export type RefreshRequest = {
  /** Only tell what would change. */
  dryRun?: boolean;
  /** Also if more than half of the origins would leave the pool. */
  force?: boolean;
  /** The control plane asks there itself. */
  url: string;
};

/** What the list of public operators changed. */
export type Refreshed = {
  added: string[];
  altered: string[];
  change?: Change | null;
  pool: Pool;
  removed: string[];
  skipped: number;
};

/** What edges of a region report. */
export type RegionTraffic = {
  bytes: number;
  /** Those that were not answered as they should. */
  failures: number;
  headP50Ms: number;
  headP95Ms: number;
  /** Bodies that were not the blob. */
  lies: number;
  region: string;
  requests: number;
};

/** The former name of a renamed or deleted vault. Only its owner can use it again. */
export type ReservedName = {
  name: string;
  owner: string;
  reservedAt?: string | null;
  /** The vault that last had the name. */
  vaultId: string;
};

/** The result of retrying the failed uploads of a vault. */
export type RetriedUploads = {
  /** The number of uploads that were queued. Identical bytes count once. */
  queued: number;
};

/** A key that was revoked. */
export type Revoked = {
  change: Change;
  /** Names of alert channels that lead where it said, or one of those: they go on. Left out if there are none. */
  channels?: string[];
  /** Names of keys that it made, and those of them: they are still good. */
  made: string[];
};

/** A vault whose links are signed under another key by now. */
export type RotatedLinks = {
  change?: Change | null;
  /** Of the key. */
  number: number;
};

/** How a key is rotated. */
export type Rotation = {
  /** When that time begins; now if it is left out. */
  at?: string | null;
  /**
   * How long the text before is good yet, such as "24h"; "0s" ends it at once. Without it, for as long as
   * the control plane is configured to.
   */
  grace?: string | null;
};

/** A private half, sealed to one public key. */
export type SealedCopy = {
  /** Of the secret; of a new one it says nothing. */
  number?: number;
  recipient: string;
  /** An age file, in base64. */
  sealed: string;
};

/** A pair of keys of a vault, without the private half. */
export type Secret = {
  createdAt?: string | null;
  createdBy: string;
  /** From 1. */
  number: number;
  /** The public half: what files are encrypted to. */
  recipient: string;
  /** The public half of the recovery key. */
  recovery: string;
  /** The copy for the public key that was asked for: an age file, in base64. */
  sealed?: string | null;
  /** The public keys that the private half is sealed to; of the latest secret only. */
  sealedTo: string[];
};

/** How the secret of a webhook is changed. */
export type SecretRotation = {
  /** For how long the former one signs, too, such as "1h". A day, if it is left out. */
  grace?: string | null;
};

/** How many webhooks hear of an event. */
export type SentEvent = {
  webhooks: number;
};

/** A pool that was set. */
export type SetPool = {
  change: Change;
  pool: Pool;
};

/** Nobody is told of what it matches. */
export type Silence = {
  createdBy: string;
  id: string;
  reason: string;
  /** Null for all. */
  rule?: string | null;
  /** Null for all. */
  subject?: string | null;
  until?: string | null;
};

/** How far a pin is. */
export type Standing = {
  /** Two in each region, or one where there is but one. */
  expected: number;
  /** Nodes that cannot get it. */
  failed: number;
  /** Nodes that hold it, of those that are expected to. */
  held: number;
  /** Nodes that have no memory left for it. */
  overBudget: number;
  /** What a node that does not hold it says. */
  reason?: string | null;
  /** "requested", "filling", "held", "degraded" or "over_budget". */
  state: string;
};

/** A change of an origin's state. */
export type StateChange = {
  at?: string | null;
  from: string;
  reason?: string | null;
  to: string;
};

/** The control plane itself. */
export type Status = {
  /** The same by computing the id, which takes a hundred times as long for small blobs. */
  checksById: number;
  /** Checks of blobs by the hashes of storage nodes, of edges with a session here, since they started. */
  checksByProof: number;
  committee?: Committee | null;
  /** The oldest event that can be replayed. */
  floorSeq: number;
  /** The end of the log. */
  head?: string | null;
  nodesLive: number;
  version: string;
};

/** One of those that were asked for most. */
export type Top = {
  /** 0 if requests alone are known. */
  bytes: number;
  /** Of a content: a file that has it, as "vault/path". */
  file?: string | null;
  /** Such as an id, "vault/path", a vault, a host, "DE", "404". */
  name: string;
  requests: number;
};

/** What viewers took. */
export type Traffic = {
  /** Of as long a time just before. */
  before: Figures;
  /** Up to when all edges that live have told. */
  completeUntil?: string | null;
  points: TrafficPoint[];
  /** Between two points, in seconds. */
  stepS: number;
  total: Figures;
};

/** A stretch of time. */
export type TrafficPoint = {
  /** When it begins. */
  at?: string | null;
  figures: Figures;
};

/** What came of a try. */
export type TriedChannel = {
  /** Why not, or what was answered. */
  answer: string;
  delivered: boolean;
};

/** An upload that comes in parts, and what it became. */
export type Upload = {
  /** Until when it can go on. */
  expiresAt?: string | null;
  file?: File | null;
  id: string;
  /** Null while it is not known. */
  length?: number | null;
  /** Bytes that are there for good. */
  received: number;
};

/** The uploaded files, in the order of the form. */
export type UploadedFiles = {
  files: File[];
};

/** What a vault took. */
export type Usage = {
  bytes: number;
  /** What storing cost, in FROST (10⁻⁹ WAL). */
  costFrost: number;
  /** The part of `costFrost` that is an estimate. Omitted if 0. */
  estimatedCostFrost?: number;
  owner: string;
  requests: number;
  /** Of all versions, at the end of the month or now. */
  storedBytes: number;
  uploadBytes: number;
  uploads: number;
  vault: string;
};

/** A vault: whose its files are, and what is true of all of them. */
export type Vault = {
  /**
   * Who gets its files by their names, below `/cdn/n/` of every edge: "public", "key" (who shows a key that may read them, or has
   * a link) or "private" (who has a link).
   */
  access: string;
  /** The Tusky endpoint that stores its files; null for publishers of Walrus. */
  backend?: string | null;
  /** Whether small files share a blob. */
  batch: boolean;
  /** Of all versions. */
  bytes: number;
  createdAt?: string | null;
  createdBy: string;
  /** Whether its files are encrypted before they come. */
  encrypted: boolean;
  /**
   * For how many epochs files are stored, unless an upload says something else; null for as many as the control
   * plane is configured to.
   */
  epochs?: number | null;
  /** Those in the trash included. */
  files: number;
  id: string;
  /** For how many seconds browsers keep what they got by a name, without asking whether it is another version. */
  maxAge: number;
  /** Bytes that all versions in it may have together; null for no limit. */
  maxBytes?: number | null;
  /** Unique. */
  name: string;
  /** Whose it is: a name that keys are bound to. */
  owner: string;
  /** Whether current versions are stored again before their end. */
  renew: boolean;
  /** Whether it is a website: folders show their `index.html`, and `_redirects` and `_headers` are heeded. */
  site: boolean;
  tags: string[];
};

/** What should become of a vault: fields that are left out stay, null means none. */
export type VaultPatch = {
  /** "public", "key" or "private". */
  access?: string | null;
  /** Null for publishers of Walrus. It counts for what is not stored yet, too. */
  backend?: string | null;
  batch?: boolean | null;
  epochs?: number | null;
  /** Seconds, a year at most. */
  maxAge?: number | null;
  maxBytes?: number | null;
  name?: string | null;
  /** Needs a key that is bound to nothing. */
  owner?: string | null;
  renew?: boolean | null;
  site?: boolean | null;
  tags?: string[] | null;
};

/** What a file is, or was. Its content never changes. */
export type Version = {
  /** Where every edge has it: the id of a blob, or of a quilt's file. Null while a small file waits for others. */
  blobId?: string | null;
  /** What IPFS calls the same bytes; null if it was uploaded before that was noted, or elsewhere. */
  cid?: string | null;
  /** The declared type, else that of the file extension, else that of the first bytes. */
  contentType: string;
  /** What it cost, in FROST: 10⁻⁹ WAL. 0 if Walrus had it already. */
  costFrost: number;
  /** The epoch of Walrus at whose beginning it ends. */
  endEpoch?: number | null;
  /** About when that is. */
  endsAt?: string | null;
  /** The part of `costFrost` that is an estimate, because a publisher may have paid without reporting the cost. Omitted if 0. */
  estimatedCostFrost?: number;
  /**
   * True if that is in vain until somebody has changed something, which `problem` names. Left out where it passes by itself: a
   * publisher is busy, slow or away.
   */
  needsOperator?: boolean;
  /** When it is tried again, after `problem` kept it from being stored; null if it is not. */
  nextTryAt?: string | null;
  /** Why it is not stored yet, or never will be. */
  problem?: string | null;
  /** Which one stored it. */
  publisher?: string | null;
  /** Regions that have fetched it. */
  served: string[];
  size: number;
  /** "received", "storing", "certified", "failed" or "expired". */
  status: string;
  uploadedAt?: string | null;
  uploadedBy: string;
  /** Where it is served from, by region. */
  urls: Record<string, string>;
  /** From 1. */
  version: number;
};

/** Which version a file is to be. */
export type VersionChoice = {
  version: number;
};

/** Where events go. */
export type Webhook = {
  createdAt?: string | null;
  createdBy: string;
  /** Why it was disabled by itself; null if it was not. */
  disabledReason?: string | null;
  enabled: boolean;
  /** Types of events, such as "file.certified", or classes, such as "file.*"; none for all. */
  events: string[];
  /** Failures since then. */
  failures: number;
  id: string;
  lastSuccessAt?: string | null;
  /** Unique. */
  name: string;
  url: string;
  /** Ids of vaults: only of these; none for all. */
  vaults: string[];
  /** Messages that wait. */
  waiting: number;
};

/** What should become of a webhook: fields that are left out stay, null means all. */
export type WebhookPatch = {
  enabled?: boolean | null;
  events?: string[] | null;
  name?: string | null;
  url?: string | null;
  vaults?: string[] | null;
};

/** The new secret of a webhook. It is told here, and nowhere else. */
export type WebhookSecret = {
  secret: string;
};
