-- Whether edges resize the images of the vault or its site.
ALTER TABLE vaults ADD COLUMN resize_images BIGINT NOT NULL DEFAULT 0;
-- The hosts whose pages may embed the files, one per line. Empty allows all.
ALTER TABLE vaults ADD COLUMN allowed_referrers TEXT NOT NULL DEFAULT '';
-- Whether versions other than the current one require an API key.
ALTER TABLE vaults ADD COLUMN hide_old_versions BIGINT NOT NULL DEFAULT 0;
