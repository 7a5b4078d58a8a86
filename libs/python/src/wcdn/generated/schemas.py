"""What is sent and answered: dictionaries, with the names that JSON has.

Written by generate.py from docs/openapi.json: change that, and run it.
"""

from __future__ import annotations

from typing import Any, Generic, Literal, NotRequired, TypeAlias, TypedDict, TypeVar

Item = TypeVar("Item")


class Page(TypedDict, Generic[Item]):
    """A page of a list."""

    items: list[Item]
    next: NotRequired[str | None]
    """What to send as `cursor` for the next page; None on the last one."""


class Acceptance(TypedDict):
    """Who accepts an invitation."""

    recipient: NotRequired[str | None]
    """Their public key (age, X25519), for vaults that are encrypted."""


class Alert(TypedDict):
    """Something is wrong, or was."""

    beganAt: NotRequired[str | None]
    endedAt: NotRequired[str | None]
    """Null while it goes on."""
    id: str
    rule: str
    severity: str
    """ "notice", "warning" or "critical"."""
    silenced: bool
    subject: NotRequired[str | None]
    """What it is of, such as a node or a region; null for all."""
    summary: str
    told: list[str]
    """Channels that were told."""
    value: float


class AlertChannel(TypedDict):
    """Where alerts go."""

    enabled: NotRequired[bool]
    kind: str
    """ "slack", "discord", "email", "sms", "pagerduty" or "webhook"."""
    least: NotRequired[str]
    """It hears of alerts as severe as this."""
    name: str
    problem: NotRequired[str | None]
    """Why nothing arrives there; null if it does."""
    settings: dict[str, str]
    """By what it needs (`/docs/alerts`). "…" stands for a secret, and leaves it as it is."""


AlertRule = TypedDict(
    "AlertRule",
    {
        # Whether what is below the bound is wrong.
        "below": "NotRequired[bool]",
        "bound": "float",
        # Whether it is as it came with the program.
        "builtIn": "NotRequired[bool]",
        # For each "region" or "node" by itself, say; empty for all together.
        "by": "NotRequired[str]",
        # Names of channels; none for all.
        "channels": "NotRequired[list[str]]",
        "enabled": "NotRequired[bool]",
        # One of those that the list of rules names; of a pattern, an action of the audit log.
        "figure": "str",
        # For how long it must be so; of a pattern, within which time there are so many; of a trend, how soon it would be.
        "for": "NotRequired[str | None]",
        # "threshold", "anomaly", "trend" or "pattern".
        "kind": "str",
        "name": "str",
        # What to do about it.
        "note": "NotRequired[str]",
        # "notice", "warning" or "critical".
        "severity": "NotRequired[str]",
    },
)
"""When something is wrong."""


class AlertRules(TypedDict):
    """Every rule, and what rules may be on."""

    figures: list[Figure]
    items: list[AlertRule]


AuditEntry = TypedDict(
    "AuditEntry",
    {
        # Such as "purge" or "key.rotate".
        "action": "str",
        # From where; null if it was the program itself.
        "address": "NotRequired[str | None]",
        "at": "NotRequired[str | None]",
        # "authentication", "operation" or "system".
        "class": "str",
        # How many such things the entry stands for.
        "count": "int",
        # More: what it was before and after, why it was refused.
        "detail": "dict[str, Any]",
        # BLAKE3 of that and of all of the above.
        "hash": "str",
        "keyId": "NotRequired[str | None]",
        "keyName": "NotRequired[str | None]",
        # "done", "refused" or "failed".
        "outcome": "str",
        # The hash of the entry before.
        "previous": "str",
        "requestId": "NotRequired[str | None]",
        # From 1, without gaps.
        "seq": "int",
        # What it was done to.
        "target": "NotRequired[str | None]",
    },
)
"""Who did what."""


class Blob(TypedDict):
    """What is known of a blob."""

    blocked: bool
    contentType: NotRequired[str | None]
    id: str
    length: NotRequired[int | None]
    """Bytes, as far as a node knows them."""
    pinned: bool
    regions: list[str]
    """Regions in which a node holds it in memory or has it in Redis."""
    verified: NotRequired[str | None]
    """ "full", "attested" or "origin": the best that a node has."""


class Block(TypedDict):
    """An id that is withheld."""

    blockedAt: NotRequired[str | None]
    by: str
    cid: NotRequired[str | None]
    """What it is called, if it is of IPFS."""
    id: str
    """What edges know it by."""
    reason: NotRequired[str | None]


Cell = TypedDict(
    "Cell",
    {
        "bad": "int",
        "from": "NotRequired[str | None]",
        "good": "int",
    },
)
"""A quarter of an hour of probes."""


class Change(TypedDict):
    """A change in the log."""

    by: str
    """The name of the API key."""
    committedAt: NotRequired[str | None]
    first: NotRequired[str | None]
    """Its first event."""
    id: str
    """By which its receipt is found."""
    ids: int
    """Ids that it names; 0 for everything."""
    kind: str
    """What was asked for."""
    last: NotRequired[str | None]
    """Its last event."""


class Changed(TypedDict):
    """A change that was made."""

    change: Change


class Version(TypedDict):
    """What a file is, or was. Its content never changes."""

    blobId: NotRequired[str | None]
    """Where every edge has it: the id of a blob, or of a quilt's file. Null while a small file waits for others."""
    cid: NotRequired[str | None]
    """What IPFS calls the same bytes; null if it was uploaded before that was noted, or elsewhere."""
    contentType: str
    """The declared type, else that of the file extension, else that of the first bytes."""
    costFrost: int
    """What it cost, in FROST: 10⁻⁹ WAL. 0 if Walrus had it already."""
    endEpoch: NotRequired[int | None]
    """The epoch of Walrus at whose beginning it ends."""
    endsAt: NotRequired[str | None]
    """About when that is."""
    estimatedCostFrost: NotRequired[int]
    """The part of `costFrost` that is an estimate, because a publisher may have paid without reporting the cost. Omitted if 0."""
    needsOperator: NotRequired[bool]
    """True if that is in vain until somebody has changed something, which `problem` names. Left out where it passes by itself: a
    publisher is busy, slow or away.
    """
    nextTryAt: NotRequired[str | None]
    """When it is tried again, after `problem` kept it from being stored; null if it is not."""
    problem: NotRequired[str | None]
    """Why it is not stored yet, or never will be."""
    publisher: NotRequired[str | None]
    """Which one stored it."""
    served: list[str]
    """Regions that have fetched it."""
    size: int
    status: str
    """ "received", "storing", "certified", "failed" or "expired"."""
    uploadedAt: NotRequired[str | None]
    uploadedBy: str
    urls: dict[str, str]
    """Where it is served from, by region."""
    version: int
    """From 1."""


