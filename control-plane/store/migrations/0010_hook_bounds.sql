-- What bounds a hook, as it bounded the key that made it. A hook of before has no bounds.
ALTER TABLE hooks ADD COLUMN networks TEXT NOT NULL DEFAULT '';
ALTER TABLE hooks ADD COLUMN per_minute BIGINT NOT NULL DEFAULT 0;
ALTER TABLE hooks ADD COLUMN expires_at_ms BIGINT NOT NULL DEFAULT 0;
