-- Publishers that may have paid for a blob without reporting a cost. A row is written before each request, so it survives a crash.
CREATE TABLE unconfirmed_purchases (
    blob BLOB NOT NULL,
    publisher TEXT NOT NULL,
    -- Requests to this publisher, starting with the first one that may have been paid.
    attempts BIGINT NOT NULL,
    -- The estimated cost; 0 once storage nodes have reported that nothing was bought.
    frost BIGINT NOT NULL,
    at_ms BIGINT NOT NULL,
    PRIMARY KEY (blob, publisher)
);

-- The part of cost_frost that is an estimate.
ALTER TABLE blobs ADD COLUMN estimated_cost_frost BIGINT NOT NULL DEFAULT 0;
