-- Who gets files by their names: 1 everybody, 2 whoever shows a key that may read them, 3 whoever has a link. Vaults that were
-- made before there were names show nobody what they did not show.
ALTER TABLE vaults ADD COLUMN access BIGINT NOT NULL DEFAULT 3;
ALTER TABLE vaults ADD COLUMN max_age_s BIGINT NOT NULL DEFAULT 0;
ALTER TABLE vaults ADD COLUMN site BIGINT NOT NULL DEFAULT 0;
-- What links are signed under, each in a line: the number of a key, and until when it is good; 0 for no end.
ALTER TABLE vaults ADD COLUMN link_keys TEXT NOT NULL DEFAULT '1 0';

-- Vaults by their names, however their letters are written.
CREATE INDEX vaults_folded ON vaults (folded);

-- Names that lead elsewhere by now, until the log tells edges. Each row is added in the transaction that moves the name. Without a
-- name it is of a vault, by what that is called.
-- Ids begin with how the name moved, 1 by a caller and 0 with a blob, and with when, so that the latest are the highest.
CREATE TABLE moved_names (
    id TEXT PRIMARY KEY,
    vault TEXT NOT NULL,
    name BLOB NOT NULL
);

-- What IPFS calls the same bytes; empty where that is not known.
ALTER TABLE blobs ADD COLUMN cid TEXT NOT NULL DEFAULT '';
CREATE INDEX blobs_cid ON blobs (cid) WHERE cid <> '';