class File(Version):
    """A file, with the version that it is."""

    changedAt: NotRequired[str | None]
    createdAt: NotRequired[str | None]
    id: str
    metadata: dict[str, str]
    name: str
    """ "/" stands between folders. Unique in its vault."""
    tags: list[str]
    trashedAt: NotRequired[str | None]
    """When it was put into the trash."""
    urlsByName: dict[str, str]
    """Where its name leads to it, by region, for whoever may follow it: to the version that it is, or the latest one before that
    which Walrus has. None in the trash.
    """
    vault: str
    """The name of its vault."""
    vaultId: str
    versions: int
    """How many there are."""


class ChangedFile(File):
    """A file that was changed."""

    change: NotRequired[Change | None]


class Vault(TypedDict):
    """A vault: whose its files are, and what is true of all of them."""

    access: str
    """Who gets its files by their names, below `/cdn/n/` of every edge: "public", "key" (who shows a key that may read them, or has
    a link) or "private" (who has a link).
    """
    backend: NotRequired[str | None]
    """The Tusky endpoint that stores its files; null for publishers of Walrus."""
    batch: bool
    """Whether small files share a blob."""
    bytes: int
    """Of all versions."""
    createdAt: NotRequired[str | None]
    createdBy: str
    encrypted: bool
    """Whether its files are encrypted before they come."""
    epochs: NotRequired[int | None]
    """For how many epochs files are stored, unless an upload says something else; null for as many as the control
    plane is configured to.
    """
    files: int
    """Those in the trash included."""
    id: str
    maxAge: int
    """For how many seconds browsers keep what they got by a name, without asking whether it is another version."""
    maxBytes: NotRequired[int | None]
    """Bytes that all versions in it may have together; null for no limit."""
    name: str
    """Unique."""
    owner: str
    """Whose it is: a name that keys are bound to."""
    renew: bool
    """Whether current versions are stored again before their end."""
    site: bool
    """Whether it is a website: folders show their `index.html`, and `_redirects` and `_headers` are heeded."""
    tags: list[str]


class ChangedVault(Vault):
    """A vault that was changed."""

    change: NotRequired[Change | None]


class Check(TypedDict):
    """The result of one check."""

    message: str
    """What the check found."""
    name: str
    """The kind of check, such as `read` or `certificate`."""
    nextStep: NotRequired[str | None]
    """What the operator should do; null when the check passed."""
    status: CheckStatus
    subject: NotRequired[str | None]
    """The node, region or origin that was checked; null for the whole deployment."""


CheckStatus: TypeAlias = "Literal[\"pass\", \"warn\", \"fail\"]"
"""The outcome of a check."""


class Committee(TypedDict):
    """The storage nodes of the Walrus network, by whose hashes edges check blobs."""

    ageMs: int
    """Since they were read, or since the file was written."""
    epoch: int
    """Of the network; 0 if it is not known."""
    leftOut: int
    """Those that cannot, for what is said of them makes no sense."""
    nodes: int
    """Those that can be asked; 0 if none was ever read."""
    problem: str
    """Why they could not be read the last time; empty if they were."""


class Copies(TypedDict):
    """Sealed copies of private halves."""

    copies: list[SealedCopy]


class CordonReason(TypedDict):
    """Why a node takes viewers, or none."""

    reason: NotRequired[str]


class DailyReport(TypedDict):
    """A day in a few words."""

    before: Figures
    """Of the day before."""
    contents: list[Top]
    """What was asked for most."""
    day: str
    total: Figures
    vaults: list[Top]


class DamagedLine(TypedDict):
    """A line that makes no sense."""

    number: int
    """From 1."""
    problem: str
    """What is wrong with it."""
    text: str
    """How it begins."""


class DeletedFiles(TypedDict):
    """What became of some files that were to be deleted."""

    purge: NotRequired[Change | None]
    results: list[FileResult]
    running: NotRequired[bool]
    """True if the operation continues in the background. Its receipt stays pending until it has finished."""


class Delivery(TypedDict):
    """What became of an event at a webhook."""

    answer: NotRequired[str | None]
    """How the last answer began."""
    body: dict[str, Any]
    """What was sent."""
    createdAt: NotRequired[str | None]
    event: str
    id: str
    """The same for each try: `webhook-id`."""
    nextTryAt: NotRequired[str | None]
    """Null once it has left, and while an earlier one about the same file or key has not."""
    problem: NotRequired[str | None]
    """Why the last try was none that counts."""
    state: str
    """ "waiting", "delivered" or "failed"."""
    status: NotRequired[int | None]
    """Of the last answer; null if there was none."""
    tookMs: int
    triedAt: NotRequired[str | None]
    tries: int
    webhookId: str


Denylist: TypeAlias = "str"
"""Lines of ids, each with a reason or without."""


class DiagnoseRequest(TypedDict):
    """Options for a run of the checks."""

    blobId: NotRequired[str]
    """ID of the blob to read, at most 16 MiB. Defaults to `health.known_blob`, or to the public network's test blob."""


class Diagnosis(TypedDict):
    """The results of all checks."""

    checks: list[Check]
    ok: bool
    """Whether no check failed. Warnings do not count as failures."""


