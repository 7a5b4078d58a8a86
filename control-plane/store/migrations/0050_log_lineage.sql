-- Edges that stay with the event log of an unrelated database.
CREATE TABLE unrelated_edges (
    node TEXT PRIMARY KEY,
    region TEXT NOT NULL,
    epoch BIGINT NOT NULL,
    seen_at_ms BIGINT NOT NULL
);

-- Edges leave an unrelated log if its epoch is at most this one.
ALTER TABLE checkpoint ADD COLUMN adopted_epoch BIGINT NOT NULL DEFAULT 0;

-- No purge before the log epoch `for_epoch` is after the position (epoch, seq). At most one row.
CREATE TABLE earlier_purges (
    for_epoch BIGINT PRIMARY KEY,
    epoch BIGINT NOT NULL,
    seq BIGINT NOT NULL
);
