-- Spool entries that downloads are reading. `released_at_ms` is 0 while a version still needs the entry.
CREATE TABLE spool_leases (
    name TEXT NOT NULL PRIMARY KEY,
    length BIGINT NOT NULL,
    owner_key BIGINT NOT NULL,
    expires_at_ms BIGINT NOT NULL,
    released_at_ms BIGINT NOT NULL
);
