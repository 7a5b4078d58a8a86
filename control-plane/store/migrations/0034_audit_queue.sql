-- Audit entries and webhook events that are committed but not numbered yet. Only PostgreSQL uses these tables.
CREATE TABLE audit_queue (
    id BIGSERIAL PRIMARY KEY,
    at_ms BIGINT NOT NULL,
    class TEXT NOT NULL,
    action TEXT NOT NULL,
    outcome TEXT NOT NULL,
    key_id TEXT NOT NULL,
    key_name TEXT NOT NULL,
    address TEXT NOT NULL,
    request_id TEXT NOT NULL,
    target TEXT NOT NULL,
    count BIGINT NOT NULL,
    detail TEXT NOT NULL
);
-- A target that is too long for the index audit_target must fail its own transaction, or it would block the queue.
CREATE INDEX audit_queue_target ON audit_queue (target, id);

CREATE TABLE outbox_queue (
    id BIGSERIAL PRIMARY KEY,
    kind TEXT NOT NULL,
    subject TEXT NOT NULL,
    vault TEXT NOT NULL,
    owner TEXT NOT NULL,
    key TEXT NOT NULL,
    body TEXT NOT NULL
);
