-- When the expiry of imported content is next read from Sui or the storage nodes; 0 if it has never been read.
ALTER TABLE blobs ADD COLUMN expiry_check_ms BIGINT NOT NULL DEFAULT 0;
CREATE INDEX blobs_imported ON blobs (expiry_check_ms) WHERE state = 3 AND LENGTH(digest) = 0 AND LENGTH(content) > 0;

-- The commands that extend the imported blobs that expire first.
ALTER TABLE expiry_counts ADD COLUMN extend_advice TEXT NOT NULL DEFAULT '';
