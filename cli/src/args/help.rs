//! The longer half of `--help`: what scripts rely on.

pub(crate) const PROGRAM: &str = "\
Exit codes:
  0    done
  1    failed
  2    wrong usage, configuration, ids or list
  3    the API key was refused, or may not do this
  4    the control plane cannot be reached
  5    timed out, or not complete: some node has not applied the change, does not hold what is
       pinned, failed to fetch what is preloaded, or an upload is not served everywhere
  130  interrupted while waiting; the change goes on, and its id was printed

Configuration, each from the first place that has it: flags; the profile named by --profile;
WCDN_ENDPOINT, WCDN_API_KEY, WCDN_CA_FILE; the head of ~/.config/wcdn/config.toml (or
$XDG_CONFIG_HOME/wcdn/config.toml):

  endpoint = \"https://wcdn.example:4501\"   # of several control planes: \"https://a:4501,https://b:4501\"
  api_key_file = \"key\"                 # relative to this file
  ca_file = \"ca.pem\"

  [profile.staging]
  endpoint = \"https://staging.example:4501\"
  api_key_file = \"staging-key\"

In JSON, ids and positions (\"epoch:seq\") are text, times are RFC 3339 in UTC, and what is not
known is null. Progress and errors go to standard error. NO_COLOR is respected.";

pub(crate) const API_KEY: &str = "\
A file with the API key and nothing else [env: WCDN_API_KEY, the key itself]

There is no flag for the key: a command line can be read by everybody on the machine, and stays \
in the history of the shell.";

pub(crate) const CHANGE: &str = "\
JSON: {change: {id, kind, first, last, committedAt, ids, by}}; with --wait as `wcdn receipt`.";

pub(crate) const PURGE: &str = "\
JSON: {change: {id, kind, first, last, committedAt, ids, by}}; with --wait as `wcdn receipt`.

A file of a quilt stands for its whole quilt. At most 100,000 ids in one purge. If some of them are
pinned, nothing is purged, unless by --force.

  wcdn purge --vault photos --pattern '*.png'   # what these files are is looked up when it is done
  wcdn purge --tag summer --dry-run             # says only how many blobs that would be";

pub(crate) const UPLOAD: &str = "\
JSON: {files: [{id, vault, name, version, blobId, status, problem, size, contentType, urls, served, …}],
failed: [{name, problem}]}, each file as `wcdn files show` has it; with --delete also deleted: [{id, name}]. With --dry-run:
{dryRun, files: [{name, path, size}], excluded: [path], deleted}. A summary goes to standard error.

A folder's files are named from it on, with \"/\" between: dist/app.js; with a slash at its end (dist/) from
within it: app.js. Hidden files are sent, too; links to files are followed, those to folders are not.

Patterns of --exclude are relative to each source folder. A .wcdnignore file lists more patterns, like .gitignore. Before
.git/, .env files or private keys go to an unencrypted vault, the command asks on a terminal; in a script it warns.

HTML, _redirects and _headers are sent after the other files are served. Without --wait, they are sent anyway, with a
warning, after --timeout or once a file has reported a problem for 20 seconds. A website keeps its old pages if a file
fails. --delete affects only the folder that a source is uploaded to: for dist/ that is --prefix or the whole vault, and
for dist it is dist/.

An upload of a name that is there is a new version of that file; the same bytes once more are none. The same
command goes on where it was broken off, at any control plane of the network.

Files for an encrypted vault are encrypted here. With --encrypt they go nowhere else, whatever the control plane says.

  wcdn upload dist/ --vault site --wait
  wcdn upload dist/ --vault site --exclude '*.map' --delete --dry-run
  pg_dump app | wcdn upload - --name backup.sql --vault backups";

pub(crate) const DOWNLOAD: &str = "\
JSON: {id, path, bytes}.

The nearest edge is asked, and the next one goes on where it fails. The bytes are verified against the file's digest or
blob ID before any of them is written, so --range downloads the whole file unless it is encrypted.

Without --output nothing that lies here is replaced: others chose the name.

  wcdn download photos/cat.jpg
  wcdn download films/long.mp4 --range 0-999999 -o - | ffprobe -";

pub(crate) const MEMBERS: &str = "\
JSON: {members: [{keyId, key, role, until, recipient, opens, createdAt, createdBy}]}; of add, such an object; of invite, {code,
invitation}; of invitations, {invitations: [{id, role, until, expiresAt, uses, createdBy}]}; of join, {id, vault, role}.

