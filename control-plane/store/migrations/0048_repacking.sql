-- 1 if renewal rebuilds the vault's sparse quilts and merges its small ones.
ALTER TABLE vaults ADD COLUMN repacks BIGINT NOT NULL DEFAULT 0;

-- The ID of the quilt that a repack has ordered for these bytes, until they are certified again; otherwise empty.
ALTER TABLE blobs ADD COLUMN planned_quilt TEXT NOT NULL DEFAULT '';

-- The patch IDs that a row of `blobs` had before it was repacked. They are deleted with that row.
CREATE TABLE former_patches (
    patch BLOB NOT NULL,
    blob BLOB NOT NULL,
    PRIMARY KEY (patch, blob)
);
CREATE INDEX former_patches_blob ON former_patches (blob);
