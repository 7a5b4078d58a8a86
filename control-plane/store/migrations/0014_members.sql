-- Whether files of a vault are encrypted before they come.
ALTER TABLE vaults ADD COLUMN encrypted BIGINT NOT NULL DEFAULT 0;

-- Keys that vaults are shared with, by their ids. Roles: 1 viewer, 2 contributor, 3 owner.
CREATE TABLE members (
    vault TEXT NOT NULL,
    member TEXT NOT NULL,
    role BIGINT NOT NULL,
    -- 0 for no end.
    until_ms BIGINT NOT NULL,
    -- What secrets are sealed to for it; empty if that is not known.
    recipient TEXT NOT NULL,
    created_at_ms BIGINT NOT NULL,
    created_by TEXT NOT NULL,
    PRIMARY KEY (vault, member)
);
CREATE INDEX members_member ON members (member);

-- By which keys become members. Of the code there is its hash. They stay until their end, though used up: whoever accepted one may
-- not have heard of it.
CREATE TABLE invitations (
    id TEXT PRIMARY KEY,
    hash BLOB NOT NULL,
    vault TEXT NOT NULL,
    role BIGINT NOT NULL,
    until_ms BIGINT NOT NULL,
    expires_at_ms BIGINT NOT NULL,
    uses BIGINT NOT NULL,
    -- Ids of the keys that accepted it, each in a line.
    accepted_by TEXT NOT NULL,
    -- What secrets are sealed to for whoever has the code; empty if nothing is.
    recipient TEXT NOT NULL,
    created_at_ms BIGINT NOT NULL,
    created_by TEXT NOT NULL
);
CREATE UNIQUE INDEX invitations_hash ON invitations (hash);
CREATE INDEX invitations_vault ON invitations (vault);

-- Pairs of keys of encrypted vaults: the public half, and the private one as it is sealed to each who may have it.
CREATE TABLE vault_secrets (
    vault TEXT NOT NULL,
    number BIGINT NOT NULL,
    recipient TEXT NOT NULL,
    recovery TEXT NOT NULL,
    created_at_ms BIGINT NOT NULL,
    created_by TEXT NOT NULL,
    PRIMARY KEY (vault, number)
);
CREATE TABLE sealed_copies (
    vault TEXT NOT NULL,
    number BIGINT NOT NULL,
    recipient TEXT NOT NULL,
    sealed BLOB NOT NULL,
    PRIMARY KEY (vault, recipient, number)
);
CREATE INDEX sealed_copies_number ON sealed_copies (vault, number);
