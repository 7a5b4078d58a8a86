-- Whether edges compress responses to the vault's named URLs.
ALTER TABLE vaults ADD COLUMN compress BIGINT NOT NULL DEFAULT 0;

-- A site exists while its vault does. The row of a deleted site reserves the name for its owner.
CREATE TABLE sites (
    name TEXT PRIMARY KEY,
    vault TEXT NOT NULL,
    owner TEXT NOT NULL,
    -- The ID of the live deploy; empty before the first one.
    live TEXT NOT NULL,
    -- Random parts of manifest IDs. Each is replaced when the manifests that it identifies change.
    content_tag TEXT NOT NULL,
    fallback_tag TEXT NOT NULL,
    -- The number of the newest deploy.
    deploys BIGINT NOT NULL,
    created_at_ms BIGINT NOT NULL,
    deployed_at_ms BIGINT NOT NULL
);
CREATE INDEX sites_vault ON sites (vault);

CREATE TABLE deploys (
    id TEXT PRIMARY KEY,
    vault TEXT NOT NULL,
    number BIGINT NOT NULL,
    -- The deploy that this one replaces when it first goes live.
    base TEXT NOT NULL,
    preview BIGINT NOT NULL,
    message TEXT NOT NULL,
    redirects BLOB NOT NULL,
    headers BLOB NOT NULL,
    files BIGINT NOT NULL,
    bytes BIGINT NOT NULL,
    cost_frost BIGINT NOT NULL,
    created_at_ms BIGINT NOT NULL,
    created_by TEXT NOT NULL,
    -- When it last went live or was published as a preview; 0 if never.
    published_at_ms BIGINT NOT NULL,
    -- Until when the site serves its assets while another deploy is live; 0 if it does not.
    fallback_until_ms BIGINT NOT NULL,
    -- When it was last announced or replaced.
    fallback_since_ms BIGINT NOT NULL DEFAULT 0,
    -- When a background job removes its rows: 1 once it is deleted, 0 while it is retained.
    remove_at_ms BIGINT NOT NULL
);
CREATE INDEX deploys_vault ON deploys (vault, number);
CREATE INDEX deploys_fallback ON deploys (fallback_until_ms) WHERE fallback_until_ms > 0;
CREATE INDEX deploys_removal ON deploys (remove_at_ms) WHERE remove_at_ms > 0;

-- A path serves the version of the vault's file `name` that has this digest.
CREATE TABLE deploy_files (
    deploy TEXT NOT NULL,
    path BLOB NOT NULL,
    name BLOB NOT NULL,
    digest BLOB NOT NULL,
    is_asset BIGINT NOT NULL,
    PRIMARY KEY (deploy, path)
);
CREATE INDEX deploy_files_name ON deploy_files (name, deploy);
