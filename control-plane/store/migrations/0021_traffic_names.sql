-- The same as traffic_contents, for files that were asked for by their names. The first of them are in traffic, too: there the
-- subject is 7 for names of a region, 8 for names of a vault.
CREATE TABLE traffic_names (
    batch BIGINT NOT NULL,
    hour BIGINT NOT NULL,
    region TEXT NOT NULL,
    -- The id of the file.
    content BLOB NOT NULL,
    vault TEXT NOT NULL,
    requests BIGINT NOT NULL,
    bytes BIGINT NOT NULL,
    PRIMARY KEY (batch, hour, region, content)
);