class Emptied(TypedDict):
    """Files that were deleted with all their versions, and what has edges forget them."""

    changes: list[Change]
    """The receipt of the last change covers all files."""
    files: int
    running: NotRequired[bool]
    """True if the operation continues in the background. Its receipt stays pending until it has finished."""


class ErrorBody(TypedDict):
    """What every error of WCDN has."""

    code: str
    """Stable."""
    fields: NotRequired[list[FieldProblem]]
    """The fields that are wrong."""
    message: str
    """For people."""
    requestId: str
    """By which the request is found in logs."""


class Explanation(TypedDict):
    """What every live node holds of an id, and why."""

    blocked: bool
    id: str
    nodes: list[NodeHolding]
    pinned: bool


class FieldProblem(TypedDict):
    """A field that is wrong."""

    field: str
    problem: str
    """The value, and the remedy."""


class Figure(TypedDict):
    """What rules may be on."""

    by: list[str]
    """By what it can be taken apart."""
    name: str
    note: str
    unit: str
    """Such as "%" or "ms"; empty for a count."""


class Figures(TypedDict):
    """What happened in a stretch of time."""

    apiCalls: int
    """Calls to the control plane."""
    bytes: int
    """Sent to viewers."""
    clientErrors: int
    memoryHits: int
    """Of these, by where the bytes were: in memory, in the region's Redis."""
    misses: int
    """Those whose bytes came from another node or an origin."""
    originBytes: int
    """Fetched from origins."""
    p50Us: int
    """From request to response head, in microseconds: half of the requests took no longer."""
    p95Us: int
    p99Us: int
    redirects: int
    redisHits: int
    requests: int
    """Responses begun."""
    serverErrors: int
    uploadBytes: int
    uploads: int
    viewers: int
    """Distinct client networks, roughly; 0 where that is not known."""


class FileError(TypedDict):
    """Why something was not done with a file."""

    code: str
    """Stable."""
    message: str
    """For people."""


class FileForm(TypedDict):
    """Files to store. Their fields come first: what a file is to be must be known before its bytes."""

    epochs: NotRequired[int]
    """For how many epochs Walrus keeps them, if it is not what the vault has."""
    file: str
    """One or more, each with its name; "/" stands between folders."""
    tag: NotRequired[str]
    """Up to 50, one in each field."""
    vault: str
    """The id or the name of the vault."""


class FileList(TypedDict):
    """Some files."""

    files: list[str]
    """Ids, or "vault/name"; what is in the trash has an id only. At most 1,000."""


class FilePatch(TypedDict):
    """What should become of a file: fields that are left out stay, null means none."""

    metadata: NotRequired[dict[str, str | None] | None]
    """Fields that are left out stay, and null removes one."""
    name: NotRequired[str | None]
    tags: NotRequired[list[str] | None]
    vault: NotRequired[str | None]
    """The id or the name of the vault that it moves to."""


class FileResult(TypedDict):
    """What became of one of many files."""

    error: NotRequired[FileError | None]
    file: str
    """As it was asked for."""
    id: NotRequired[str | None]


class FileResults(TypedDict):
    """What became of each of some files."""

    change: NotRequired[Change | None]
    results: list[FileResult]


class Health(TypedDict):
    """Whether the control plane serves."""

    status: str
    """ "serving" or "draining"."""
    version: str


class Holding(TypedDict):
    """What a node holds of an id."""

    applied: NotRequired[str | None]
    """How far the node has applied the log."""
    blocked: bool
    contentType: NotRequired[str | None]
    insertedAt: NotRequired[str | None]
    """When the bytes left their origin."""
    length: int
    pinned: bool
    removed: NotRequired[str | None]
    """The latest removal that covers the id."""
    tier: NotRequired[str | None]
    """ "memory", "redis" or "filling"; null if nothing."""
    token: NotRequired[str | None]
    """The position that was known when the bytes were fetched."""
    verified: NotRequired[str | None]
    """ "full", "attested" or "origin"."""


class Hook(TypedDict):
    """A door for another system."""

    all: bool
    """Whether it may purge everything."""
    createdAt: NotRequired[str | None]
    createdBy: str
    expiresAt: NotRequired[str | None]
    """With that key; null for never."""
    force: bool
    """Whether it may purge what is pinned."""
    id: str
    name: str
    networks: list[str]
    """From where it may be called, as the key that made it; from everywhere, if there are none."""
    perMinute: NotRequired[int | None]
    """Calls a minute, as of that key; null for what every key may."""
    usedAt: NotRequired[str | None]


class Import(TypedDict):
    """The import of an account."""

    begunAt: NotRequired[str | None]
    begunBy: str
    copied: ImportCount
    """Files that only the account had: their bytes came over."""
    dryRun: bool
    """Whether it only tells what would be done: then the counts are of what would be."""
    endedAt: NotRequired[str | None]
    failed: ImportCount
    """Files that did not come."""
    id: str
    known: ImportCount
    """Files that came with an import before."""
    left: ImportCount
    """Files that are still to come."""
    linked: ImportCount
    """Files that Walrus has, without a byte moved."""
    problem: NotRequired[str | None]
    """Why it failed, or what it waits for."""
    publisher: str
    """The publisher by whose address and key the account is read."""
    state: str
    """`reading`, `moving`, `done`, `failed` or `stopped`."""
    vaultPrefix: str
    """What names of vaults begin with here."""


class ImportCount(TypedDict):
    bytes: int
    files: int


class ImportFile(TypedDict):
    """What becomes of a file of an account."""

    blobId: NotRequired[str | None]
    """What Walrus has it under; null if only the account has it."""
    name: str
    problem: NotRequired[str | None]
    """Why it did not come."""
    remoteId: str
    """Its id in the account."""
    result: str
    """`left`, `linked`, `copied`, `known` or `failed`."""
    size: int
    vault: str


