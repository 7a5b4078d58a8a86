-- Walrus Sites, each at the version that edges serve.
CREATE TABLE walrus_sites (
    -- The ID of the site object: "0x" and 64 hexadecimal digits.
    id TEXT PRIMARY KEY,
    name TEXT NOT NULL,
    -- The owner's address. Empty if the object has none.
    owner TEXT NOT NULL,
    version BIGINT NOT NULL,
    -- The Sui checkpoint at which this version was read. 0 if unknown.
    checkpoint BIGINT NOT NULL,
    -- 0 until the site was read after its version had stopped changing.
    is_settled BIGINT NOT NULL,
    manifest_id TEXT NOT NULL,
    files BIGINT NOT NULL,
    ignored_entries BIGINT NOT NULL,
    updated_at_ms BIGINT NOT NULL,
    -- The approximate time of the last lookup by an edge.
    used_at_ms BIGINT NOT NULL,
    -- A version that cannot be served, and the reason.
    rejected_version BIGINT NOT NULL DEFAULT 0,
    problem TEXT NOT NULL DEFAULT '',
    -- The results of the last expiry check.
    bytes BIGINT NOT NULL DEFAULT 0,
    expires_at_ms BIGINT NOT NULL DEFAULT 0,
    expiry_checked_at_ms BIGINT NOT NULL DEFAULT 0
);

-- The manifests of current and recently replaced versions.
CREATE TABLE walrus_site_manifests (
    id TEXT PRIMARY KEY,
    size BIGINT NOT NULL,
    -- 0 while a site uses the manifest.
    replaced_at_ms BIGINT NOT NULL,
    -- A wcdn.edge.v1.WalrusSiteManifest. It comes last, so that SQLite reads the other columns without it.
    encoded BLOB NOT NULL
);

-- SuiNS names and pointer objects, with the site that each resolves to.
CREATE TABLE walrus_site_names (
    name TEXT PRIMARY KEY,
    site TEXT NOT NULL,
    -- The Sui objects that determine the site, with their versions, as JSON.
    dependencies TEXT NOT NULL,
    checkpoint BIGINT NOT NULL,
    -- 0 if the name does not expire.
    expires_at_ms BIGINT NOT NULL,
    checked_at_ms BIGINT NOT NULL,
    created_at_ms BIGINT NOT NULL
);
CREATE INDEX walrus_site_names_site ON walrus_site_names (site);

-- The last known state of removed sites and names, so that a lagging full node cannot restore an older one.
CREATE TABLE walrus_site_tombstones (
    -- A site's ID, or a name's lookup name.
    id TEXT PRIMARY KEY,
    version BIGINT NOT NULL,
    checkpoint BIGINT NOT NULL,
    removed_at_ms BIGINT NOT NULL
);
