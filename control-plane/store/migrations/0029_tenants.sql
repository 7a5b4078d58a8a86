-- Former names of renamed and deleted vaults, in Unicode NFC. Only the owner can use one again.
CREATE TABLE reserved_names (
    name TEXT PRIMARY KEY,
    owner TEXT NOT NULL,
    -- The vault that last had the name, and the size limit that an operator had set on it (0 for none).
    vault TEXT NOT NULL,
    operator_max_bytes BIGINT NOT NULL,
    reserved_at_ms BIGINT NOT NULL
);
CREATE INDEX reserved_names_owner ON reserved_names (owner, name);
CREATE INDEX reserved_names_vault ON reserved_names (vault);

-- The last audit entry that was checked for a name freed by an older control plane.
CREATE TABLE reserved_names_head (
    one BIGINT PRIMARY KEY,
    seq BIGINT NOT NULL
);

-- The size limit that an operator set (0 for none), and the value of max_bytes when it was recorded. If max_bytes differs from
-- checked_max_bytes, an older control plane changed it.
ALTER TABLE vaults ADD COLUMN operator_max_bytes BIGINT NOT NULL DEFAULT 0;
ALTER TABLE vaults ADD COLUMN checked_max_bytes BIGINT NOT NULL DEFAULT 0;

-- Whether the member consented: 1 yes, 0 no, -1 not determined yet, because an older control plane wrote the row.
ALTER TABLE members ADD COLUMN consent BIGINT NOT NULL DEFAULT -1;

-- Like traffic_contents, for requests whose URL names a vault. Several vaults can serve the same content.
CREATE TABLE traffic_vault_contents (
    batch BIGINT NOT NULL,
    hour BIGINT NOT NULL,
    region TEXT NOT NULL,
    content BLOB NOT NULL,
    vault TEXT NOT NULL,
    requests BIGINT NOT NULL,
    bytes BIGINT NOT NULL,
    PRIMARY KEY (batch, hour, region, content, vault)
);
