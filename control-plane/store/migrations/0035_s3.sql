-- The S3 API.

-- How long a small file waits to be batched, in seconds. 0 uses storing.quilt_delay.
ALTER TABLE vaults ADD COLUMN batch_delay_s BIGINT NOT NULL DEFAULT 0;

-- Multipart uploads. A completed one stays until it expires, so that its completion can be repeated.
CREATE TABLE s3_uploads (
    id TEXT PRIMARY KEY,
    vault TEXT NOT NULL,
    -- The object key, as the client sent it.
    name BLOB NOT NULL,
    -- ID of the API key that created the upload.
    api_key TEXT NOT NULL,
    -- JSON: the object's attributes and checksum settings.
    settings TEXT NOT NULL,
    created_at_ms BIGINT NOT NULL,
    expires_at_ms BIGINT NOT NULL,
    -- The lease of the request that is completing the upload. It stays set if that request's process crashes.
    lease TEXT NOT NULL,
    lease_until_ms BIGINT NOT NULL,
    -- JSON: the result of the completion; empty while the upload is open.
    completion TEXT NOT NULL
);
CREATE INDEX s3_uploads_open ON s3_uploads (vault, name, id) WHERE completion = '';
CREATE INDEX s3_uploads_api_key ON s3_uploads (api_key) WHERE completion = '';

-- The parts of open multipart uploads. `entry` is the ID of the row in `uploads` that holds the part's spool entry.
CREATE TABLE s3_parts (
    upload TEXT NOT NULL,
    number BIGINT NOT NULL,
    entry TEXT NOT NULL,
    md5 BLOB NOT NULL,
    -- JSON; null if the part has no checksum.
    checksum TEXT NOT NULL,
    created_at_ms BIGINT NOT NULL,
    PRIMARY KEY (upload, number)
);

-- What S3 recorded about a version: its ETag, and its attributes, checksum and parts as JSON. Empty for uploads of other APIs.
ALTER TABLE versions ADD COLUMN etag TEXT NOT NULL DEFAULT '';
ALTER TABLE versions ADD COLUMN s3_details TEXT NOT NULL DEFAULT '';
-- 1 if S3 created the version, which may then be pruned. 2 if S3 has also deleted it, but its quilt had already been sent.
ALTER TABLE versions ADD COLUMN from_s3 BIGINT NOT NULL DEFAULT 0;

-- A copy of the ETag and size of the version s3_version. While that is the current one, a listing needs no other table.
ALTER TABLE files ADD COLUMN s3_version BIGINT NOT NULL DEFAULT 0;
ALTER TABLE files ADD COLUMN s3_etag TEXT NOT NULL DEFAULT '';
ALTER TABLE files ADD COLUMN s3_size BIGINT NOT NULL DEFAULT 0;
-- The key as it was last written, if that was not in Unicode NFC. It applies as long as the file's name is spelling_of.
ALTER TABLE files ADD COLUMN spelling BLOB;
ALTER TABLE files ADD COLUMN spelling_of BLOB;
CREATE INDEX files_spelling ON files (vault, spelling) WHERE spelling IS NOT NULL AND trashed_at_ms = 0;

-- Objects of at most 1 KiB whose key ends in a slash. The name is in NFC and has no trailing slash, and the spelling is the key as written.
CREATE TABLE folder_markers (
    vault TEXT NOT NULL,
    name BLOB NOT NULL,
    spelling BLOB NOT NULL,
    body BLOB NOT NULL,
    etag TEXT NOT NULL,
    s3_details TEXT NOT NULL,
    changed_at_ms BIGINT NOT NULL,
    PRIMARY KEY (vault, name)
);
CREATE INDEX folder_markers_spelling ON folder_markers (vault, spelling);

-- The bucket's CORS rules as JSON, or empty.
ALTER TABLE vaults ADD COLUMN cors TEXT NOT NULL DEFAULT '';

-- The publishing worker reads pending uploads vault by vault.
CREATE INDEX blobs_pending ON blobs (vault, next_at_ms, id) WHERE spool <> '';
CREATE INDEX blobs_delayed ON blobs (vault) WHERE spool <> '' AND problem <> '';

-- The directory in uploads.spool_dir, once one is used: the content of its identity file, and its last known path and usage.
CREATE TABLE spool_directory (
    one BIGINT PRIMARY KEY,
    id TEXT NOT NULL,
    path TEXT NOT NULL,
    bytes BIGINT NOT NULL
);