Roles: viewer sees files and gets them; contributor uploads, changes and trashes them, too; owner may do everything. What a key
may do at all stays with its scopes.

rm takes along the invitations that the member made or accepted, and gives an encrypted vault new keys; then it prints whom they are
sealed to, as `wcdn vaults rotate` does. JSON of both: {vault, recovery, sealedTo: [{key, recipient}]}.

  wcdn keys create ann --scope files:write --member-only      # it touches nothing but what is shared with it
  wcdn members photos add ann --role contributor --until 90d
  wcdn members photos invite                                  # for `wcdn join`, elsewhere";

pub(crate) const IDENTITY: &str = "\
JSON: {recipient, path}.

The private half is made at first use, and lies beside the configuration file. Who loses it opens no encrypted vault, until an owner
adds the new public key, or `wcdn vaults recover` is given the recovery code.";

pub(crate) const FILES: &str = "\
JSON: {files: [{id, vaultId, vault, name, tags, metadata, version, versions, blobId, status, problem, size,
contentType, cid, urls, served, endEpoch, endsAt, costFrost, estimatedCostFrost, publisher, uploadedAt, uploadedBy,
urlsByName, createdAt, changedAt, trashedAt}]}; of one file, such an object; of versions, {versions: [{version, blobId, …}]};
of trash, restore and rm, {results: [{file, id, problem}], change}. What moves a name has a change, too, by which
edges hear of it; with --wait there is only its receipt, as `wcdn receipt` has it.

status is received (the control plane has it), storing, certified (Walrus has it), failed or expired. urls
are by region, and lead to this version; urlsByName to whichever the file is. served are the regions that have
fetched it.

  wcdn files --vault photos --search cat
  wcdn files use photos/cat.jpg 2               # version 2 is what the file is again
  wcdn files mv photos/cat.jpg archive/2026/cat.jpg --wait
  wcdn files rm photos/cat.jpg --wait";

pub(crate) const VAULTS: &str = "\
JSON: {vaults: [{id, name, owner, tags, epochs, renew, maxBytes, batch, backend, encrypted, access, maxAge, site,
files, bytes, createdAt, createdBy}]}; of one vault, such an object, with a change if edges hear of it; of empty and
rm, {files, changes: [{id, kind, …}]}; with --wait as `wcdn receipt`. reserved prints {names: [{name, owner, vaultId,
reservedAt}]}, and release prints {released: [NAME]}.

The name of a renamed or deleted vault stays reserved for its owner until an operator releases it.

  wcdn vaults create photos --owner shop --epochs 10 --renew
  wcdn vaults update photos --access key --max-age 5m --wait
  wcdn keys create shop-ci --scope files:write --owner shop";

pub(crate) const LINK: &str = "\
JSON: {path, urls, until}. urls are by region; path is good on every edge.

A link is kept nowhere. `wcdn links rotate V` ends all those of a vault.

  wcdn link photos/cat.jpg --for 7d
  wcdn link films/2026/ --region eu-west      # a folder: what its pages and playlists name has the link, too";

pub(crate) const LINKS: &str = "\
JSON of rotate: {number, change: {id, kind, …}}, or with --wait as `wcdn receipt`; of secret: {secret, number}, with the
secret as 64 hexadecimal digits. docs/links.md says how links are signed by it.";

pub(crate) const RECEIPT: &str = "\
JSON: {change: {id, kind, first, last, committedAt, ids, by}, nodes: [{node, region, state,
appliedAfterMs, memoryRemoved, fillsMarked, redis, redisRemoved, readBack}], settled, complete}.

state is pending, applied, unconfirmed, fenced or lost; redis is none, removed or unreachable;
readBack is clean, stale or unknown. Times count from the commit to the arrival of the node's word.
Exits with 5 while some node has not applied the change.";

pub(crate) const BLOCKS: &str =
    "JSON: {blocks: [{id, cid, reason, by, blockedAt}]}; cid is there for content of IPFS.";

pub(crate) const IMPORT: &str = "\
JSON: {lines, ids, blocked, already, allowed, notServed: {ipfs, ipns, hashed}, damaged, damagedLines:
[{line, text, problem}], dryRun, changes: [{id, kind, first, last, committedAt, ids, by}]}.

