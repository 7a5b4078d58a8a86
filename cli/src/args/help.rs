//! The sections of `--help` that follow the options: examples, file formats and JSON output.
//!
//! Clap wraps long lines and keeps their indentation, so each paragraph is one line.

/// Formats the "Examples:" section. Further sections can be appended to the result.
pub(super) fn examples(lines: &[&str]) -> String {
    format!("Examples:\n  {}\n\n", lines.join("\n  "))
}

pub(super) const PROGRAM: &str = "\
Exit codes:
  0    success
  1    failure
  2    invalid arguments, configuration, IDs or input list
  3    the API key was rejected, or lacks permission
  4    the control plane is unreachable
  5    timed out or incomplete: a change, pin, preload or upload has not reached every edge
  130  interrupted while waiting; the operation continues, and its change ID was printed

Configuration:
  `wcdn login` writes ~/.config/wcdn/config.toml (or $XDG_CONFIG_HOME/wcdn/config.toml). Each setting comes from the first \
  of these sources that defines it:

    1. Command-line flags
    2. The profile selected with --profile
    3. WCDN_ENDPOINT, WCDN_API_KEY and WCDN_CA_FILE
    4. The login saved by `wcdn login`, unless another profile or endpoint is selected
    5. The top level of the configuration file

  Relative paths in config.toml start from the folder that contains it. For example:

    ca_file = \"ca.pem\"

    [profile.staging]
    endpoint = \"https://a.example.com:4501,https://b.example.com:4501\"
    api_key_file = \"staging-key\"

Values and output:
  Write durations as 30s, 5m, 2h or 7d, and timestamps as 2026-12-31T14:00:00Z or 2026-12-31. Sizes are powers of 1,024, \
  so 500GB means 500 GiB; the command prints that reading on standard error. In JSON output, IDs and event \
  log positions are strings, timestamps are RFC 3339 in UTC, and unknown values are null. Progress and errors go to standard \
  error. Set NO_COLOR to disable color.";

pub(super) const LOGIN: &str = "\
JSON output:
  {profile, endpoint, keyName, path}, and for a session also `session`, as in `wcdn team sessions list`";

pub(super) const LOGOUT: &str = "\
JSON output:
  {profile, removed}";

pub(super) const CHANGE: &str = "\
JSON output:
  {change: {id, kind, first, last, committedAt, ids, by}}
  With --wait, the output is the same as for `wcdn edges receipt`.";

pub(super) const UPLOAD: &str = "\
JSON output:
  {files: [{id, vault, name, version, blobId, status, problem, size, contentType, urls, served, …}], failed: [{name, problem}]}
  With --delete, the output also has deleted: [{id, name}].
  With --dry-run: {dryRun, files: [{name, path, size}], excluded: [path], deleted, risks: [{kind, subject, message, field, value}]}
  The flag --FIELD VALUE accepts a risk. A real upload has `risks` only if you accepted any at the prompt.

  `wcdn files --help` describes the fields of a file. The summary goes to standard error.";

pub(super) const DOWNLOAD: &str = "\
JSON output:
  {id, path, bytes}";

pub(super) const FILES: &str = "\
JSON output:
  A file: {id, vaultId, vault, name, tags, metadata, version, versions, blobId, status, problem, size, contentType, cid, urls, \
  served, endEpoch, endsAt, costFrost, estimatedCostFrost, publisher, uploadedAt, uploadedBy, urlsByName, createdAt, changedAt, \
  trashedAt, url, blobUrl}
  list: {files: [FILE]}
  versions: {versions: [{version, blobId, …}]}
  trash, restore, delete: {results: [{file, id, problem}], change}

  Commands that affect what a file's URL serves also print the change that was sent to the edges. With --wait, commands that \
  send a change print the same output as `wcdn edges receipt`.

  A file's `status` is received (by the control plane), storing, certified (stored on Walrus), failed or expired. `urls` has \
  one URL per region for this exact version of the file. `urlsByName` has the URLs that always serve the file's current \
  version. `served` lists the regions that have fetched the file. `endEpoch` is the Walrus epoch in which the file's storage \
  expires. `url` and `blobUrl` are the named URL and the blob URL to share. Each is omitted if edges would reject it.";

