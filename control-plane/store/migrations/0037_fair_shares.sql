-- The owner whose share of the spool an unfinished upload or a part uses.
ALTER TABLE uploads ADD COLUMN owner TEXT NOT NULL DEFAULT '';

-- The bytes that a manifest or a folder marker added to the usage of its vault and of the key that created it.
ALTER TABLE deploys ADD COLUMN charged_bytes BIGINT NOT NULL DEFAULT 0;
ALTER TABLE folder_markers ADD COLUMN charged_bytes BIGINT NOT NULL DEFAULT 0;
ALTER TABLE folder_markers ADD COLUMN created_by TEXT NOT NULL DEFAULT '';

-- The last count of the deploy's files by state, as JSON; empty if there is none.
ALTER TABLE deploys ADD COLUMN summary TEXT NOT NULL DEFAULT '';

-- Host names whose verified claim was removed.
CREATE TABLE removed_hosts (
    host TEXT PRIMARY KEY,
    vault TEXT NOT NULL,
    owner TEXT NOT NULL,
    -- The last status of the claim, which has the backoff of its certificate orders.
    status TEXT NOT NULL,
    removed_at_ms BIGINT NOT NULL
);

-- The certificate orders of the last three hours.
CREATE TABLE certificate_orders (
    host TEXT NOT NULL,
    at_ms BIGINT NOT NULL,
    owner TEXT NOT NULL,
    PRIMARY KEY (host, at_ms)
);
