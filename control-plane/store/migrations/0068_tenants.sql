-- Every name that owns vaults or has owned them. A starting control plane adds the names that are in use and have no row.
CREATE TABLE tenants (
    name TEXT PRIMARY KEY,
    -- 'active', 'api_key', 'ambiguous' or 'deleted'.
    state TEXT NOT NULL,
    -- Whether the row was added because a vault, an API key or a limit named it. A recovery can add such a row again.
    is_implicit BIGINT NOT NULL,
    created_at_ms BIGINT NOT NULL,
    -- Empty if the name was in use before it had a row.
    created_by TEXT NOT NULL
);
