-- When a node stopped cleanly or was forgotten. This applies only while it equals lost_at_ms: an earlier version
-- resets lost_at_ms when the node returns, and does not know this column.
ALTER TABLE nodes ADD COLUMN departed_at_ms BIGINT;

-- 1 if an operator forgot the node, 0 if it stopped cleanly.
ALTER TABLE nodes ADD COLUMN forgotten BIGINT NOT NULL DEFAULT 0;
