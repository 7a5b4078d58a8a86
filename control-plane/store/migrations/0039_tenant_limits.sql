-- The suspension, traffic caps and budget of a vault or of an owner; the other key column is empty.
-- A vault's row outlives the vault, so that a vault or site that takes its name inherits the operator's limits.
CREATE TABLE tenant_limits (
    vault TEXT NOT NULL,
    owner TEXT NOT NULL,
    -- The name of the vault's site, until another site has that name.
    site TEXT NOT NULL DEFAULT '',
    suspended_at_ms BIGINT NOT NULL DEFAULT 0,
    reason TEXT NOT NULL DEFAULT '',
    -- Bytes per month; 0 for no cap.
    operator_cap BIGINT NOT NULL DEFAULT 0,
    tenant_cap BIGINT NOT NULL DEFAULT 0,
    -- The highest threshold of the cap that the traffic has reached: 0, 80 or 100.
    cap_percent BIGINT NOT NULL DEFAULT 0,
    -- The traffic of the vault's predecessor in the month that starts at this time.
    inherited_month_ms BIGINT NOT NULL DEFAULT 0,
    inherited_bytes BIGINT NOT NULL DEFAULT 0,
    max_frost_per_day BIGINT NOT NULL DEFAULT 0,
    -- The wcdn.edge.v1.Restriction that follows from the columns above.
    restriction BIGINT NOT NULL DEFAULT 0,
    PRIMARY KEY (vault, owner)
);
CREATE INDEX tenant_limits_site ON tenant_limits (site);

-- The owner whose budget a purchase uses.
ALTER TABLE spent ADD COLUMN owner TEXT NOT NULL DEFAULT '';

-- When the name of a deleted site was reserved; 0 if unknown.
ALTER TABLE sites ADD COLUMN reserved_at_ms BIGINT NOT NULL DEFAULT 0;
