-- Drains of regions. A resumed region keeps its row, with `drained_at_ms` 0, because edges need its revision.
CREATE TABLE region_drains (
    region TEXT NOT NULL PRIMARY KEY,
    revision BIGINT NOT NULL,
    reason TEXT NOT NULL,
    drained_by TEXT NOT NULL,
    drained_at_ms BIGINT NOT NULL
);
