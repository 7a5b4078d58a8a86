-- A person in one role, and a CI trust rule, each have an API key whose secret nobody knows. Sessions act as that key.
-- `holder` describes them as JSON, and `holder_id` finds them. Both are empty for an ordinary key.
ALTER TABLE api_keys ADD COLUMN holder_id TEXT NOT NULL DEFAULT '';
ALTER TABLE api_keys ADD COLUMN holder TEXT NOT NULL DEFAULT '';
CREATE INDEX api_keys_holder ON api_keys (holder_id);

CREATE TABLE people (
    id TEXT PRIMARY KEY,
    issuer TEXT NOT NULL,
    subject TEXT NOT NULL,
    -- For display. It is neither unique nor stable.
    name TEXT NOT NULL,
    signed_in_at_ms BIGINT NOT NULL,
    offboarded_at_ms BIGINT NOT NULL,
    UNIQUE (issuer, subject)
);

CREATE TABLE sessions (
    id TEXT PRIMARY KEY,
    hash BLOB NOT NULL UNIQUE,
    key TEXT NOT NULL,
    kind TEXT NOT NULL,
    address TEXT NOT NULL,
    created_at_ms BIGINT NOT NULL,
    -- 0 once the session is revoked, so that no difference between clocks can extend it.
    expires_at_ms BIGINT NOT NULL
);
CREATE INDEX sessions_key ON sessions (key);
CREATE INDEX sessions_expiry ON sessions (expires_at_ms);

-- The tokens that were exchanged for a session, until they expire.
CREATE TABLE used_tokens (
    hash BLOB PRIMARY KEY,
    expires_at_ms BIGINT NOT NULL
);
CREATE INDEX used_tokens_expiry ON used_tokens (expires_at_ms);

-- Logins of the CLI that wait for a person's approval.
CREATE TABLE logins (
    -- Derived from the device code.
    id TEXT PRIMARY KEY,
    user_code TEXT NOT NULL UNIQUE,
    address TEXT NOT NULL,
    -- The address, or its IPv6 network, by which pending logins are counted.
    client TEXT NOT NULL,
    expires_at_ms BIGINT NOT NULL,
    -- The session that approved the login, or empty.
    approved_by TEXT NOT NULL,
    is_denied BIGINT NOT NULL
);
