-- By which a control plane that was not told what became of a write finds out: the last one that is there
-- of each start of one.
CREATE TABLE audit_writers (
    writer TEXT PRIMARY KEY,
    number BIGINT NOT NULL,
    written_at_ms BIGINT NOT NULL
);

-- When the last entry was written: times never decrease, so that they stand for numbers.
ALTER TABLE audit_head ADD COLUMN at_ms BIGINT NOT NULL DEFAULT 0;

-- Lists that are read in order.
CREATE INDEX audit_outcome ON audit (outcome, seq);
CREATE INDEX audit_class ON audit (class, seq);
CREATE INDEX audit_action_outcome ON audit ((action || ' ' || outcome), seq);
CREATE INDEX audit_request_seq ON audit (request_id, seq);
