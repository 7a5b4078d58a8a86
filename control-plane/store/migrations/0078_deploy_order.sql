-- These columns matter only while a deploy waits to go live. Each switch of its site sets one of them.

-- The last older deploy that went live after this one was created. This one then replaces it instead of `base`.
ALTER TABLE deploys ADD COLUMN follows TEXT NOT NULL DEFAULT '';
-- The deploy that went live instead of this one, and whether it did so by a rollback or a promotion.
ALTER TABLE deploys ADD COLUMN overtaken_by TEXT NOT NULL DEFAULT '';
ALTER TABLE deploys ADD COLUMN overtaken_by_rollback BIGINT NOT NULL DEFAULT 0;
