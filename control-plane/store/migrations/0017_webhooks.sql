-- What any webhook wants to hear of, one type or class of events a line, and the number of the last event. Whoever writes to the audit
-- log holds this row, so that events are numbered in the order in which they happened.
ALTER TABLE audit_head ADD COLUMN wanted TEXT NOT NULL DEFAULT '';
ALTER TABLE audit_head ADD COLUMN events BIGINT NOT NULL DEFAULT 0;

CREATE TABLE webhooks (
    id TEXT PRIMARY KEY,
    name TEXT NOT NULL UNIQUE,
    url TEXT NOT NULL,
    -- Types and classes of events, and ids of vaults, each in a line; empty for all.
    events TEXT NOT NULL,
    vaults TEXT NOT NULL,
    enabled BIGINT NOT NULL,
    enabled_at_ms BIGINT NOT NULL,
    -- Why it was disabled by itself; empty if it was not.
    disabled_reason TEXT NOT NULL DEFAULT '',
    created_at_ms BIGINT NOT NULL,
    created_by TEXT NOT NULL,
    -- The number of its secret, and until when the one before signs, too. Neither is kept: they follow from these.
    secret BIGINT NOT NULL DEFAULT 1,
    former_until_ms BIGINT NOT NULL DEFAULT 0,
    last_success_at_ms BIGINT NOT NULL DEFAULT 0,
    -- Since then.
    failures BIGINT NOT NULL DEFAULT 0,
    failing_since_ms BIGINT NOT NULL DEFAULT 0,
    -- Until when it wants to be left alone.
    rests_until_ms BIGINT NOT NULL DEFAULT 0
);
CREATE INDEX webhooks_created_by ON webhooks (created_by);

-- What happened, until somebody has given it to the webhooks that want it. Each is added in the transaction that made it happen.
CREATE TABLE outbox (
    number BIGINT PRIMARY KEY,
    kind TEXT NOT NULL,
    -- What it is about: events of one subject stay in their order. Empty where there is none to keep.
    subject TEXT NOT NULL,
    -- Who may hear of it: whoever sees this vault of this owner, and this key. Empty for none.
    vault TEXT NOT NULL,
    owner TEXT NOT NULL,
    key TEXT NOT NULL,
    -- As it is sent.
    body TEXT NOT NULL
);

CREATE TABLE deliveries (
    id TEXT PRIMARY KEY,
    webhook TEXT NOT NULL,
    -- Of the event.
    number BIGINT NOT NULL,
    kind TEXT NOT NULL,
    subject TEXT NOT NULL,
    body TEXT NOT NULL,
    -- 1 waiting, 2 delivered, 3 failed.
    state BIGINT NOT NULL,
    created_at_ms BIGINT NOT NULL,
    -- 0 once it has left, and while an earlier one about the same thing has not.
    next_at_ms BIGINT NOT NULL,
    tries BIGINT NOT NULL DEFAULT 0,
    -- Of the last try.
    tried_at_ms BIGINT NOT NULL DEFAULT 0,
    took_ms BIGINT NOT NULL DEFAULT 0,
    status BIGINT NOT NULL DEFAULT 0,
    answer TEXT NOT NULL DEFAULT '',
    problem TEXT NOT NULL DEFAULT ''
);
CREATE INDEX deliveries_webhook ON deliveries (webhook, id);
CREATE INDEX deliveries_due ON deliveries (webhook, next_at_ms) WHERE next_at_ms > 0;
CREATE INDEX deliveries_waiting ON deliveries (webhook, subject, number) WHERE state = 1;
CREATE INDEX deliveries_failed ON deliveries (webhook, id) WHERE state = 3;

-- After how many days a key is to be given another text, 0 for never, and when that is; whether it ends otherwise; and of which
-- moment before its end somebody was told last.
ALTER TABLE api_keys ADD COLUMN rotate_days BIGINT NOT NULL DEFAULT 0;
ALTER TABLE api_keys ADD COLUMN rotate_at_ms BIGINT NOT NULL DEFAULT 0;
ALTER TABLE api_keys ADD COLUMN ends_unrotated BIGINT NOT NULL DEFAULT 0;
ALTER TABLE api_keys ADD COLUMN told_ms BIGINT NOT NULL DEFAULT 0;
