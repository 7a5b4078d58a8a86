-- 1 if the edge accepts signed URLs that name their API key.
ALTER TABLE nodes ADD COLUMN checks_signers BIGINT NOT NULL DEFAULT 0;

-- For a login of the CLI, the session that approved it. Revoking that session ends this one.
ALTER TABLE sessions ADD COLUMN approved_by TEXT NOT NULL DEFAULT '';
-- The groups and claims that the role required when the person signed in, as JSON. Empty if they are unknown.
ALTER TABLE sessions ADD COLUMN conditions TEXT NOT NULL DEFAULT '';
