-- The last known Walrus epoch. It has at most one row.
CREATE TABLE walrus_epoch (
    one BIGINT PRIMARY KEY,
    -- The staking object of the network that the row describes.
    network TEXT NOT NULL,
    -- The epoch and its schedule, as JSON.
    clock TEXT NOT NULL,
    -- An encoded wcdn.edge.v1.Committee, whose storage nodes report the epoch while no full node does.
    committee BLOB NOT NULL
);

-- The size of the blob or quilt on Walrus that holds the bytes; 0 if unknown.
ALTER TABLE blobs ADD COLUMN walrus_length BIGINT NOT NULL DEFAULT 0;

-- Why the bytes have not been renewed, and when the last attempt failed.
ALTER TABLE blobs ADD COLUMN renewal_problem TEXT NOT NULL DEFAULT '';
ALTER TABLE blobs ADD COLUMN renewal_failed_ms BIGINT NOT NULL DEFAULT 0;
-- The time of the next attempt, if the problem is specific to this blob; otherwise 0.
ALTER TABLE blobs ADD COLUMN renewal_retry_ms BIGINT NOT NULL DEFAULT 0;

-- 1 if an expired row was meant to renew. Edges keep serving cached bytes, and renewal stores them again.
ALTER TABLE blobs ADD COLUMN recoverable BIGINT NOT NULL DEFAULT 0;
CREATE INDEX blobs_recoverable ON blobs (end_epoch, content) WHERE state = 5 AND recoverable = 1;

-- Stored blobs summed by vault, end epoch and term, as JSON. It has at most one row.
CREATE TABLE renewal_census (
    one BIGINT PRIMARY KEY,
    taken_at_ms BIGINT NOT NULL,
    census TEXT NOT NULL
);

-- Files that expired although their vault renews. A row stays until an operator acknowledges it.
CREATE TABLE expiry_losses (
    vault TEXT PRIMARY KEY,
    vault_name TEXT NOT NULL,
    files BIGINT NOT NULL,
    last_at_ms BIGINT NOT NULL
);
