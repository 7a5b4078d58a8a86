-- 1 if the row was imported without renewal, so that it is not renewed although its vault renews. A part follows its whole row.
ALTER TABLE blobs ADD COLUMN skips_renewal BIGINT NOT NULL DEFAULT 0;
-- Whether an account import may buy storage. Those of older control planes did.
ALTER TABLE imports ADD COLUMN renews BIGINT NOT NULL DEFAULT 1;

-- For private plain text that a renewal is replacing: the key of its ciphertext and the parts that are stored, as JSON.
ALTER TABLE blobs ADD COLUMN encryption_plan TEXT;
-- Why a renewal could not encrypt private plain text, and renewed it instead.
ALTER TABLE blobs ADD COLUMN encryption_problem TEXT NOT NULL DEFAULT '';

-- For a version that a renewal has encrypted: the key of its former row in `blobs`, and the content ID and end epoch of
-- the plain text that stays on Walrus. The content ID is empty for a split file. All are NULL for other versions.
ALTER TABLE versions ADD COLUMN plain_blob BLOB;
ALTER TABLE versions ADD COLUMN plain_content BLOB;
ALTER TABLE versions ADD COLUMN plain_end_epoch BIGINT;
CREATE INDEX versions_by_plain_content ON versions (plain_content) WHERE plain_content IS NOT NULL;
