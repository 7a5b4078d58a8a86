-- 1 if the latest search for a recoverable row showed that no edge has its bytes.
ALTER TABLE blobs ADD COLUMN missing BIGINT NOT NULL DEFAULT 0;

-- The number of blobs that a purge or deletion left cached, because edges may hold their last copy.
ALTER TABLE changes ADD COLUMN spared BIGINT NOT NULL DEFAULT 0;
