-- 1 where what keeps it from being stored does not pass by itself. What was tried before this column says so once it is tried
-- again.
ALTER TABLE blobs ADD COLUMN needs_operator BIGINT NOT NULL DEFAULT 0;
