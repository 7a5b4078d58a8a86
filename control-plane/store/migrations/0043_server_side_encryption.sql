-- Whether the control plane encrypts every new version in the vault.
ALTER TABLE vaults ADD COLUMN server_side_encryption BIGINT NOT NULL DEFAULT 0;
CREATE INDEX vaults_with_encryption ON vaults (id) WHERE server_side_encryption = 1;

-- An encrypted version holds its own key, so deleting the row destroys the key. Copies repeat the values. The row in `blobs`
-- describes only the ciphertext, which anyone can download and upload again. All columns are NULL for other versions.
ALTER TABLE versions ADD COLUMN key_id TEXT;
ALTER TABLE versions ADD COLUMN wrapped_key BLOB;
ALTER TABLE versions ADD COLUMN master_key_id TEXT;
ALTER TABLE versions ADD COLUMN plain_size BIGINT;
ALTER TABLE versions ADD COLUMN plain_digest BLOB;
ALTER TABLE versions ADD COLUMN plain_cid TEXT;
CREATE INDEX versions_by_key ON versions (key_id) WHERE key_id IS NOT NULL;
CREATE INDEX versions_by_master_key ON versions (master_key_id) WHERE master_key_id IS NOT NULL;
CREATE INDEX versions_by_plain_cid ON versions (plain_cid) WHERE plain_cid IS NOT NULL;

-- The size of a sealed spool entry at the offset in `received`.
ALTER TABLE uploads ADD COLUMN sealed_bytes BIGINT NOT NULL DEFAULT 0;