pub(super) const VAULTS: &str = "\
JSON output:
  A vault: {id, name, owner, tags, epochs, renew, maxBytes, batch, backend, encrypted, access, maxAge, site, compress, repack, \
  resizeImages, strictImages, allowedReferrers, hideOldVersions, files, bytes, createdAt, createdBy}
  list: {vaults: [VAULT]}
  empty, delete: {files, changes: [{id, kind, …}]}
  rotate: {vault, recovery, sealedTo: [{key, recipient}]}
  reserved: {names: [{name, owner, vaultId, reservedAt}]}
  release: {released: [NAME]}

  If a vault update must be sent to the edges, the output also has a `change` field. With --wait, such a vault update prints \
  the same output as `wcdn edges receipt`.";

pub(super) const MEMBERS: &str = "\
JSON output:
  A member: {keyId, key, role, until, recipient, opens, createdAt, createdBy}
  list: {members: [MEMBER]}
  delete, in an encrypted vault: {vault, recovery, sealedTo: [{key, recipient}]}";

pub(super) const INVITATIONS: &str = "\
JSON output:
  create: {code, invitation}
  list: {invitations: [{id, role, until, expiresAt, uses, createdAt, createdBy}]}";

pub(super) const JOIN: &str = "\
JSON output:
  {id, vault, role}";

pub(super) const IDENTITY: &str = "\
JSON output:
  {recipient, path}";

pub(super) const LINK: &str = "\
JSON output:
  {path, url, urls, until, public, covers, coveredPath, image}

  `url` is the signed URL to share, and `urls` has one per region. `path` is the signed URL without its host, \
  and works on every edge. `covers` is \"file\", \"folder\" or \"vault\". If the vault is `public`, the URL does not \
  expire, and `until` is null.";

pub(super) const LINKS: &str = "\
JSON output:
  rotate: {number, change: {id, kind, …}}; with --wait, the same as for `wcdn edges receipt`
  secret: {secret, number}; the secret has 64 hexadecimal digits";

pub(super) const IMPORT_TUSKY: &str = "\
JSON output:
  {import: {id, publisher, vaultPrefix, dryRun, state, problem, linked, copied, known, failed, left: {files, bytes}, begunAt, \
  endedAt, begunBy}, failures: [{id, vault, name, problem}]}";

pub(super) const IMPORT_LIST: &str = "\
List format:
  The list is a table, such as the one that `wcdn vaults export --list` writes. Cells are separated by commas, semicolons, \
  tabs or \"|\". The file name column can be titled name, path or file, the ID column id or url, and the content type column \
  type. Without a header row, columns are recognized by their content. A line that starts with # is a comment, unless one of \
  its cells is an ID or a column header.

  An ID is a blob, quilt, patch or Sui object ID, or the URL of the content on an aggregator. A blob without a name is named \
  after its ID. A quilt's name selects one of its files; a name that ends with / is the folder for all of them.

  The list can also be the JSON of a publisher, the walrus CLI, Mysten's SDK or /v1/quilts/ID/patches, or the output of \
  `site-builder sitemap`.

JSON output:
  {files: [{name, id, size}], failures: [{name, problem}], dryRun, renewalCostFrost}

  `renewalCostFrost` estimates the cost, in FROST (billionths of a WAL), of renewing the imported files' storage. \
  `renewalCostFrost` appears only if the vault has --renew set and a renewal is due.";

pub(super) const EXPORT: &str = "\
List columns:
  vault, name, version, current, status, blobId, size, contentType, tags, metadata, uploadedAt, uploadedBy, endEpoch, endsAt, \
  fileId, encryption, parts

JSON output with --catalog:
  {files, incompleteFiles, endEpoch, validUntil, filesWithoutExpiry}";

pub(super) const IMPORT_CATALOG: &str = "\
JSON output:
  {imported, unchanged, failed, vaultCreated, dryRun, renewalCostFrost}";

pub(super) const RECEIPT: &str = "\
JSON output:
  {change: {id, kind, first, last, committedAt, ids, by}, nodes: [{node, region, state, appliedAfterMs, memoryRemoved, \
  fillsMarked, redis, redisRemoved, readBack}], settled, complete}

  An edge's `state` is one of:
    pending      The edge has not confirmed the change yet
    applied      The change is in effect on the edge
    unconfirmed  The edge is out of contact, but still serves public content
    fenced       The edge is out of contact, and has stopped serving content
    lost         The edge is offline or unreachable

  `redis` is the result of removing the content from Redis: none, removed or unreachable. `readBack` is the result of checking \
  the cache afterwards: clean (no copy left), stale (a copy remains, but is not served) or unknown (the check failed). \
  `appliedAfterMs` is the time from when the change was saved until the edge confirmed it.";

