-- The CID of a blocked blob's bytes, by which batched uploads without a blob ID are matched; empty if unknown.
ALTER TABLE blocks ADD COLUMN matching_cid TEXT NOT NULL DEFAULT '';
-- When to read the blob for that CID; -1 if that is done or unnecessary.
ALTER TABLE blocks ADD COLUMN match_at_ms BIGINT NOT NULL DEFAULT 0;
CREATE INDEX blocks_matching_cid ON blocks (matching_cid) WHERE matching_cid <> '';
CREATE INDEX blocks_unmatched ON blocks (blocked_at_ms DESC, match_at_ms) WHERE match_at_ms >= 0 AND cid = '' AND LENGTH(content) = 32;
