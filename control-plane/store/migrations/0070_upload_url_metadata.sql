-- The metadata that an upload URL adds to its file, as a JSON object.
ALTER TABLE upload_urls ADD COLUMN metadata TEXT NOT NULL DEFAULT '{}';
CREATE INDEX upload_urls_by_vault ON upload_urls (vault, expires_at_ms, id);