pub(super) const BLOCKS: &str = "\
JSON output:
  {blocks: [{id, cid, reason, by, blockedAt}]}

  `cid` is set only for blocked IPFS content.";

pub(super) const DENYLIST: &str = "\
List format:
  Each line of a denylist has either several IDs, or one item and an optional reason. A denylist item is VAULT/NAME, an ID, a CID, \
  /walrus/ID, /ipfs/CID, or the content's path or URL on an edge, aggregator or gateway. # starts a comment. A line of the \
  form !ITEM cancels an earlier line for that item, but does not remove an existing block. Put a name or \
  URL in double quotes if a reason follows it.

  If the denylist is a table, its cells are separated by commas, semicolons, tabs or \"|\". An optional header row can name \
  the columns id and reason (or note). The denylist file can be UTF-8 or UTF-16.

  Compact denylist rules of the forms /ipfs/CID/PATH, /ipns/… and //HASH are not supported, so the import counts and skips \
  them.

JSON output:
  {lines, ids, blocked, already, allowed, notServed: {ipfs, ipns, hashed}, damaged, damagedLines: [{line, text, problem}], \
  dryRun, changes: [{id, kind, first, last, committedAt, ids, by}]}";

pub(super) const PIN: &str = "\
JSON output:
  {change: {id, kind, first, last, committedAt, ids, by}}
  With --wait: {change, counts: {requested, filling, held, degraded, overBudget, unpinned}, troubled: [{id, state, held, \
  expected, overBudget, failed, reason}]}";

pub(super) const PINS: &str = "\
JSON output:
  {pins: [{id, state, held, expected, overBudget, failed, reason, note, by, pinnedAt}]}

  A pin's `state` is requested, filling, held, degraded or over_budget, as described under --state. `held` counts the edges \
  that have cached the blob, `overBudget` those without enough memory for it, and `failed` those that could not fetch it.";

pub(super) const PRELOAD: &str = "\
JSON output:
  {job: {id, begunAt, regions: [{region, wanted, done, failed, bytes}], settled, failures: [{id, region, reason}]}}";

pub(super) const NODES: &str = "\
JSON output:
  An edge: {node, region, state, applied, confirmedAgoMs, version, hasSession, strict, edgeUrl, cordoned, cordonReason, load: \
  {cpu, memoryBytes, memoryLimitBytes, diskBytes, diskFreeBytes, cacheBytes, cacheLimitBytes, connections, uptimeS}, \
  diskCache: {state, error, capacityBytes, usedBytes}}
  list: {head, nodes: [EDGE]}
  delete: {node, forgotten}

  An edge's `state` is one of:
    live         The edge is in contact with the control plane
    unconfirmed  The edge is out of contact, but still serves public content
    fenced       The edge is out of contact, and has stopped serving content
    lost         The edge is offline or unreachable

  `cpu` ranges from 0 to 1000, where 1000 means that all cores are busy. `load` is null if the edge has not reported its load \
  for three seconds. `diskCache` is also null if the edge has no disk cache. Its `state` is loading, ready, locked (in use by \
  another process) or failing.";

pub(super) const ALERTS: &str = "\
JSON output:
  list: {alerts: [{id, rule, subject, severity, summary, value, beganAt, endedAt, told, silenced}]}
  acknowledge: {losses: [{vault, files, lastExpiredAt}]}
  rules: {rules: [{name, kind, figure, by, below, bound, for, severity, channels, enabled, builtIn, note}]}
  metrics: {figures: [{name, unit, by, note}]}
  channels: {channels: [{name, kind, settings, least, enabled, problem}]}
  silences: {silences: [{id, rule, subject, until, reason, createdBy}]}
  channels test: {delivered, answer}

  In the JSON output, `figure` is the metric, `bound` is the threshold, `least` is the minimum severity, and `told` lists the \
  notified channels.";

