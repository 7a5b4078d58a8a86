//! The triggers that record changes in `catalog_changes`.
//!
//! Triggers cover every statement, including those of an older control plane during an upgrade. They are not in a migration, because
//! their syntax differs between the databases, and because they exist only while backups are on.

use std::collections::BTreeMap;

use sqlx::{AssertSqlSafe, Executor as _};

use crate::{
    StoreError, Tx, base32,
    db::{statement::is_postgres, states::with_states},
};

/// One trigger.
pub(super) struct Rule {
    /// The text after `AFTER`.
    pub(super) event: &'static str,
    pub(super) condition: &'static str,
    /// The kind of record or notice, or "snapshot" for a change that only brings the next snapshot forward.
    pub(super) kind: &'static str,
    /// The SQL for the subject, optionally with a `FROM` clause.
    subject: &'static str,
}

const fn rule(event: &'static str, kind: &'static str, subject: &'static str) -> Rule {
    Rule { event, condition: "1 = 1", kind, subject }
}

/// The subject of a change to `tenant_limits`: the name of the vault or of the owner.
const TENANT: &str = "COALESCE((SELECT name FROM vaults WHERE id = NEW.vault), NEW.owner)";

/// The triggers. `tests/schema.rs` checks them against every column of the schema.
pub(super) const RULES: &[Rule] = &[
    rule("INSERT ON files", "file", "NEW.id"),
    rule("UPDATE ON files", "file", "NEW.id"),
    rule("DELETE ON files", "file", "OLD.id"),
    // A new version also updates its file. The `etag_` columns change together with the file or the blob.
    rule("UPDATE OF blob, media_type, etag, s3_details, from_s3 ON versions", "file", "NEW.file"),
    // A pending version was encrypted, and no snapshot has its new spool entry.
    rule("UPDATE OF key_id ON versions", "snapshot", "''"),
    rule("DELETE ON versions", "file", "OLD.file"),
    rule(
        "UPDATE OF state, content, end_epoch, vault, spool, skips_renewal ON blobs",
        "file",
        "file FROM versions WHERE blob = COALESCE(NEW.split_of, NEW.id)",
    )
    .when(
        "NEW.state <> OLD.state OR NEW.content <> OLD.content OR NEW.end_epoch <> OLD.end_epoch \
         OR NEW.vault <> OLD.vault OR NEW.spool <> OLD.spool \
         OR NEW.skips_renewal <> OLD.skips_renewal",
    ),
    rule("INSERT ON vaults", "vault", "NEW.id"),
    rule(
        "UPDATE OF revision, access, link_keys, cors, public_access, lifecycle, max_bytes ON vaults",
        "vault",
        "NEW.id",
    ),
    rule("DELETE ON vaults", "deleted_vault", "OLD.id"),
    rule("UPDATE OF access, server_side_encryption, link_keys, owner ON vaults", "snapshot", "''")
        .when(
            "NEW.access > OLD.access OR NEW.server_side_encryption > OLD.server_side_encryption \
         OR NEW.link_keys <> OLD.link_keys OR NEW.owner <> OLD.owner",
        ),
    rule("UPDATE OF allowed_referrers, hide_old_versions ON vaults", "snapshot", "''").when(
        "NEW.allowed_referrers <> OLD.allowed_referrers \
         OR NEW.hide_old_versions <> OLD.hide_old_versions",
    ),
    rule("UPDATE OF strict_images ON vaults", "snapshot", "''")
        .when("NEW.strict_images <> OLD.strict_images"),
    rule("INSERT ON members", "vault", "NEW.vault"),
    rule("UPDATE ON members", "vault", "NEW.vault"),
    rule("DELETE ON members", "vault", "OLD.vault"),
    rule("DELETE ON members", "snapshot", "''"),
    rule("INSERT ON invitations", "vault", "NEW.vault"),
    rule("UPDATE ON invitations", "vault", "NEW.vault"),
    rule("DELETE ON invitations", "vault", "OLD.vault"),
    rule("DELETE ON invitations", "snapshot", "''"),
    rule("INSERT ON vault_secrets", "vault", "NEW.vault"),
    rule("INSERT ON sealed_copies", "vault", "NEW.vault"),
    rule("UPDATE ON sealed_copies", "vault", "NEW.vault"),
    rule("UPDATE OF password_hash, previews_only, vault ON sites", "vault", "OLD.vault"),
    rule("UPDATE OF password_hash, previews_only, vault ON sites", "snapshot", "''"),
    rule("INSERT ON sites", "snapshot", "''"),
    rule("UPDATE OF owner ON sites", "snapshot", "''").when("NEW.owner <> OLD.owner"),
    rule("UPDATE OF force_https ON sites", "https_forced", "NEW.name")
        .when("NEW.force_https > OLD.force_https"),
    rule("UPDATE OF published_at_ms ON deploys", "snapshot", "''"),
    rule("UPDATE OF remove_at_ms ON deploys", "deploy_deleted", "NEW.id")
        .when("NEW.remove_at_ms = 1 AND OLD.remove_at_ms <> 1"),
    rule(
        "UPDATE OF purged ON deploy_files",
        "kept_file_purged",
        "s.name FROM deploys p JOIN sites s ON s.vault = p.vault WHERE p.id = NEW.deploy",
    ),
    rule("DELETE ON bulk_jobs", "finished_job", "OLD.id"),
    rule("INSERT ON blocks", "block", "hex(NEW.content)"),
    rule("DELETE ON blocks", "block", "hex(OLD.content)"),
    rule("INSERT ON pins", "pin", "hex(NEW.content)"),
    rule("DELETE ON pins", "pin", "hex(OLD.content)"),
    rule("UPDATE OF live ON sites", "deployed", "NEW.name").when("NEW.live NOT IN ('', OLD.live)"),
    rule(
        "UPDATE OF live ON sites",
        "deployed_passwords",
        "NEW.name FROM deploys WHERE id = NEW.live AND has_passwords = 1",
    ),
    rule("INSERT ON domains", "domain_added", "NEW.host"),
    rule("DELETE ON domains", "domain_removed", "OLD.host"),
    rule("UPDATE OF vault ON verified_hosts", "domain_removed", "OLD.host")
        .when("NEW.vault <> OLD.vault"),
    // A person's next sign-in creates their key again.
    rule("INSERT ON api_keys", "key_created", "NEW.name").when("NEW.holder_id NOT LIKE 'person/%'"),
    rule("UPDATE OF offboarded_at_ms ON people", "offboarded", "NEW.name")
        .when("NEW.offboarded_at_ms > OLD.offboarded_at_ms"),
    rule(
        "UPDATE OF hash, scopes, vaults, owners, networks, per_minute, expires_at_ms, max_file, \
         max_bytes, rotate_days, ends_unrotated ON api_keys",
        "key_changed",
        "NEW.name",
    )
    .when("NEW.revoked_at_ms = 0"),
    rule("UPDATE OF revoked_at_ms ON api_keys", "key_revoked", "OLD.name"),
    rule(
        "UPDATE OF until_ms ON api_key_texts",
        "key_changed",
        "name FROM api_keys WHERE id = NEW.key AND revoked_at_ms = 0",
    ),
    rule(
        "UPDATE OF created_by, expires_at_ms, everything, networks, per_minute ON hooks",
        "hook_changed",
        "OLD.name",
    ),
    rule("DELETE ON hooks", "hook_deleted", "OLD.name"),
    rule("INSERT ON tenants", "tenant_changed", "NEW.name").when("NEW.is_implicit = 0"),
    rule("UPDATE OF state ON tenants", "tenant_changed", "NEW.name"),
    rule("UPDATE OF suspended_at_ms ON tenant_limits", "suspended", TENANT)
        .when("NEW.suspended_at_ms > OLD.suspended_at_ms"),
    rule(
        "UPDATE OF operator_cap, tenant_cap, max_frost_per_day, warm_allowance ON tenant_limits",
        "limits_changed",
        TENANT,
    )
    .when(
        "NEW.operator_cap <> OLD.operator_cap OR NEW.tenant_cap <> OLD.tenant_cap \
         OR NEW.max_frost_per_day <> OLD.max_frost_per_day \
         OR NEW.warm_allowance <> OLD.warm_allowance",
    ),
    rule("DELETE ON webhooks", "webhook_changed", "OLD.name"),
    rule(
        "UPDATE OF url, events, vaults, enabled, secret, created_by ON webhooks",
        "webhook_changed",
        "OLD.name",
    )
    .when(
        "NEW.url <> OLD.url OR NEW.events <> OLD.events OR NEW.vaults <> OLD.vaults \
         OR NEW.enabled < OLD.enabled OR NEW.secret <> OLD.secret \
         OR NEW.created_by <> OLD.created_by",
    ),
    rule("DELETE ON alert_channels", "channel_changed", "OLD.name"),
    // An edit sets all of these. Sealing the settings with a new key sets only `settings`.
    rule(
        "UPDATE OF kind, least, enabled, created_by ON alert_channels",
        "channel_changed",
        "OLD.name",
    ),
    rule("UPDATE OF settings ON alert_channels", "snapshot", "''"),
    rule("UPDATE OF state ON imports", "import_stopped", "NEW.publisher").when(with_states!(
        "NEW.state = {import.stopped} AND OLD.state <> NEW.state AND NEW.is_dry = 0"
    )),
    rule("INSERT ON follows", "follow_changed", "name FROM vaults WHERE id = NEW.vault"),
    rule(
        "UPDATE OF trusted, api_key, is_stopped ON follows",
        "follow_changed",
        "name FROM vaults WHERE id = NEW.vault",
    ),
    rule("INSERT ON cordons", "cordoned", "NEW.node")
        .when(with_states!("NEW.cause = {cordon.manual}")),
    rule("UPDATE OF cause ON cordons", "cordoned", "NEW.node")
        .when(with_states!("NEW.cause = {cordon.manual}")),
    rule("INSERT ON region_drains", "drain_changed", "NEW.region"),
    rule("UPDATE ON region_drains", "drain_changed", "NEW.region"),
];

