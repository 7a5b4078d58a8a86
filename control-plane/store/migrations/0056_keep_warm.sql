-- Where the vault is kept warm: empty for the default, '!' for nowhere, '*' for all regions, or regions separated by commas.
ALTER TABLE vaults ADD COLUMN keep_warm TEXT NOT NULL DEFAULT '';

-- The bytes that an owner may keep warm; -1 for the configured default.
ALTER TABLE tenant_limits ADD COLUMN warm_allowance BIGINT NOT NULL DEFAULT -1;

-- Equal to seq, unless an older control plane has appended events without updating the warm set.
ALTER TABLE head ADD COLUMN warm_seq BIGINT NOT NULL DEFAULT 0;

-- The tables below are derived from the others. Only the holder of the log head writes them.
CREATE TABLE warm_head (
    one BIGINT PRIMARY KEY,
    -- A random part of every cursor, and the log epoch in which it was chosen.
    feed_id BIGINT NOT NULL DEFAULT 0,
    log_epoch BIGINT NOT NULL DEFAULT 0,
    -- The number of the last change, and the highest number of a pruned row.
    seq BIGINT NOT NULL DEFAULT 0,
    pruned_seq BIGINT NOT NULL DEFAULT 0,
    -- The settings sites.keep_warm and keep_warm.default_allowance.
    warms_sites BIGINT NOT NULL,
    default_allowance BIGINT NOT NULL
);

CREATE TABLE warm_vaults (
    vault TEXT PRIMARY KEY,
    owner TEXT NOT NULL DEFAULT '',
    -- Like vaults.keep_warm, after the default and any suspension are applied.
    regions TEXT NOT NULL DEFAULT '!',
    -- For a site, the live deploy and then the fallback deploys, each followed by a comma.
    deploys TEXT NOT NULL DEFAULT '',
    -- When the vault was queued for background work; 0 if it needs none.
    due_ms BIGINT NOT NULL,
    -- 0 no scan, 1 a scan for changes, 2 a scan that resends every record; and the last name that it has visited.
    scan BIGINT NOT NULL DEFAULT 0,
    scan_after BLOB,
    -- The number of the vault's last change.
    last_seq BIGINT NOT NULL DEFAULT 0,
    -- The charge against the allowance, and the part of it that is for blobs.
    used_bytes BIGINT NOT NULL DEFAULT 0,
    blob_bytes BIGINT NOT NULL DEFAULT 0,
    -- The sizes of the files that are not on Walrus yet, and of the current files that exceed the allowance.
    pending_bytes BIGINT NOT NULL DEFAULT 0,
    rejected_bytes BIGINT NOT NULL DEFAULT 0
);
CREATE INDEX warm_vaults_owner ON warm_vaults (owner);
CREATE INDEX warm_vaults_due ON warm_vaults (due_ms) WHERE due_ms > 0;

CREATE TABLE warm_files (
    vault TEXT NOT NULL,
    name BLOB NOT NULL,
    -- 0 removed, 1 admitted, 2 over the allowance. A site's fallback assets have 3 instead of 1, and 4 instead of 2.
    state BIGINT NOT NULL,
    -- The ID of the blob or quilt; empty for a pending or empty file.
    blob BLOB NOT NULL,
    length BIGINT NOT NULL,
    -- In states 2 and 4, the free allowance that the file needs.
    cost BIGINT NOT NULL,
    -- The number of the row's last change; 0 if edges were never sent the name.
    seq BIGINT NOT NULL,
    changed_ms BIGINT NOT NULL,
    PRIMARY KEY (vault, name)
);
CREATE INDEX warm_files_seq ON warm_files (seq);
CREATE INDEX warm_files_blob ON warm_files (vault, state, blob);
CREATE INDEX warm_files_waiting ON warm_files (vault, state, cost) WHERE cost > 0;
CREATE INDEX warm_files_removed ON warm_files (changed_ms) WHERE state = 0;

CREATE TABLE warm_blobs (
    vault TEXT NOT NULL,
    blob BLOB NOT NULL,
    size BIGINT NOT NULL,
    is_quilt BIGINT NOT NULL,
    -- If the size is an estimate, the earliest time to request the length; otherwise 0.
    measure_at_ms BIGINT NOT NULL,
    -- The number of admitted files in the blob; 0 once it is removed.
    files BIGINT NOT NULL,
    seq BIGINT NOT NULL,
    changed_ms BIGINT NOT NULL,
    PRIMARY KEY (blob, vault)
);
CREATE INDEX warm_blobs_seq ON warm_blobs (seq);
CREATE INDEX warm_blobs_removed ON warm_blobs (changed_ms) WHERE files = 0;
CREATE INDEX warm_blobs_estimated ON warm_blobs (measure_at_ms) WHERE measure_at_ms > 0;
