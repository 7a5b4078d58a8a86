-- The log epoch in which the latest scan of all files began. id_seq equals seq, unless an older control plane has since
-- appended events without updating file_ids.
ALTER TABLE head ADD COLUMN id_epoch BIGINT NOT NULL DEFAULT 0;
ALTER TABLE head ADD COLUMN id_seq BIGINT NOT NULL DEFAULT 0;
-- The last file that the scan has visited; NULL if no scan is running.
ALTER TABLE head ADD COLUMN id_scan_after TEXT;
-- 1 once the first scan has finished. Until then, edges receive no IDs.
ALTER TABLE head ADD COLUMN has_ids BIGINT NOT NULL DEFAULT 0;

-- Each ID by which edges accept a version. Only the holder of the log head writes it.
CREATE TABLE file_ids (
    file TEXT NOT NULL,
    version BIGINT NOT NULL,
    -- A blob or patch ID, or the ID that is derived from a CID.
    id BLOB NOT NULL,
    vault TEXT NOT NULL,
    -- The file's name; empty while it is in the trash.
    name BLOB NOT NULL,
    -- The ID under which Walrus stores the bytes.
    content BLOB NOT NULL,
    created_at_ms BIGINT NOT NULL,
    -- 1 unless the version is the current one.
    is_old BIGINT NOT NULL,
    -- 1 if the version is plain text that has been current in a public vault.
    was_public BIGINT NOT NULL,
    is_served BIGINT NOT NULL,
    -- An encoded wcdn.event.v1.IdFile.
    encoded BLOB NOT NULL,
    PRIMARY KEY (file, version, id)
);
CREATE INDEX file_ids_id ON file_ids (id, vault, is_served, is_old, created_at_ms);
CREATE INDEX file_ids_name ON file_ids (vault, name);
CREATE INDEX file_ids_content ON file_ids (content);

-- Who first stored each blob or quilt that holds a file. A row outlasts the files until the blob expires.
CREATE TABLE blob_provenance (
    id BLOB PRIMARY KEY,
    -- 0 someone else, 1 nobody had stored it when a publisher was first asked, 2 this deployment.
    provenance BIGINT NOT NULL,
    -- The row is deleted after this epoch, unless a file still has the blob.
    end_epoch BIGINT NOT NULL
);
CREATE INDEX blob_provenance_end ON blob_provenance (end_epoch);

-- The entries of the ID index that the log has yet to publish. The vault is empty for a change of blob_provenance.
CREATE TABLE changed_ids (
    id BLOB NOT NULL,
    vault TEXT NOT NULL,
    PRIMARY KEY (id, vault)
);