/// Creates the triggers that are missing, and drops those of other versions. Returns whether changes were being captured before.
pub(crate) async fn enable(tx: &mut Tx) -> Result<bool, StoreError> {
    install(tx, RULES).await
}

/// Drops the triggers, and the changes that they have recorded.
pub(crate) async fn disable(tx: &mut Tx) -> Result<(), StoreError> {
    install(tx, &[]).await?;
    sqlx::query("DELETE FROM catalog_changes").execute(&mut **tx).await?;
    Ok(())
}

async fn install(tx: &mut Tx, rules: &[Rule]) -> Result<bool, StoreError> {
    let is_postgres = is_postgres(tx);
    let list = if is_postgres {
        // Writes queue behind a statement that waits for its table.
        tx.execute("SET LOCAL lock_timeout = '500ms'").await?;
        "SELECT CAST(tgname AS TEXT) FROM pg_trigger WHERE tgname LIKE 'wcdn_catalog_%' AND pg_table_is_visible(tgrelid)"
    } else {
        "SELECT name FROM sqlite_master WHERE type = 'trigger' AND name LIKE 'wcdn_catalog_%'"
    };
    let existing: Vec<String> = sqlx::query_scalar(list).fetch_all(&mut **tx).await?;
    let mut missing = BTreeMap::from_iter(rules.iter().map(|rule| (rule.name(), rule)));
    let mut statements = Vec::new();
    for name in &existing {
        match missing.remove(name) {
            Some(_) => {}
            None if is_postgres => statements.push(format!("DROP FUNCTION {name}() CASCADE")),
            None => statements.push(format!("DROP TRIGGER {name}")),
        }
    }
    statements.extend(missing.values().map(|rule| rule.to_sql(is_postgres)));
    for statement in statements {
        tx.execute(sqlx::raw_sql(AssertSqlSafe(statement))).await?;
    }
    Ok(!existing.is_empty())
}