class Imported(TypedDict):
    """What came of a list."""

    allowed: int
    """Lines that take an id out of the list."""
    already: int
    """Ids that are withheld already."""
    blocked: int
    """Ids that are withheld by this, or would be."""
    changes: list[Change]
    """None if there was nothing to change. The receipt of the last one tells of all."""
    damaged: int
    """Lines that make no sense, and were left out."""
    damagedLines: list[DamagedLine]
    """Some of them: 100 at most."""
    lines: int
    """Lines of the list."""
    notServed: NotServed
    """Lines that name what no edge serves."""


class Invalidation(TypedDict):
    """What is to be removed from every edge: `ids`, `all`, or the content of files, all versions of those that match
    everything that is said of them.
    """

    all: NotRequired[bool | None]
    """Everything instead."""
    dryRun: NotRequired[bool]
    """Only tell how many blobs it would be."""
    force: NotRequired[bool]
    """Also what is pinned. Pins stay, and their bytes are fetched anew."""
    ids: NotRequired[list[str] | None]
    """Blob IDs, quilt patch IDs, IPFS CIDs, or URLs (including named and signed URLs), 100,000 at most. Purging a patch
    purges its whole quilt.
    """
    owner: NotRequired[str | None]
    """Files in vaults of this owner."""
    pattern: NotRequired[str | None]
    """Files whose names look so: "*" stands for any characters, "?" for one."""
    prefix: NotRequired[str | None]
    """Files whose names begin so."""
    tag: NotRequired[str | None]
    """Files that have this tag, or whose vault has it."""
    vault: NotRequired[str | None]
    """Files of this vault, by its id or its name."""


class Invitation(TypedDict):
    """What lets keys become members by themselves."""

    createdAt: NotRequired[str | None]
    createdBy: str
    expiresAt: NotRequired[str | None]
    """When the invitation does."""
    id: str
    """It opens nothing."""
    role: str
    """ "viewer", "contributor" or "owner"."""
    until: NotRequired[str | None]
    """When the membership ends."""
    uses: int
    """How many keys may accept it yet."""


class Joined(TypedDict):
    """A vault that is shared with the key by now."""

    member: Member
    vault: str
    vaultId: str


class Key(TypedDict):
    """What is known of a key: never its text."""

    createdAt: NotRequired[str | None]
    createdBy: NotRequired[str | None]
    endsIfNotRotated: bool
    """Whether it ends then, if it is not."""
    expiresAt: NotRequired[str | None]
    id: str
    """Ten digits; they are in the key's text, too."""
    maxBytes: NotRequired[int | None]
    """Bytes that all versions which it uploaded may have together; null for no limit."""
    maxFile: NotRequired[int | None]
    """Bytes of the largest file that it may upload; null for what the control plane is configured to."""
    memberOnly: bool
    """Whether it may touch the vaults that are shared with it, those above, and nothing else."""
    name: str
    """Unique among all keys there ever were."""
    networks: list[str]
    owners: list[str]
    perMinute: NotRequired[int | None]
    """Requests a minute; null for what every key may."""
    previousUntil: NotRequired[str | None]
    """Until when the text before is good."""
    revokedAt: NotRequired[str | None]
    rotateAt: NotRequired[str | None]
    """When that is."""
    rotateEveryDays: NotRequired[int | None]
    """So many days after it was made or rotated last it is to be rotated; null for never."""
    rotatedAt: NotRequired[str | None]
    scopes: list[str]
    uploadedBytes: int
    """Bytes that they have."""
    usedAt: NotRequired[str | None]
    usedFrom: NotRequired[str | None]
    vaults: list[str]
    """If there are any, here or in `owners`, it may touch these vaults and those of these owners, and nothing else. They have
    the names that they have now; one that is gone has its id.
    """


class KeyPatch(TypedDict):
    """What should become of a key: fields that are left out stay, null means none."""

    endsIfNotRotated: NotRequired[bool | None]
    expiresAt: NotRequired[str | None]
    maxBytes: NotRequired[int | None]
    maxFile: NotRequired[int | None]
    memberOnly: NotRequired[bool | None]
    networks: NotRequired[list[str] | None]
    owners: NotRequired[list[str] | None]
    perMinute: NotRequired[int | None]
    rotateEveryDays: NotRequired[int | None]
    scopes: NotRequired[list[str] | None]
    vaults: NotRequired[list[str] | None]


class Link(TypedDict):
    """A link. It is told here, and kept nowhere."""

    path: str
    """On any edge."""
    until: NotRequired[str | None]
    """When it ends."""
    urls: dict[str, str]
    """The same on an edge of each region that is there."""


class LinkList(TypedDict):
    """Files that Walrus has, to be added to a vault."""

    dryRun: NotRequired[bool]
    """Only tell what would be done."""
    files: list[ListedFile]
    """At most 100."""
    vault: str
    """Its id or its name."""


class LinkRotation(TypedDict):
    """How links are withdrawn."""

    grace: NotRequired[str | None]
    """How long those are good yet that there are, such as "1h". Without it they end at once."""


class LinkSecret(TypedDict):
    """By which programs sign links themselves."""

    number: int
    """Of the key: links name it."""
    secret: str
    """32 bytes, as hexadecimal digits."""


class ListedFile(TypedDict):
    blobId: str
    """A blob id or a quilt patch id."""
    contentType: NotRequired[str | None]
    name: str
    tags: NotRequired[list[str]]


class ListedResult(TypedDict):
    code: NotRequired[str | None]
    """Why it is not added: a code, and what it means."""
    id: NotRequired[str | None]
    """The id of the file; null in a dry run, and if it is none."""
    name: str
    problem: NotRequired[str | None]
    renewalCostFrost: NotRequired[int]
    """Estimated cost in FROST of the purchase that follows the import into a vault that renews. For a file in a quilt it is the
    cost of the whole quilt, which is bought once. Omitted if no purchase is due.
    """
    size: NotRequired[int | None]
    """As Walrus says; null if it is not added."""


class ListedResults(TypedDict):
    """What became of each."""

    results: list[ListedResult]


