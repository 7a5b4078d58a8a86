-- Upload URLs. `id` is derived from a hash of the token, and is also the ID of the URL's row in `uploads`.
-- `file` is empty until an upload completes.
CREATE TABLE upload_urls (
    id TEXT NOT NULL PRIMARY KEY,
    key TEXT NOT NULL,
    key_hash BLOB NOT NULL,
    vault TEXT NOT NULL,
    name TEXT NOT NULL,
    max_bytes BIGINT NOT NULL,
    types TEXT NOT NULL,
    expires_at_ms BIGINT NOT NULL,
    file TEXT NOT NULL DEFAULT '',
    version BIGINT NOT NULL DEFAULT 0,
    size BIGINT NOT NULL DEFAULT 0,
    media_type TEXT NOT NULL DEFAULT ''
);
CREATE INDEX upload_urls_by_key ON upload_urls (key, expires_at_ms);
CREATE INDEX upload_urls_by_expiry ON upload_urls (expires_at_ms, id);
