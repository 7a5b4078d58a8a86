-- The price of storage when each daily budget was set. The deployment's budget has the empty owner.
CREATE TABLE budget_prices (
    owner TEXT NOT NULL PRIMARY KEY,
    max_frost BIGINT NOT NULL,
    unit_frost BIGINT NOT NULL,
    since_ms BIGINT NOT NULL
);
