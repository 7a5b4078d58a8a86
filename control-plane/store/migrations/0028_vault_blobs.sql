-- The vault that a row belongs to and that pays for it; empty on older rows, which several vaults may share.
-- A second vault with the same bytes gets its own row, whose id is the blob ID followed by eight random bytes.
ALTER TABLE blobs ADD COLUMN vault TEXT NOT NULL DEFAULT '';

-- The spool name of bytes that could not be stored. They stay until the upload is retried or deleted.
ALTER TABLE blobs ADD COLUMN retained TEXT NOT NULL DEFAULT '';

-- Spool names that have been retained. The sweep frees those that no row refers to any more.
CREATE TABLE retained_spool (
    name TEXT PRIMARY KEY
);

CREATE INDEX blobs_retained ON blobs (retained) WHERE retained <> '';
