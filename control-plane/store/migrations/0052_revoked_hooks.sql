-- Purge hooks that were deleted with their API key, kept for a while so that another key can take them over. They accept no calls,
-- and their names are free.
CREATE TABLE revoked_hooks (
    id TEXT PRIMARY KEY,
    name TEXT NOT NULL,
    token_hash BLOB NOT NULL,
    everything BIGINT NOT NULL,
    force BIGINT NOT NULL,
    created_at_ms BIGINT NOT NULL,
    created_by TEXT NOT NULL,
    used_at_ms BIGINT NOT NULL,
    networks TEXT NOT NULL,
    per_minute BIGINT NOT NULL,
    kept_until_ms BIGINT NOT NULL
);
