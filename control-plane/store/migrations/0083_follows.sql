-- Vaults that follow a Sui address. A stopped row stays until its objects have been deleted.
CREATE TABLE follows (
    id TEXT PRIMARY KEY,
    vault TEXT NOT NULL,
    address TEXT NOT NULL,
    -- Further senders whose blobs are added, separated by spaces. 'anyone' stands for all.
    trusted TEXT NOT NULL,
    -- The ID of the API key that adds the files.
    api_key TEXT NOT NULL,
    revision BIGINT NOT NULL DEFAULT 1,
    is_stopped BIGINT NOT NULL DEFAULT 0,
    -- The revision for which all objects have been processed, and when that was last confirmed.
    synced_revision BIGINT NOT NULL DEFAULT 0,
    synced_at_ms BIGINT NOT NULL DEFAULT 0,
    problem TEXT NOT NULL DEFAULT ''
);
CREATE UNIQUE INDEX follows_vault ON follows (vault) WHERE is_stopped = 0;

-- The blob objects of a followed address.
CREATE TABLE followed_objects (
    follow TEXT NOT NULL,
    object BLOB NOT NULL,
    -- The revision of the follow under which the object was last read.
    revision BIGINT NOT NULL,
    version BIGINT NOT NULL,
    blob BLOB NOT NULL,
    length BIGINT NOT NULL,
    end_epoch BIGINT NOT NULL,
    is_certified BIGINT NOT NULL,
    last_transaction TEXT NOT NULL,
    -- 0 once the object has left the address. The row is deleted together with its files.
    is_owned BIGINT NOT NULL DEFAULT 1,
    -- Empty until it is known. It does not change with later transactions, so extending a blob does not make it trusted.
    sender TEXT NOT NULL DEFAULT '',
    -- A FollowedBlobState.
    state BIGINT NOT NULL DEFAULT 1,
    -- The object's content-type attribute when it was last read.
    media_type TEXT NOT NULL DEFAULT '',
    problem TEXT NOT NULL DEFAULT '',
    attempts BIGINT NOT NULL DEFAULT 0,
    -- When the object is processed next; 0 if it needs nothing.
    due_ms BIGINT NOT NULL,
    PRIMARY KEY (follow, object)
);
CREATE INDEX followed_objects_due ON followed_objects (follow, due_ms) WHERE due_ms > 0;
CREATE INDEX followed_objects_blob ON followed_objects (follow, blob);
