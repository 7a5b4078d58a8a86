-- The key that said where a channel leads; empty where that was before this column.
ALTER TABLE alert_channels ADD COLUMN created_by TEXT NOT NULL DEFAULT '';
