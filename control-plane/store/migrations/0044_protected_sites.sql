-- The PBKDF2 hash of the site's password; empty if it has none.
ALTER TABLE sites ADD COLUMN password_hash TEXT NOT NULL DEFAULT '';
-- Whether only the host names of single deploys require the password.
ALTER TABLE sites ADD COLUMN previews_only BIGINT NOT NULL DEFAULT 0;

-- Whether the deploy uses only encrypted versions.
ALTER TABLE deploys ADD COLUMN encrypted BIGINT NOT NULL DEFAULT 0;
-- Whether its `_headers` has a Basic-Auth rule.
ALTER TABLE deploys ADD COLUMN has_passwords BIGINT NOT NULL DEFAULT 0;
-- Whether the site's password has covered it. Only going live on a public site resets this.
ALTER TABLE deploys ADD COLUMN protected BIGINT NOT NULL DEFAULT 0;