class LogEvent(TypedDict):
    """An event of the log."""

    all: bool
    """Whether it is of everything."""
    committedAt: NotRequired[str | None]
    ids: list[str]
    key: NotRequired[str | None]
    """The id of an API key."""
    kind: str
    """ "purge", "block", "unblock", "pin", "unpin", "origins", "key", "certified", "names", "barrier" or "unknown"; of
    a stream's first message "begin".
    """
    position: NotRequired[str | None]
    revision: NotRequired[int | None]
    """Of the origin pool."""


class MadeHook(TypedDict):
    """A hook that was made; its path and secret are told here, and nowhere else."""

    hook: NotRequired[Hook | None]
    path: str
    """Where to POST."""
    secret: str
    """What to sign with."""


class MadeInvitation(TypedDict):
    """An invitation that was made. Its code is told here, and nowhere else."""

    code: str
    invitation: Invitation


class MadeKey(TypedDict):
    """A key that was made or rotated. Its text is told here, and nowhere else."""

    about: NotRequired[Key | None]
    id: str
    key: str
    """The key, for its owner."""


class MadeWebhook(TypedDict):
    """A webhook that was made. Its secret is told here, and nowhere else."""

    secret: str
    """What messages are signed with."""
    webhook: NotRequired[Webhook | None]


class Matched(TypedDict):
    """How much a purge would remove."""

    matched: int
    """Blobs."""


class Me(TypedDict):
    """The key that a request carries."""

    address: NotRequired[str | None]
    """From where the request came."""
    key: NotRequired[Key | None]


class Member(TypedDict):
    """A key that a vault is shared with."""

    createdAt: NotRequired[str | None]
    createdBy: str
    key: str
    """Its name."""
    keyId: str
    """The id of the key."""
    recipient: NotRequired[str | None]
    """The public key that secrets are sealed to for this member; null if it is not known."""
    role: str
    """ "viewer", "contributor" or "owner"."""
    until: NotRequired[str | None]


class MonthlyUsage(TypedDict):
    """What each vault took in a month."""

    completeUntil: NotRequired[str | None]
    """Up to when all edges that live have told: what is later may still come."""
    month: str
    usages: list[Usage]


class NamedProbe(TypedDict):
    """What an origin answered."""

    kind: str
    name: str
    probe: NotRequired[Probe | None]


class NewBlock(TypedDict):
    """What to say of a block."""

    reason: NotRequired[str]
    """For people who look at the list."""


class NewEvent(TypedDict):
    """An event of your own."""

    data: NotRequired[dict[str, Any]]
    """16 KiB at most."""
    name: str
    """It arrives as "custom.NAME"."""
    vault: NotRequired[str]
    """The id or the name of the vault that it is of."""


class NewHook(TypedDict):
    """A hook to be made."""

    all: NotRequired[bool]
    """Whether it may purge everything."""
    force: NotRequired[bool]
    """Whether it may purge what is pinned."""
    name: str


class NewImport(TypedDict):
    """An account to be imported."""

    dryRun: NotRequired[bool]
    """Only tell what would be done."""
    publisher: str
    """The name of a publisher that speaks a dialect of Tusky."""
    vaultPrefix: NotRequired[str]
    """What names of vaults are to begin with here."""


class NewInvitation(TypedDict):
    """An invitation to be made."""

    expiresAt: NotRequired[str | None]
    """When the invitation does; null for in a week."""
    recipient: NotRequired[str | None]
    """The public key (age, X25519) whose private half goes with the code, of an encrypted vault: what is sealed to it opens until the
    invitation ends.
    """
    role: str
    """ "viewer", "contributor" or "owner"."""
    until: NotRequired[str | None]
    """When the membership ends; null for never."""
    uses: NotRequired[int | None]
    """How many keys may accept it; null for one."""


class NewKey(TypedDict):
    """A key to be made."""

    endsIfNotRotated: NotRequired[bool]
    """Whether it ends then, if it is not; in the place of `expiresAt`."""
    expiresAt: NotRequired[str | None]
    """When it ends; null for never."""
    maxBytes: NotRequired[int | None]
    """Bytes that all versions which it uploads may have together; null for no limit."""
    maxFile: NotRequired[int | None]
    """Bytes of the largest file that it may upload; null for what the control plane is configured to."""
    memberOnly: NotRequired[bool]
    """Whether it may touch the vaults that are shared with it, those above, and nothing else."""
    name: str
    networks: NotRequired[list[str]]
    """If there are any, it is good from these networks only, such as "192.0.2.0/24"."""
    owners: NotRequired[list[str]]
    """Whose vaults it may touch."""
    perMinute: NotRequired[int | None]
    """Requests a minute; null for what every key may."""
    rotateEveryDays: NotRequired[int | None]
    """So many days after it was made or rotated last it is to be rotated, which webhooks are told before; null for never."""
    scopes: list[str]
    """Such as "cache:purge"; "*" stands for everything."""
    vaults: NotRequired[list[str]]
    """If there are any, here or in `owners`, it may touch these vaults and those of these owners, and nothing else. Name
    their ids or their names: it stays with them when they are renamed.
    """


class NewLink(TypedDict):
    """What a link is to lead to, and for how long."""

    expiresIn: NotRequired[str | None]
    """How long it is good, such as "1h"; that is also what it is without this and `until`."""
    headOnly: NotRequired[bool]
    """Whether it tells of the file, by HEAD, and gives none of its bytes."""
    network: NotRequired[str | None]
    """The network that it is good from, such as "203.0.113.0/24"; null for everywhere."""
    path: NotRequired[str]
    """A file, or a folder with "/" at its end: then all that is in it. Without it, the whole vault."""
    until: NotRequired[str | None]
    """When it ends, instead."""
    vault: str
    """The id or the name of the vault. A link by the id outlasts the name."""


class NewMember(TypedDict):
    """Whom to share a vault with."""

    key: str
    """The id or the name of an API key; a key that is restricted to vaults names ids only."""
    recipient: NotRequired[str | None]
    """The member's public key (age, X25519), if it is known."""
    role: str
    """ "viewer", "contributor" or "owner"."""
    until: NotRequired[str | None]
    """When it ends; null for never."""


