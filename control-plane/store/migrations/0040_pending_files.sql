-- The 32-byte hash of each MiB, by which edges verify a pending file. NULL for small files and for older uploads.
ALTER TABLE blobs ADD COLUMN chunk_hashes BLOB;

-- Settings that SQL statements depend on. A row means that the feature is on.
CREATE TABLE features (name TEXT NOT NULL PRIMARY KEY);

-- The last times at which a client announced more files, sent its last file, and began to wait for certification.
ALTER TABLE vaults ADD COLUMN batch_more_ms BIGINT NOT NULL DEFAULT 0;
ALTER TABLE vaults ADD COLUMN batch_last_ms BIGINT NOT NULL DEFAULT 0;
ALTER TABLE vaults ADD COLUMN batch_wait_ms BIGINT NOT NULL DEFAULT 0;

-- 1 while the cost is incomplete, because the deploy was published before its files were stored.
ALTER TABLE deploys ADD COLUMN cost_pending BIGINT NOT NULL DEFAULT 0;

-- 1 if it was published that way. Only then do edges need the IDs that its files had before certification.
ALTER TABLE deploys ADD COLUMN instant BIGINT NOT NULL DEFAULT 0;

-- One row: the FROST per storage unit and the term of the last purchase.
CREATE TABLE observed_price (id BIGINT PRIMARY KEY, frost BIGINT NOT NULL, epochs BIGINT NOT NULL);
