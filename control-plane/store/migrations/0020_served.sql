-- When every region had fetched a version; 0 while one has not. -1 where nobody waits for that: versions that were there before this
-- column, and links, which nobody fetches unasked.
ALTER TABLE versions ADD COLUMN served_at_ms BIGINT NOT NULL DEFAULT -1;
CREATE INDEX versions_unserved ON versions (created_at_ms) WHERE served_at_ms = 0;