class NewPin(TypedDict):
    """What to say of a pin."""

    note: NotRequired[str]
    """For people who look at the list."""


class NewPool(TypedDict):
    """The origins that every edge is to have."""

    origins: list[Origin]
    publishers: NotRequired[list[Origin]]


class NewPreload(TypedDict):
    """Blobs to be fetched before anybody asks."""

    ids: list[str]
    """Blob ids or quilt patch ids. At most 10,000."""
    regions: NotRequired[list[str]]
    """All if there is none."""


class NewSecret(TypedDict):
    """The next pair of keys of a vault."""

    after: int
    """The number of the latest one, which this follows; 0 if it is the first."""
    copies: list[SealedCopy]
    """The private half, sealed to each who may have it, and to the recovery key."""
    recipient: str
    """The public half."""
    recovery: str
    """The public half of the recovery key."""


NewSilence = TypedDict(
    "NewSilence",
    {
        # For how long, such as "2h".
        "for": "NotRequired[str | None]",
        "reason": "str",
        # Left out for all.
        "rule": "NotRequired[str]",
        # A node or a region, say; left out for all.
        "subject": "NotRequired[str]",
        # Until when, instead.
        "until": "NotRequired[str | None]",
    },
)
"""Of what nobody is to be told."""


class NewVault(TypedDict):
    """A vault to be made."""

    access: NotRequired[str | None]
    """Who gets its files by their names: "public" if it is left out, "key" or "private"."""
    backend: NotRequired[str | None]
    """The Tusky endpoint that stores its files, without `epochs`, `renew` and `batch`: it decides those by itself."""
    batch: NotRequired[bool]
    """Whether small files share a blob. They cost a fraction then, and have their ids a little later."""
    encrypted: NotRequired[bool]
    """Takes files only that are encrypted, for good. `POST /vaults/{id}/secrets` gives it keys."""
    epochs: NotRequired[int | None]
    """For how many epochs files are stored; null for as many as the control plane is configured to."""
    maxAge: NotRequired[int | None]
    """For how many seconds browsers keep what they got by a name, a year at most; null to have them ask each time."""
    maxBytes: NotRequired[int | None]
    """Bytes that all versions in it may have together; null for no limit."""
    name: str
    """1 to 100 visible characters, none of them "/"."""
    owner: NotRequired[str | None]
    """The name of the key if it is left out; a key that is bound to owners names one of them."""
    renew: NotRequired[bool]
    """Whether current versions are stored again before their end."""
    site: NotRequired[bool]
    """Whether it is a website."""
    tags: NotRequired[list[str]]


class NewWebhook(TypedDict):
    """A webhook to be made."""

    events: NotRequired[list[str]]
    """Types of events, such as "file.certified", or classes, such as "file.*". All if there is none."""
    name: str
    url: str
    """`https`, and in the public internet, unless the configuration has `outgoing.allow_private`."""
    vaults: NotRequired[list[str]]
    """Ids or names of vaults. All if there is none."""


class Node(TypedDict):
    """A node."""

    applied: NotRequired[str | None]
    """How far it has applied the log."""
    confirmedAgoMs: int
    """Since it last confirmed the head."""
    cordonReason: NotRequired[str | None]
    """Why; null if it takes them."""
    cordoned: bool
    """Whether it is to take no more viewers."""
    edgeUrl: str
    """Where viewers reach it."""
    hasSession: bool
    """Whether it has a session with this control plane."""
    load: NotRequired[NodeLoad | None]
    node: str
    region: str
    state: str
    """ "live", "unconfirmed", "fenced" or "lost"."""
    strict: bool
    """Whether it stops serving when it cannot confirm the head in time."""
    version: str


class NodeHolding(TypedDict):
    """What a node holds."""

    holding: NotRequired[Holding | None]
    node: str
    pin: NotRequired[PinState | None]
    region: str
    unanswered: NotRequired[str | None]
    """Why there is none."""


class NodeLoad(TypedDict):
    """How a machine is."""

    cacheBytes: int
    """Held in the cache, and what it may hold."""
    cacheLimitBytes: int
    connections: int
    cpu: int
    """Thousandths of all its cores, by the edge."""
    diskBytes: int
    """Of the file system with its state."""
    diskFreeBytes: int
    memoryBytes: int
    """Resident, and what there is for it."""
    memoryLimitBytes: int
    uptimeS: int
    """Since the edge started, in seconds."""


class NodeReceipt(TypedDict):
    """What a node has done with a change."""

    appliedAfterUs: NotRequired[int | None]
    """From the commit to the arrival of the confirmation: an upper bound. Microseconds; null if it is not
    known.
    """
    node: str
    outcome: NotRequired[Outcome | None]
    region: str
    state: str
    """ "pending", "applied", "unconfirmed", "fenced" or "lost"."""


class Nodes(TypedDict):
    """Every node that is known."""

    head: NotRequired[str | None]
    """The end of the log."""
    items: list[Node]


class NotServed(TypedDict):
    """Lines that name what no edge serves, by what that is."""

    hashed: int
    """Hashes of paths of IPFS."""
    ipfs: int
    """Paths in folders of IPFS: of those only edges know where they lead."""
    ipns: int


class Origin(TypedDict):
    """An aggregator, or a publisher."""

    automatic: NotRequired[bool]
    """Whether the control plane ejected it, and returns it once it is well."""
    cdn: NotRequired[str]
    """Where Tusky's files are read, if that is another URL."""
    dialect: NotRequired[str]
    """How a publisher is spoken to, if it is Tusky's: "tusky-v1" or "tusky-v2"."""
    ejected: NotRequired[bool]
    """Whether it is asked only where no other serves."""
    name: str
    operator: NotRequired[str]
    """Who runs it, if it is of a public list."""
    reason: NotRequired[str]
    """Why it is ejected."""
    trusted: NotRequired[bool]
    """Whether its word alone is believed, and its bytes need no check."""
    url: str
    weight: NotRequired[int]
    """Its share of blobs among others that are as fast; 0 stands for 100."""