A line has an id or a CID, /walrus/ID, /ipfs/CID, or a path or URL by which an edge, an aggregator or a gateway
serves it, and behind it a reason; or several ids. # begins a remark. A table, as spreadsheets save it, has commas, semicolons, tabs or |, and
may name its columns in the first line: id and reason (or note) are looked for. Files may be UTF-8 or UTF-16. Lines of a compact denylist that name what nobody can tell here (/ipfs/CID/PATH,
/ipns/, //HASH) are counted. !ITEM takes an id out again that a line above names; it unblocks nothing.

The list is read to its end first: if a line is damaged, nothing is sent, and the exit code is 2. What is
blocked already stays as it is, with its reason, so a run that broke off is simply made again. There
is one change for each 10,000 ids; `wcdn receipt` of the last one tells of all.";

pub(crate) const PIN: &str = "\
JSON: {change: {id, kind, first, last, committedAt, ids, by}}; with --wait {change, counts:
{requested, filling, held, degraded, overBudget, unpinned}, troubled: [{id, state, held, expected,
overBudget, failed, reason}]}.

A file of a quilt stands for its whole quilt. At most 10,000 ids in one pin. What is pinned is held
by two nodes of each region, or by the one that there is, in memory set aside for it
(cache.pinned_memory of the nodes): pins never evict each other, or anything else. It is fetched
again after it was lost, and nothing can keep it that is gone from Walrus and from every node.
Exits with 5 while not every pin is held.";

pub(crate) const PINS: &str = "\
JSON: {pins: [{id, state, held, expected, overBudget, failed, reason, note, by, pinnedAt}]}. state is
requested, filling, held, degraded or over_budget; held, overBudget and failed count nodes.";

pub(crate) const PRELOAD: &str = "\
JSON: {job: {id, begunAt, regions: [{region, wanted, done, failed, bytes}], settled, failures: [{id,
region, reason}]}}.

A file of a quilt stands for its whole quilt. At most 10,000 ids in one preload. Each blob is fetched
by one node of each region, behind what viewers ask for; the others of the region get it from there.
The control plane that was asked keeps the job for an hour: wcdn preload --job JOB shows it.
Exits with 5 if a blob failed, or not all are there yet.";

pub(crate) const NODES: &str = "\
JSON: {head, nodes: [{node, region, state, applied, confirmedAgoMs, version, hasSession, strict,
edgeUrl, cordoned, cordonReason, load: {cpu, memoryBytes, memoryLimitBytes, diskBytes,
diskFreeBytes}}]}; of cordon and uncordon, such a node. state is live, unconfirmed, fenced or lost. cpu
is thousandths of all cores; load is null if the node has told nothing of it for three seconds.
forget prints {node, forgotten}.";

pub(crate) const ALERTS: &str = "\
JSON: {alerts: [{id, rule, subject, severity, summary, value, beganAt, endedAt, told, silenced}]}; of
rules and set {rules: [{name, kind, figure, by, below, bound, for, severity, channels, enabled,
builtIn, note}]}, of figures {figures: [{name, unit, by, note}]}, of channels {channels: [{name, kind,
settings, least, enabled, problem}]}, of silences {silences: [{id, rule, subject, until, reason,
createdBy}]}, of test {delivered, answer}, which exits with 5 if it did not arrive.

  wcdn alerts set errors --above 2 --for 5m
  wcdn alerts channels set ops --kind slack url=@slack.url
  wcdn alerts silence node-lost --subject eu-west --for 2h --reason \"new disks\"";

pub(crate) const ORIGINS: &str = "\
Without a word, and for show, JSON: {revision, origins: [{name, kind, url, state, reason, since,
score, successPercent, p50Ms, probedAt, liedAt, trusted, weight, automatic, operator,
probes: [{at, asked, result, reason, tookMs}], strip: [{from, good, bad}],
regions: [{region, requests, unreachable, timedOut, refused, throttled, broken, slow, lies, bytes,
headP50Ms, headP95Ms}], changes: [{at, from, to, reason}]}]}. kind is aggregator or publisher; state
is healthy, degraded, unhealthy or ejected; score goes to 100. The 24 hours are one character each,
as high as the share of answers; regions are of about the last quarter of an hour, as edges report.
Of probe: one line {name, kind, at, asked, result, reason, tookMs} per answer.

JSON of get: {revision, origins: [{name, url, trusted}], publishers}, which set takes; weight,
ejected, reason, automatic and operator stand there where they are not the usual ones. Of set, and of
whatever changes one: {change: {…}, pool: {…}}; with --wait as `wcdn receipt`. Of refresh: {change,
added, removed, altered, skipped}.

set names the revision it was made from: if another change came between, nothing is changed. Changes
of one origin are made anew in that case, and what others did to others stays.";