impl Rule {
    const fn when(self, condition: &'static str) -> Self {
        Self { condition, ..self }
    }

    /// Returns a name that changes with the definition.
    fn name(&self) -> String {
        let definition = [self.event, self.condition, self.kind, self.subject].join("\n");
        let hash = blake3::hash(definition.as_bytes());
        format!("wcdn_catalog_{}", base32::encode(&hash.as_bytes()[..10]))
    }

    fn to_sql(&self, is_postgres: bool) -> String {
        let Self { event, condition, kind, subject } = self;
        let name = self.name();
        let subject = match subject.strip_prefix("hex") {
            Some(bytes) if is_postgres => format!("encode({bytes}, 'hex')"),
            _ => (*subject).to_owned(),
        };
        let insert = format!(
            "INSERT INTO catalog_changes (at_ms, kind, subject) \
             SELECT CAST(COALESCE(unixepoch('subsec'), 0) * 1000 AS BIGINT), '{kind}', {subject}"
        );
        let trigger =
            format!("CREATE TRIGGER {name} AFTER {event} FOR EACH ROW WHEN ({condition})");
        if !is_postgres {
            return format!("{trigger} BEGIN {insert}; END");
        }
        format!(
            "CREATE OR REPLACE FUNCTION {name}() RETURNS trigger LANGUAGE plpgsql \
             AS $$ BEGIN {insert}; RETURN NULL; END $$; {trigger} EXECUTE FUNCTION {name}()"
        )
    }
}
