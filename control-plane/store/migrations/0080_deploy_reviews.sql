-- The outcome of the deploy's review, as JSON: the live deploy that it was compared with, and the accepted risks.
ALTER TABLE deploys ADD COLUMN review TEXT NOT NULL DEFAULT '{}';