pub(crate) const EVENTS: &str = "\
JSON, one line per event: {position, committedAt, kind, all, ids, revision}. kind is purge, block,
unblock, pin, unpin, origins, key, certified (Walrus has what was uploaded), names (where names lead
changed), barrier or unknown.

With --follow it goes on after the connection was lost, and leaves out nothing.";

pub(crate) const EXPLAIN: &str = "\
JSON: {id, blocked, pinned, nodes: [{node, region, unanswered, holding: {tier, blocked, pinned,
length, verified, contentType, token, removed, fetchedAt, applied}, pin: {state, reason}}]}. tier is
memory, redis, filling, or null if the node holds nothing; verified is full, attested or origin; the
state of a pin is filling, held, over_budget or failed, and pin is null where it is not to be held.

A node serves what it holds if the token, the position known when the bytes were fetched, reaches
that of the latest removal.";

pub(crate) const STATUS: &str = "\
JSON: {endpoint, version, head, floorSeq, nodesLive, committee: {epoch, nodes, leftOut, ageMs,
problem}, checksByProof, checksById}. committee is null if edges are told of no storage nodes; its
epoch is 0 if it is not known, and problem says why it could not be read the last time.

Edges check a blob by hashes that storage nodes give, or, in much longer, by computing its id.";

pub(crate) const KEYS: &str = "\
JSON: {keys: [{id, name, scopes, vaults, owners, networks, perMinute, expiresAt, maxFile, maxBytes,
uploadedBytes, createdAt, createdBy,
rotatedAt, rotateEveryDays, endsIfNotRotated, rotateAt, previousUntil, revokedAt, usedAt, usedFrom}]}; of
one key, such an object; of one that was made or rotated, {key, about}.

A key with vaults or owners may touch these vaults, those of these owners, and nothing else.

Scopes: analytics:read audit:read blocks:read blocks:write cache:preload cache:purge cache:purge_all
cache:read events:read files:read files:upload files:write
hooks:admin keys:admin nodes:admin nodes:read
origins:read origins:write pins:read pins:write, and * for all. To write is to read. No key gives what
it does not have itself.";

pub(crate) const HOOKS: &str = "\
JSON: {hooks: [{id, name, all, force, createdAt, createdBy, usedAt}]}; of one that was made, {path,
secret, hook}.

POST {\"ids\": [...]}, {\"all\": true} or {\"vault\": NAME} to the path on the control plane's REST port, signed as Standard
Webhooks say: webhook-id, webhook-timestamp (Unix seconds, five minutes off at most), and
webhook-signature: v1,BASE64 of HMAC-SHA-256 over id.timestamp.body, with the secret after whsec_ as
base64. The same webhook-id is one change.";

pub(crate) const STATS: &str = "\
JSON: {total, before, points: [{at, figures}], stepS, completeUntil}, each with {requests, memoryHits, redisHits, misses,
redirects, clientErrors, serverErrors, bytes, originBytes, p50Us, p95Us, p99Us, uploads, uploadBytes, apiCalls, viewers}; with
--top {top: [{name, requests, bytes, file}]}; with --usage {month, usages: [{owner, vault, requests, bytes, uploads, uploadBytes,
costFrost, estimatedCostFrost, storedBytes}], completeUntil};
with --live a line {at, total, nodes: [{node, region, figures}]} each second.

Edges tell every ten seconds. Referrers, countries and statuses are known of one in 64 requests.

  wcdn stats --from 7d --region eu-west
  wcdn stats --day yesterday
  wcdn stats --usage 2026-12 --csv > december.csv";

pub(crate) const WEBHOOKS: &str = "\
JSON: {webhooks: [{id, name, url, events, vaults, enabled, disabledReason, createdAt, createdBy,
lastSuccessAt, failures, waiting}]}; of one, such an object; of one that was made, {secret, webhook}; of
rotate, {secret}; of send, {webhooks}; of deliveries, test and resend, {deliveries: [{id, event, state,
tries, createdAt, nextTryAt, triedAt, tookMs, status, body, answer, problem}]}.

test ends with 5 if the receiver did not answer 2xx. docs/webhooks.md lists the events, and how a
signature is checked.";

pub(crate) const AUDIT: &str = "\
JSON: {entries: [{seq, at, class, action, outcome, keyId, keyName, address, requestId, target, count,
detail}]}; verify: {first, last, hash, issuerKey, isKeyGiven}.

Each entry holds the hash of the one before, so that none can be changed, removed or moved unnoticed;
an export without a filter ends with how far the chain reaches, signed by the control plane. Keep the
end that verify prints: a later export must go on from there (--after).";
