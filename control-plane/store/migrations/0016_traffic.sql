-- What viewers took, by time. Figures are encoded; store/traffic.rs says what of, and how many rows there are.
CREATE TABLE traffic (
    -- 1 minute, 2 hour, 3 day, 4 month: each begins when one does in UTC.
    step BIGINT NOT NULL,
    -- 1 a region, 2 a node, 3 an API key, 4 a vault, 5 contents of a region, 6 contents of a vault.
    subject BIGINT NOT NULL,
    at_ms BIGINT NOT NULL,
    -- A region or a node by its name, others by their ids. What control planes did is of a region without a name.
    name TEXT NOT NULL,
    -- Of a vault whose it was, of a node its region; else empty.
    owner TEXT NOT NULL,
    figures BLOB NOT NULL,
    PRIMARY KEY (step, subject, at_ms, name, owner)
);

-- How far each node has told, by the series of its numbers.
CREATE TABLE traffic_series (
    node TEXT NOT NULL,
    series BIGINT NOT NULL,
    number BIGINT NOT NULL,
    until_ms BIGINT NOT NULL,
    told_at_ms BIGINT NOT NULL,
    -- Whether it told of a time that cannot be.
    is_off BIGINT NOT NULL,
    PRIMARY KEY (node, series)
);

-- Contents of young hours. Those of a batch are packed together once nothing more comes to it.
CREATE TABLE traffic_contents (
    batch BIGINT NOT NULL,
    hour BIGINT NOT NULL,
    region TEXT NOT NULL,
    content BLOB NOT NULL,
    -- Empty if it is in none.
    vault TEXT NOT NULL,
    requests BIGINT NOT NULL,
    bytes BIGINT NOT NULL,
    PRIMARY KEY (batch, hour, region, content)
);

-- What is to be added to figures. Rows are added and deleted, and never changed: so uploads wait for nobody.
CREATE TABLE traffic_news (
    id TEXT PRIMARY KEY,
    at_ms BIGINT NOT NULL,
    subject BIGINT NOT NULL,
    name TEXT NOT NULL,
    owner TEXT NOT NULL,
    figures BLOB NOT NULL
);

-- Held by whoever writes figures.
CREATE TABLE traffic_head (
    one BIGINT PRIMARY KEY,
    -- Batches before it get nothing more.
    open_ms BIGINT NOT NULL,
    -- Those before it are packed.
    packed_ms BIGINT NOT NULL,
    -- The last day of which there is a report.
    day_ms BIGINT NOT NULL
);
