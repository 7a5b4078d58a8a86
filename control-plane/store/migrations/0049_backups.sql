-- The progress of automatic backups. The row is created when they are first configured.
CREATE TABLE backup_state (
    one BIGINT PRIMARY KEY,
    -- The age public key of the recovery file, or empty if there is none.
    recipient TEXT NOT NULL DEFAULT '',
    -- Empty while backups are off.
    destination TEXT NOT NULL DEFAULT '',
    enabled_at_ms BIGINT NOT NULL DEFAULT 0,
    attempted_at_ms BIGINT NOT NULL DEFAULT 0,
    -- The numbers of the last catalog segment that was started, and of the last one that reached the destination.
    started_segment BIGINT NOT NULL DEFAULT 0,
    saved_segment BIGINT NOT NULL DEFAULT 0,
    catalog_at_ms BIGINT NOT NULL DEFAULT 0,
    catalog_problem TEXT NOT NULL DEFAULT '',
    snapshot_at_ms BIGINT NOT NULL DEFAULT 0,
    snapshot_epoch BIGINT NOT NULL DEFAULT 0,
    snapshot_requested_ms BIGINT NOT NULL DEFAULT 0,
    snapshot_problem TEXT NOT NULL DEFAULT ''
);

-- Fingerprints of the deployment's keys, and whether the recovery file has each.
CREATE TABLE backup_keys (
    name TEXT NOT NULL,
    id TEXT NOT NULL,
    needed_until_ms BIGINT NOT NULL,
    is_saved BIGINT NOT NULL,
    PRIMARY KEY (name, id)
);

-- Changes that the catalog does not have yet. Triggers add them while backups are on.
CREATE TABLE catalog_changes (
    kind TEXT NOT NULL,
    subject TEXT NOT NULL,
    at_ms BIGINT NOT NULL,
    -- 1 once a segment has started after the change was committed.
    claimed BIGINT NOT NULL DEFAULT 0
);
CREATE INDEX catalog_changes_subject ON catalog_changes (kind, subject);
CREATE INDEX catalog_changes_unclaimed ON catalog_changes (claimed) WHERE claimed = 0;
