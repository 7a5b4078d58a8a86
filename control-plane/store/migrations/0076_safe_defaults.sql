-- Whether `server_side_encryption` is on only because the vault is not public. It then ends when the vault becomes public.
ALTER TABLE vaults ADD COLUMN automatic_encryption BIGINT NOT NULL DEFAULT 0;
-- The generation of defaults that the vault has received. A control plane upgrades every vault that has an older one. That
-- also covers the vaults of old catalogs, and those that an older control plane creates after this migration.
ALTER TABLE vaults ADD COLUMN defaults_version BIGINT NOT NULL DEFAULT 0;

-- The master key with which replicas may encrypt. Those that have the key renew the claim.
CREATE TABLE master_key_claim (
    one BIGINT PRIMARY KEY,
    key_id TEXT NOT NULL,
    renewed_at_ms BIGINT NOT NULL
);
