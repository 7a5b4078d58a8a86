-- The term that an upload set itself, if it is longer than any that was requested before. 0 once that upload is finished.
ALTER TABLE blobs ADD COLUMN extend_epochs BIGINT NOT NULL DEFAULT 0;