class OriginHealth(TypedDict):
    """How an origin is doing, and why."""

    changes: list[StateChange]
    kind: str
    """ "aggregator" or "publisher"."""
    liedAt: NotRequired[str | None]
    name: str
    p50Us: NotRequired[int | None]
    """The median of the last probes that were answered. Microseconds."""
    probedAt: NotRequired[str | None]
    probes: list[Probe]
    reason: NotRequired[str | None]
    regions: list[RegionTraffic]
    score: int
    """0 to 100."""
    since: NotRequired[str | None]
    state: str
    """ "healthy", "degraded", "unhealthy" or "ejected"."""
    strip: list[Cell]
    """The last 24 hours in quarters of an hour, the oldest first."""
    successPercent: int
    url: str


class OriginsHealth(TypedDict):
    """How origins and publishers are doing."""

    items: list[OriginHealth]
    revision: int
    """Of the pool."""


class Outcome(TypedDict):
    """What the events of a change did on a node."""

    fillsMarked: int
    """Fills under way that may no longer be kept."""
    memoryRemoved: int
    """Entries removed from memory."""
    readBack: str
    """Whether memory and Redis, read again, no longer answered: "clean", "stale" or "unknown"."""
    redis: str
    """ "none", "removed" or "unreachable"."""
    redisRemoved: int
    """Blobs removed from the region's Redis by this node."""


class Pin(TypedDict):
    """A blob that is kept ready."""

    by: str
    id: str
    note: NotRequired[str | None]
    pinnedAt: NotRequired[str | None]
    standing: NotRequired[Standing | None]


class PinState(TypedDict):
    """What a node does for a pin."""

    keeping: str
    """ "filling", "held", "over_budget" or "failed"."""
    reason: NotRequired[str | None]


class Pool(TypedDict):
    """The origins of every edge."""

    origins: list[Origin]
    publishers: list[Origin]
    revision: int
    """Larger is newer; it is the ETag. 0 for those of the configuration."""


class Preload(TypedDict):
    """How far a preload is."""

    begunAt: NotRequired[str | None]
    failures: list[PreloadFailure]
    """Some of those that failed: 100 at most."""
    id: str
    regions: list[PreloadedRegion]
    settled: bool
    """Whether every blob is there or has failed, in every region."""


class PreloadFailure(TypedDict):
    """A blob that could not be preloaded."""

    id: str
    reason: str
    region: str


class PreloadedRegion(TypedDict):
    """How far a preload is in a region."""

    bytes: int
    done: int
    failed: int
    region: str
    wanted: int


class Probe(TypedDict):
    """One question to an origin, and what came of it."""

    asked: str
    """ "absent", "read", "verify" or "alive"."""
    at: NotRequired[str | None]
    reason: NotRequired[str | None]
    result: str
    """ "ok", or the kind of failure."""
    tookUs: int


class ProbeRequest(TypedDict):
    """Origins to be asked now."""

    names: NotRequired[list[str]]
    """All if there is none."""


class Probed(TypedDict):
    """What origins answered."""

    items: list[NamedProbe]


class ProblemDocument(TypedDict):
    """A problem as it is told (RFC 9457), with what every error of WCDN has."""

    detail: str
    """What is wrong, and the remedy."""
    error: ErrorBody
    instance: str
    """The path that was asked for."""
    status: int
    title: str
    """The name of the status."""
    type: str
    """Where the code is explained."""


class Purged(TypedDict):
    """A purge that was made."""

    matched: NotRequired[int | None]
    """Blobs that were removed, where files were named and not ids."""
    purge: Change
    running: NotRequired[bool]
    """True if the operation continues in the background. Its receipt stays pending until it has finished."""


class Receipt(TypedDict):
    """Who has applied a change."""

    change: NotRequired[Change | None]
    complete: bool
    """Whether every node applied it."""
    nodes: list[NodeReceipt]
    settled: bool
    """Whether no node is pending."""


class RefreshRequest(TypedDict):
    """From where the list of public operators is taken."""

    dryRun: NotRequired[bool]
    """Only tell what would change."""
    force: NotRequired[bool]
    """Also if more than half of the origins would leave the pool."""
    url: str
    """The control plane asks there itself."""


class Refreshed(TypedDict):
    """What the list of public operators changed."""

    added: list[str]
    altered: list[str]
    change: NotRequired[Change | None]
    pool: Pool
    removed: list[str]
    skipped: int


class RegionTraffic(TypedDict):
    """What edges of a region report."""

    bytes: int
    failures: int
    """Those that were not answered as they should."""
    headP50Ms: int
    headP95Ms: int
    lies: int
    """Bodies that were not the blob."""
    region: str
    requests: int


class ReservedName(TypedDict):
    """The former name of a renamed or deleted vault. Only its owner can use it again."""

    name: str
    owner: str
    reservedAt: NotRequired[str | None]
    vaultId: str
    """The vault that last had the name."""


class RetriedUploads(TypedDict):
    """The result of retrying the failed uploads of a vault."""

    queued: int
    """The number of uploads that were queued. Identical bytes count once."""


class Revoked(TypedDict):
    """A key that was revoked."""

    change: Change
    channels: NotRequired[list[str]]
    """Names of alert channels that lead where it said, or one of those: they go on. Left out if there are none."""
    made: list[str]
    """Names of keys that it made, and those of them: they are still good."""


class RotatedLinks(TypedDict):
    """A vault whose links are signed under another key by now."""

    change: NotRequired[Change | None]
    number: int
    """Of the key."""


class Rotation(TypedDict):
    """How a key is rotated."""

    at: NotRequired[str | None]
    """When that time begins; now if it is left out."""
    grace: NotRequired[str | None]
    """How long the text before is good yet, such as "24h"; "0s" ends it at once. Without it, for as long as
    the control plane is configured to.
    """


