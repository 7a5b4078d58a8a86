-- Vaults, the files in them, their versions, and what these are on Walrus. Names of files are bytes (UTF-8), so that
-- they have one order on every database; what is searched for is beside them, in lower case.
CREATE TABLE vaults (
    id TEXT PRIMARY KEY,
    name TEXT NOT NULL UNIQUE,
    folded TEXT NOT NULL,
    owner TEXT NOT NULL,
    tags TEXT NOT NULL,
    epochs BIGINT NOT NULL,
    renews BIGINT NOT NULL,
    batches BIGINT NOT NULL,
    max_bytes BIGINT NOT NULL,
    created_at_ms BIGINT NOT NULL,
    created_by TEXT NOT NULL,
    revision BIGINT NOT NULL,
    files BIGINT NOT NULL,
    bytes BIGINT NOT NULL
);
CREATE INDEX vaults_owner ON vaults (owner);

CREATE TABLE files (
    id TEXT PRIMARY KEY,
    vault TEXT NOT NULL,
    name BLOB NOT NULL,
    folded TEXT NOT NULL,
    tags TEXT NOT NULL,
    metadata TEXT NOT NULL,
    -- Of versions: the present one, and the latest.
    current BIGINT NOT NULL,
    latest BIGINT NOT NULL,
    created_at_ms BIGINT NOT NULL,
    changed_at_ms BIGINT NOT NULL,
    -- 0 where it is not in the trash.
    trashed_at_ms BIGINT NOT NULL,
    revision BIGINT NOT NULL
);
CREATE INDEX files_vault ON files (vault, name);
CREATE UNIQUE INDEX files_name ON files (vault, name) WHERE trashed_at_ms = 0;
CREATE INDEX files_trash ON files (vault, name, id) WHERE trashed_at_ms > 0;
CREATE INDEX files_trashed ON files (trashed_at_ms) WHERE trashed_at_ms > 0;

-- Files and vaults by their tags: those of each stand in its row, too.
CREATE TABLE tagged (
    tag TEXT NOT NULL,
    subject TEXT NOT NULL,
    PRIMARY KEY (tag, subject)
);
CREATE INDEX tagged_subject ON tagged (subject);

CREATE TABLE versions (
    file TEXT NOT NULL,
    number BIGINT NOT NULL,
    -- Of the file's own bytes, whether they are stored by themselves or in a quilt.
    blob BLOB NOT NULL,
    media_type TEXT NOT NULL,
    created_at_ms BIGINT NOT NULL,
    created_by TEXT NOT NULL,
    PRIMARY KEY (file, number)
);
CREATE INDEX versions_blob ON versions (blob);

-- Bytes that were uploaded, each once, and what became of them.
CREATE TABLE blobs (
    id BLOB PRIMARY KEY,
    length BIGINT NOT NULL,
    digest BLOB NOT NULL,
    -- Of whoever brought it first: files of one owner share blobs, and a quilt has the type of each beside its bytes.
    owner TEXT NOT NULL,
    media_type TEXT NOT NULL,
    -- 1 received, 2 storing, 3 certified, 4 failed, 5 expired.
    state BIGINT NOT NULL,
    -- Where the bytes are kept until Walrus has them; empty afterwards.
    spool TEXT NOT NULL,
    -- For how many epochs; below 1, at least so many, and as many as is configured. And whether it may share a blob with
    -- others.
    epochs BIGINT NOT NULL,
    batches BIGINT NOT NULL,
    received_at_ms BIGINT NOT NULL,
    -- When it is tried next, how often it was, which publisher was asked last, and why in vain.
    next_at_ms BIGINT NOT NULL,
    attempts BIGINT NOT NULL,
    asked TEXT NOT NULL,
    problem TEXT NOT NULL,
    -- Once Walrus has it. The content is a blob id, or that of a quilt's file.
    content BLOB NOT NULL,
    publisher TEXT NOT NULL,
    object TEXT NOT NULL,
    end_epoch BIGINT NOT NULL,
    cost_frost BIGINT NOT NULL,
    certified_at_ms BIGINT NOT NULL,
    -- Regions that have fetched it, one a line.
    served TEXT NOT NULL
);
CREATE INDEX blobs_open ON blobs (next_at_ms) WHERE spool <> '';
CREATE INDEX blobs_spool ON blobs (spool) WHERE spool <> '';
CREATE INDEX blobs_end ON blobs (end_epoch) WHERE state = 3;
CREATE INDEX blobs_content ON blobs (content);
CREATE INDEX blobs_certified ON blobs (certified_at_ms) WHERE state = 3;

-- Ends that were told, so many days before, and up to which vault; empty once all were that have such files.
CREATE TABLE told (
    epoch BIGINT NOT NULL,
    days BIGINT NOT NULL,
    vault TEXT NOT NULL,
    PRIMARY KEY (epoch, days)
);

-- What publishers paid, or may have paid, within the last days. Its id is that of the blob while it is not known what the
-- purchase costs.
CREATE TABLE spent (
    id TEXT PRIMARY KEY,
    at_ms BIGINT NOT NULL,
    frost BIGINT NOT NULL
);
CREATE INDEX spent_at ON spent (at_ms);

-- Uploads that go on over several requests, and bytes that are kept where no folder is shared.
CREATE TABLE uploads (
    id TEXT PRIMARY KEY,
    key TEXT NOT NULL,
    -- What the client said at the beginning: an encoded UploadHead, and the header as it came.
    head BLOB NOT NULL,
    metadata TEXT NOT NULL,
    -- Where its bytes are kept; empty once they are a file.
    spool TEXT NOT NULL,
    -- -1 while it is not known.
    length BIGINT NOT NULL,
    received BIGINT NOT NULL,
    -- 0 whole, 1 a part, 2 made of parts, whose ids are in `parts`.
    kind BIGINT NOT NULL,
    parts TEXT NOT NULL,
    expires_at_ms BIGINT NOT NULL,
    -- Who writes to it, until when.
    writer TEXT NOT NULL,
    writer_until_ms BIGINT NOT NULL,
    -- The file it became and the number of the version, as "fil_… 3"; empty before.
    file TEXT NOT NULL
);
CREATE INDEX uploads_spool ON uploads (spool) WHERE spool <> '';
CREATE INDEX uploads_expiry ON uploads (expires_at_ms);
CREATE TABLE spool (
    name TEXT NOT NULL,
    start BIGINT NOT NULL,
    bytes BLOB NOT NULL,
    PRIMARY KEY (name, start)
);

-- Owners that a key is bound to.
ALTER TABLE api_keys ADD COLUMN owners TEXT NOT NULL DEFAULT '';

-- Bytes of the largest file that a key may upload, and of all versions that it uploaded; 0 for what is configured, and for no
-- limit.
ALTER TABLE api_keys ADD COLUMN max_file BIGINT NOT NULL DEFAULT 0;
ALTER TABLE api_keys ADD COLUMN max_bytes BIGINT NOT NULL DEFAULT 0;

-- Bytes of versions by the keys that uploaded them, whom versions name: what came, and, below zero, what is gone.
CREATE TABLE api_key_bytes (
    name TEXT NOT NULL,
    is_gone BIGINT NOT NULL,
    bytes BIGINT NOT NULL,
    PRIMARY KEY (name, is_gone)
);
