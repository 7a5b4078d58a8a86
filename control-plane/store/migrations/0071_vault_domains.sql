-- Whether the claim serves the vault's files by name, instead of a site.
ALTER TABLE domains ADD COLUMN serves_vault BIGINT NOT NULL DEFAULT 0;
-- Whether the last check found that viewers can reach the vault at this host name, so that the API's URLs may use it.
ALTER TABLE domains ADD COLUMN is_reachable BIGINT NOT NULL DEFAULT 0;