pub(super) const ORIGINS: &str = "\
JSON output:
  list, show: {revision, origins: [{name, kind, url, state, reason, since, score, successPercent, p50Ms, probedAt, \
  liedAt, trusted, weight, automatic, operator, probes: [{at, asked, result, reason, tookMs}], strip: [{from, good, bad}], \
  regions: [{region, requests, unreachable, timedOut, refused, throttled, broken, slow, lies, bytes, headP50Ms, headP95Ms}], \
  changes: [{at, from, to, reason}]}]}
  probe, one line per result: {name, kind, at, asked, result, reason, tookMs}
  export: {revision, origins: [{name, url, trusted}], publishers}
  refresh: {change, added, removed, altered, skipped}
  Other subcommands: {change: {…}, pool: {…}}; with --wait, the same as for `wcdn edges receipt`

  An origin's `kind` is aggregator (for reads) or publisher (for uploads). An origin's `state` is healthy, degraded, unhealthy \
  or ejected (taken out of service). `wcdn origins export` includes the fields `weight`, `ejected`, `reason`, `automatic` and \
  `operator` only if they differ from their defaults.";

pub(super) const EVENTS: &str = "\
Log positions:
  A position in the event log has the form LOG_EPOCH:SEQ, such as 1:42. LOG_EPOCH is the generation number of the event log, \
  and is unrelated to Walrus storage epochs. SEQ is the event's sequence number.

JSON output:
  One line per event: {position, committedAt, kind, all, ids, revision}

  An event's `kind` is one of:
    purge, block, unblock, pin, unpin
    origins    The list of origins changed
    key        An API key changed
    certified  An upload was stored on Walrus
    names      The file names that edges serve changed
    barrier    A test event from `wcdn edges ping`
    unknown    An event type that this CLI does not recognize";

pub(super) const EXPLAIN: &str = "\
JSON output:
  {id, blocked, pinned, restriction, nodes: [{node, region, unanswered, holding: {tier, partial, blocked, pinned, length, verified, contentType, \
  token, removed, fetchedAt, applied}, pin: {state, reason}}], explanation: {url, status, code, reason, summary, notes, edge, site, \
  deploy, vault, file, version, rule, redirects: [{url, status, rule}], fixes: [{description, command, url}], fetches}}

  `explanation` is omitted for an ID. The other fields are omitted if no cache status is available.

  `tier` shows where the edge has cached the content: memory, disk, redis, filling (being fetched) or null (not cached). \
  `partial` is true if the disk holds only some ranges of the content. `verified` \
  is full (this edge verified the content), attested (another edge did) or origin (not verified). `pin` is null unless the \
  edge was chosen to hold a pinned copy. `pin.state` is filling (being fetched), held (cached), over_budget (not enough \
  capacity) or failed.

  `token` is the position in the event log at which the edge fetched the content. `removed` is the event log position of the \
  content's latest purge. An edge does not serve a cached copy that it fetched before the latest purge.";

pub(super) const STATUS: &str = "\
JSON output:
  {endpoint, version, head, floorSeq, nodesLive, committee: {epoch, nodes, leftOut, ageMs, problem}, checksByProof, checksById, \
  backups: {state, summary, catalogAt, snapshotAt}, \
  jobs: [{name, controlPlane, problem, failingForMs, lastSuccessAt, lastError, lastErrorAt, backlogMs, backlogItems}], \
  health: {state, summary, serving, funding, backups, jobs, fundedUntil}}

  Each of the four answers in `health` is {state, summary, details}. Its state is ok, unknown, warning or critical, and \
  `health.state` is the worst of them. The exit status does not depend on it.

  `backups.state` is off, pending, ok or failing. A job is failing if its `problem` is not empty.

  `head` is the position of the latest event in the event log, as LOG_EPOCH:SEQ (log generation and sequence number). \
  `committee.epoch` is the current Walrus epoch, or 0 if unknown. Walrus epochs are unrelated to the event log's LOG_EPOCH.

  `committee` describes the current Walrus storage nodes, and is null if the control plane sends no list of storage nodes to \
  the edges. `committee.problem` is the error from the last attempt to fetch the list of storage nodes.

  `checksByProof` counts the blobs that edges verified with hashes from storage nodes. `checksById` counts the blobs that \
  edges verified by recomputing the blob ID, which is much slower.";

