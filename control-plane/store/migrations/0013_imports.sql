-- Accounts elsewhere whose files come over, and how far that is.
CREATE TABLE imports (
    id TEXT PRIMARY KEY,
    -- By whose address and key the account is read.
    publisher TEXT NOT NULL,
    -- What names of vaults begin with here.
    prefix TEXT NOT NULL,
    is_dry BIGINT NOT NULL,
    -- 1 reading, 2 moving, 3 done, 4 failed, 5 stopped.
    state BIGINT NOT NULL,
    -- Why it failed, or what it waits for.
    problem TEXT NOT NULL,
    -- 0 while it goes on.
    begun_at_ms BIGINT NOT NULL,
    ended_at_ms BIGINT NOT NULL,
    -- Who began it: the id and the name of the key.
    key TEXT NOT NULL,
    begun_by TEXT NOT NULL
);
CREATE INDEX imports_open ON imports (begun_at_ms) WHERE state < 3;

-- What an account has: all of it is noted before any of it comes.
CREATE TABLE import_files (
    import TEXT NOT NULL,
    -- Its id there.
    remote TEXT NOT NULL,
    -- The name of the vault, and that of the file in it.
    vault TEXT NOT NULL,
    name BLOB NOT NULL,
    media_type TEXT NOT NULL,
    bytes BIGINT NOT NULL,
    -- What Walrus has it under; empty if only the account has it.
    content BLOB NOT NULL,
    metadata TEXT NOT NULL,
    -- There; 0 if it is not known.
    created_at_ms BIGINT NOT NULL,
    expires_at_ms BIGINT NOT NULL,
    -- The epoch at whose beginning that is, if the account tells it; 0 if not.
    end_epoch BIGINT NOT NULL,
    -- 0 under way, 1 left, 2 linked, 3 copied, 4 known, 5 failed.
    outcome BIGINT NOT NULL,
    problem TEXT NOT NULL,
    PRIMARY KEY (import, remote)
);
CREATE INDEX import_files_next ON import_files (import, outcome, vault, name, created_at_ms, remote);

-- Which file here something of an account became, so that it comes once.
CREATE TABLE imported (
    publisher TEXT NOT NULL,
    remote TEXT NOT NULL,
    file TEXT NOT NULL,
    PRIMARY KEY (publisher, remote)
);
CREATE INDEX imported_file ON imported (file);
