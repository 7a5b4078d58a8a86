-- Claims of sites to host names. Several sites may claim the same host name.
CREATE TABLE domains (
    host TEXT NOT NULL,
    -- The ID of the site's vault.
    vault TEXT NOT NULL,
    -- The value of the TXT record that proves this claim.
    token TEXT NOT NULL,
    created_at_ms BIGINT NOT NULL,
    next_check_at_ms BIGINT NOT NULL,
    -- The results of DNS checks and certificate orders, as JSON.
    status TEXT NOT NULL,
    PRIMARY KEY (host, vault)
);
CREATE INDEX domains_vault ON domains (vault);
CREATE INDEX domains_due ON domains (next_check_at_ms);

-- The one verified claim of each host name.
CREATE TABLE verified_hosts (
    host TEXT PRIMARY KEY,
    vault TEXT NOT NULL,
    -- The certificate's ID, its chain and details as JSON, and its encrypted private key. All are empty if there is none.
    certificate_id TEXT NOT NULL,
    certificate TEXT NOT NULL,
    sealed_key BLOB NOT NULL,
    -- The pending HTTP-01 challenge. Both are empty if there is none.
    challenge_token TEXT NOT NULL,
    key_authorization TEXT NOT NULL
);

-- The encrypted ACME account for each directory URL.
CREATE TABLE acme_accounts (
    directory TEXT PRIMARY KEY,
    sealed BLOB NOT NULL
);
