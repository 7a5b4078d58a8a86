-- Public access and lifecycle rules of S3 buckets.

-- The bucket's ACL, policy and public access block as JSON, or empty. Edges use only the column `access`.
ALTER TABLE vaults ADD COLUMN public_access TEXT NOT NULL DEFAULT '';

-- The bucket's lifecycle rules as JSON, or empty.
ALTER TABLE vaults ADD COLUMN lifecycle TEXT NOT NULL DEFAULT '';
-- When the next scan for expired objects is due, and the position of an unfinished scan as JSON.
ALTER TABLE vaults ADD COLUMN lifecycle_due_ms BIGINT NOT NULL DEFAULT 0;
ALTER TABLE vaults ADD COLUMN lifecycle_cursor TEXT NOT NULL DEFAULT '';
CREATE INDEX vaults_lifecycle ON vaults (lifecycle_due_ms) WHERE lifecycle <> '';
