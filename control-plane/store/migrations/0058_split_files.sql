-- 1 if the row describes a split file, whose bytes are stored on Walrus as parts. Its `content` is always empty.
-- An older control plane would send it as one blob. It sets `asked` before every request, so the constraint stops it.
ALTER TABLE blobs ADD COLUMN is_split BIGINT NOT NULL DEFAULT 0
    CONSTRAINT split_files_need_a_newer_control_plane CHECK (is_split = 0 OR asked = '');

-- For a part: the key of the split file's row, and the offset of the part's first byte.
ALTER TABLE blobs ADD COLUMN split_of BLOB;
ALTER TABLE blobs ADD COLUMN split_offset BIGINT NOT NULL DEFAULT 0;

-- For a part: the term that was bought since the file was last uploaded, or 0.
ALTER TABLE blobs ADD COLUMN split_epochs BIGINT NOT NULL DEFAULT 0;

CREATE INDEX blobs_parts ON blobs (split_of, split_offset) WHERE split_of IS NOT NULL;

-- The IDs of a split file's blobs, concatenated. Its `blob` column is empty.
ALTER TABLE warm_files ADD COLUMN parts BLOB;
