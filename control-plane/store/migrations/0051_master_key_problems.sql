-- Control planes that lack a usable master key. Each refreshes its own row.
CREATE TABLE master_key_problems (
    node TEXT PRIMARY KEY,
    problem TEXT NOT NULL,
    seen_at_ms BIGINT NOT NULL
);
