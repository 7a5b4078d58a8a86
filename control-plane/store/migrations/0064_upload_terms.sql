-- The term that an upload set itself, if it is longer than any that was requested before. 0 once that upload is finished.
ALTER TABLE blobs ADD COLUMN extend_epochs BIGINT NOT NULL DEFAULT 0;
-- The longest term that an upload set itself. Below 1, an upload also follows the vault's term. NULL in older rows, where that is unknown.
ALTER TABLE blobs ADD COLUMN own_epochs BIGINT;
