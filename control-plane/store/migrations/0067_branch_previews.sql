-- The branch that a preview was built from, and the label that stands for it in host names. Both are empty for other deploys.
ALTER TABLE deploys ADD COLUMN branch TEXT NOT NULL DEFAULT '';
ALTER TABLE deploys ADD COLUMN branch_label TEXT NOT NULL DEFAULT '';
