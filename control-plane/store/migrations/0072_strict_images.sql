-- Whether a request with image options gets an error instead of the original.
ALTER TABLE vaults ADD COLUMN strict_images BIGINT NOT NULL DEFAULT 0;
