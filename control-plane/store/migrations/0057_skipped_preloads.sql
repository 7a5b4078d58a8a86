-- The regions in `served` that did not preload the content, one per line. Ignored while `served` is empty.
ALTER TABLE blobs ADD COLUMN preload_skipped TEXT NOT NULL DEFAULT '';