pub(super) const KEYS: &str = "\
JSON output:
  A key: {id, name, scopes, vaults, owners, networks, perMinute, expiresAt, maxFile, maxBytes, uploadedBytes, createdAt, \
  createdBy, rotatedAt, rotateEveryDays, endsIfNotRotated, rotateAt, previousUntil, revokedAt, usedAt, usedFrom}
  list: {keys: [KEY]}
  create, rotate: {key: SECRET, about: KEY}
  delete --dry-run: {stops: [ITEM], remains: [ITEM], truncated, historyStartsAt, transfer}
  An item: {kind, name, description, command, expiresAt}
  transfer: {webhooks, disabledWebhooks, hooks}";

pub(super) const SCOPES: &str = "\
Scopes:
  analytics:read    View traffic statistics and alerts
  audit:read        View and export the audit log
  blocks:read       List blocked content
  blocks:write      Block and unblock content
  cache:preload     Preload content
  cache:purge       Purge content
  cache:purge_all   Purge the entire cache
  cache:read        Inspect caches, receipts and preloads
  events:read       View the event log
  files:read        List and download files, and create signed URLs
  files:upload      Upload files, without reading or managing them
  files:write       Upload and manage files, vaults and members
  hooks:admin       Manage purge hooks and webhooks
  keys:admin        Manage API keys
  nodes:admin       Manage edges and alerts, and run diagnostics
  nodes:read        List edges, and view the control plane's status
  origins:read      View origins
  origins:write     Manage origins
  pins:read         List pins
  pins:write        Pin and unpin content
  sites:deploy      Deploy and roll back existing sites
  sites:preview     Deploy previews of existing sites
  *                 All scopes

  A write scope includes the matching read scope. You can grant only permissions that your own API key has.";

pub(super) const HOOKS: &str = "\
JSON output:
  list: {hooks: [{id, name, all, force, createdAt, createdBy, usedAt}]}
  create: {path, secret, hook}";

pub(super) const HOOK_REQUESTS: &str = "\
Calling a hook:
  POST {\"ids\": [...]}, {\"all\": true} or {\"vault\": NAME} to the hook's path on the control plane's HTTP port. Sign each \
  purge request with these headers, from the Standard Webhooks specification:

    webhook-id         Unique request ID; repeating an ID does not purge again
    webhook-timestamp  Unix time in seconds, within five minutes of the current time
    webhook-signature  \"v1,\" followed by the base64 HMAC-SHA-256 of ID.TIMESTAMP.BODY

  The HMAC key is the base64-decoded part of the hook's secret after \"whsec_\".";

pub(super) const STATS: &str = "\
JSON output:
  Metrics (in total, before and figures): {requests, memoryHits, redisHits, misses, redirects, clientErrors, serverErrors, bytes, \
  originBytes, p50Us, p95Us, p99Us, uploads, uploadBytes, apiCalls, viewers, diskHits, failedTransfers}
  Default: {total, before, points: [{at, figures}], stepS, completeUntil}
  With --top: {top: [{name, requests, bytes, file, site, path, status, sampled}]}
  With --usage: {month, usages: [{owner, vault, requests, bytes, uploads, uploadBytes, costFrost, estimatedCostFrost, \
  storedBytes}], completeUntil}
  With --live, one line per second: {at, total, nodes: [{node, region, figures, load, diskCache}]}";

pub(super) const WEBHOOKS: &str = "\
JSON output:
  A webhook: {id, name, url, events, vaults, enabled, disabledReason, createdAt, createdBy, lastSuccessAt, failures, waiting}
  list: {webhooks: [WEBHOOK]}
  create: {secret, webhook}
  rotate: {secret}
  send: {webhooks}
  deliveries, test, resend: {deliveries: [{id, webhookId, event, state, tries, createdAt, nextTryAt, triedAt, tookMs, status, body, answer, \
  problem}]}";

pub(super) const AUDIT: &str = "\
JSON output:
  list: {entries: [{seq, at, class, action, outcome, keyId, keyName, address, requestId, target, targetName, count, detail, previous, hash}]}
  verify: {first, last, hash, issuerKey, isKeyGiven}";

pub(super) const DOCTOR: &str = "\
JSON output:
  {ok, checks: [{name, subject, status, message, nextStep}]}

  A check's `status` is pass, warn or fail.";

pub(super) const DOCTOR_WALRUS: &str = "\
JSON output:
  {ok, version, network, startedAt, fullNode, aggregator, publisher, spentFrost,
   cases: [{name, status, assumption, source, result}]}

  A case's `status` is pass, skip or fail.";
