-- The prices that were last read from the chain. NULL if they are unknown.
ALTER TABLE observed_price ADD COLUMN storage_frost BIGINT;
ALTER TABLE observed_price ADD COLUMN write_frost BIGINT;
-- 1 if the upload was last postponed because every publisher rejected it.
ALTER TABLE blobs ADD COLUMN is_rejected BIGINT NOT NULL DEFAULT 0;