class SealedCopy(TypedDict):
    """A private half, sealed to one public key."""

    number: NotRequired[int]
    """Of the secret; of a new one it says nothing."""
    recipient: str
    sealed: str
    """An age file, in base64."""


class Secret(TypedDict):
    """A pair of keys of a vault, without the private half."""

    createdAt: NotRequired[str | None]
    createdBy: str
    number: int
    """From 1."""
    recipient: str
    """The public half: what files are encrypted to."""
    recovery: str
    """The public half of the recovery key."""
    sealed: NotRequired[str | None]
    """The copy for the public key that was asked for: an age file, in base64."""
    sealedTo: list[str]
    """The public keys that the private half is sealed to; of the latest secret only."""


class SecretRotation(TypedDict):
    """How the secret of a webhook is changed."""

    grace: NotRequired[str | None]
    """For how long the former one signs, too, such as "1h". A day, if it is left out."""


class SentEvent(TypedDict):
    """How many webhooks hear of an event."""

    webhooks: int


class SetPool(TypedDict):
    """A pool that was set."""

    change: Change
    pool: Pool


class Silence(TypedDict):
    """Nobody is told of what it matches."""

    createdBy: str
    id: str
    reason: str
    rule: NotRequired[str | None]
    """Null for all."""
    subject: NotRequired[str | None]
    """Null for all."""
    until: NotRequired[str | None]


class Standing(TypedDict):
    """How far a pin is."""

    expected: int
    """Two in each region, or one where there is but one."""
    failed: int
    """Nodes that cannot get it."""
    held: int
    """Nodes that hold it, of those that are expected to."""
    overBudget: int
    """Nodes that have no memory left for it."""
    reason: NotRequired[str | None]
    """What a node that does not hold it says."""
    state: str
    """ "requested", "filling", "held", "degraded" or "over_budget"."""


StateChange = TypedDict(
    "StateChange",
    {
        "at": "NotRequired[str | None]",
        "from": "str",
        "reason": "NotRequired[str | None]",
        "to": "str",
    },
)
"""A change of an origin's state."""


class Status(TypedDict):
    """The control plane itself."""

    checksById: int
    """The same by computing the id, which takes a hundred times as long for small blobs."""
    checksByProof: int
    """Checks of blobs by the hashes of storage nodes, of edges with a session here, since they started."""
    committee: NotRequired[Committee | None]
    floorSeq: int
    """The oldest event that can be replayed."""
    head: NotRequired[str | None]
    """The end of the log."""
    nodesLive: int
    version: str


class Top(TypedDict):
    """One of those that were asked for most."""

    bytes: int
    """0 if requests alone are known."""
    file: NotRequired[str | None]
    """Of a content: a file that has it, as "vault/path"."""
    name: str
    """Such as an id, "vault/path", a vault, a host, "DE", "404"."""
    requests: int


class Traffic(TypedDict):
    """What viewers took."""

    before: Figures
    """Of as long a time just before."""
    completeUntil: NotRequired[str | None]
    """Up to when all edges that live have told."""
    points: list[TrafficPoint]
    stepS: int
    """Between two points, in seconds."""
    total: Figures


class TrafficPoint(TypedDict):
    """A stretch of time."""

    at: NotRequired[str | None]
    """When it begins."""
    figures: Figures


class TriedChannel(TypedDict):
    """What came of a try."""

    answer: str
    """Why not, or what was answered."""
    delivered: bool


class Upload(TypedDict):
    """An upload that comes in parts, and what it became."""

    expiresAt: NotRequired[str | None]
    """Until when it can go on."""
    file: NotRequired[File | None]
    id: str
    length: NotRequired[int | None]
    """Null while it is not known."""
    received: int
    """Bytes that are there for good."""


class UploadedFiles(TypedDict):
    """The uploaded files, in the order of the form."""

    files: list[File]


class Usage(TypedDict):
    """What a vault took."""

    bytes: int
    costFrost: int
    """What storing cost, in FROST (10⁻⁹ WAL)."""
    estimatedCostFrost: NotRequired[int]
    """The part of `costFrost` that is an estimate. Omitted if 0."""
    owner: str
    requests: int
    storedBytes: int
    """Of all versions, at the end of the month or now."""
    uploadBytes: int
    uploads: int
    vault: str


class VaultPatch(TypedDict):
    """What should become of a vault: fields that are left out stay, null means none."""

    access: NotRequired[str | None]
    """ "public", "key" or "private"."""
    backend: NotRequired[str | None]
    """Null for publishers of Walrus. It counts for what is not stored yet, too."""
    batch: NotRequired[bool | None]
    epochs: NotRequired[int | None]
    maxAge: NotRequired[int | None]
    """Seconds, a year at most."""
    maxBytes: NotRequired[int | None]
    name: NotRequired[str | None]
    owner: NotRequired[str | None]
    """Needs a key that is bound to nothing."""
    renew: NotRequired[bool | None]
    site: NotRequired[bool | None]
    tags: NotRequired[list[str] | None]


class VersionChoice(TypedDict):
    """Which version a file is to be."""

    version: int


class Webhook(TypedDict):
    """Where events go."""

    createdAt: NotRequired[str | None]
    createdBy: str
    disabledReason: NotRequired[str | None]
    """Why it was disabled by itself; null if it was not."""
    enabled: bool
    events: list[str]
    """Types of events, such as "file.certified", or classes, such as "file.*"; none for all."""
    failures: int
    """Failures since then."""
    id: str
    lastSuccessAt: NotRequired[str | None]
    name: str
    """Unique."""
    url: str
    vaults: list[str]
    """Ids of vaults: only of these; none for all."""
    waiting: int
    """Messages that wait."""


class WebhookPatch(TypedDict):
    """What should become of a webhook: fields that are left out stay, null means all."""

    enabled: NotRequired[bool | None]
    events: NotRequired[list[str] | None]
    name: NotRequired[str | None]
    url: NotRequired[str | None]
    vaults: NotRequired[list[str] | None]


class WebhookSecret(TypedDict):
    """The new secret of a webhook. It is told here, and nowhere else."""

    secret: str
