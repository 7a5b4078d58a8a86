//! The report of a restore: the changes that only the existing database has.
//!
//! The catalog names a lost change only once a segment has saved its notice, so each kind of notice also needs a check here.

use std::path::Path;

use data_encoding::HEXUPPER;
use sqlx::{Connection as _, SqliteConnection};
use wcdn_proto::ContentId;

use super::sqlite::{self, or_empty};
use crate::{StoreError, db::states::with_states};

/// One kind of loss.
struct Check {
    /// Selects two texts for each loss. The alias `o` is a row of the existing database, and `n` one of the restored copy.
    select: &'static str,
    /// Builds the sentence. Text from users is quoted with `{:?}`, which also escapes control characters.
    describe: fn(&str, &str) -> String,
}

const CHECKS: &[Check] = &[
    Check {
        select: with_states!(
            "SELECT n.name, CASE n.access WHEN {access.public} THEN 'public' ELSE 'readable with an API key' END \
             FROM main.vaults o JOIN copy.vaults n USING (id) WHERE n.access < o.access"
        ),
        describe: |vault, access| format!("The vault {vault:?} is {access} again."),
    },
    Check {
        // The next start encrypts the other vaults again.
        select: with_states!(
            "SELECT n.name, '' FROM main.vaults o JOIN copy.vaults n USING (id) \
             WHERE n.server_side_encryption < o.server_side_encryption \
             AND (n.access = {access.public} OR n.id IN (SELECT vault FROM copy.sites))"
        ),
        describe: |vault, _| format!("The vault {vault:?} no longer encrypts new files."),
    },
    Check {
        select: "SELECT n.name, '' FROM main.vaults o JOIN copy.vaults n USING (id) WHERE n.link_keys <> o.link_keys",
        describe: |vault, _| format!("Revoked signed URLs of the vault {vault:?} are valid again."),
    },
    Check {
        select: "SELECT n.name, n.owner FROM main.vaults o JOIN copy.vaults n USING (id) WHERE n.owner <> o.owner",
        describe: |vault, owner| format!("The vault {vault:?} belongs to {owner:?} again."),
    },
    Check {
        select: "SELECT name, '' FROM main.vaults WHERE id NOT IN (SELECT id FROM copy.vaults)",
        describe: |vault, _| format!("The vault {vault:?} is lost, with its settings."),
    },
    Check {
        select: "SELECT o.name, CASE WHEN COALESCE(n.password_hash, '') = '' THEN 'no longer has a password' \
                 WHEN n.previews_only > o.previews_only THEN 'requires a password only for previews' \
                 ELSE 'has an earlier password again' END FROM main.sites o LEFT JOIN copy.sites n USING (name) \
                 WHERE o.password_hash <> '' AND (n.password_hash IS NOT o.password_hash OR n.previews_only > o.previews_only)",
        describe: |site, change| format!("The site {site:?} {change}."),
    },
    Check {
        select: "SELECT o.name, '' FROM main.sites o JOIN copy.sites n USING (name) JOIN main.deploys d ON d.id = o.live \
                 WHERE d.has_passwords = 1 AND n.live NOT IN ('', o.live)",
        describe: |site, _| {
            format!(
                "The site {site:?} serves an earlier deploy, which may lack its Basic-Auth rules."
            )
        },
    },
    Check {
        select: "SELECT o.name, '' FROM main.sites o LEFT JOIN copy.sites n USING (name) \
                 WHERE o.live <> '' AND n.live IS NOT o.live",
        describe: |site, _| format!("The last deploy or rollback of the site {site:?} is lost."),
    },
    Check {
        select: "SELECT o.name, '' FROM main.sites o JOIN copy.sites n USING (name) WHERE n.force_https < o.force_https",
        describe: |site, _| format!("The site {site:?} accepts HTTP again."),
    },
    Check {
        select: "SELECT host, '' FROM main.domains WHERE (host, vault) NOT IN (SELECT host, vault FROM copy.domains)",
        describe: |host, _| format!("The domain {host:?} is lost."),
    },
    Check {
        select: "SELECT host, '' FROM copy.domains WHERE (host, vault) NOT IN (SELECT host, vault FROM main.domains)",
        describe: |host, _| format!("The removed domain {host:?} may serve its site again."),
    },
    Check {
        select: "SELECT s.name, CAST(COUNT(*) AS TEXT) FROM copy.deploys n JOIN copy.sites s USING (vault) \
                 LEFT JOIN main.deploys o ON o.id = n.id WHERE n.published_at_ms > 0 AND n.remove_at_ms <> 1 \
                 AND COALESCE(o.remove_at_ms, 1) = 1 GROUP BY s.name",
        describe: |site, count| {
            format!("Deleted deploys that the site {site:?} serves again: {count}.")
        },
    },
    Check {
        select: "SELECT name, '' FROM main.api_keys WHERE revoked_at_ms = 0 AND id NOT IN (SELECT id FROM copy.api_keys)",
        describe: |key, _| format!("The API key {key:?} is lost."),
    },
    Check {
        select: "SELECT o.name, '' FROM main.people o LEFT JOIN copy.people n USING (issuer, subject) \
                 WHERE o.offboarded_at_ms > 0 AND COALESCE(n.offboarded_at_ms, 0) = 0",
        describe: |person, _| format!("The offboarded person {person:?} can sign in again."),
    },
    Check {
        select: "SELECT n.name, '' FROM copy.api_keys n LEFT JOIN main.api_keys o USING (id) \
                 WHERE n.revoked_at_ms = 0 AND o.revoked_at_ms IS NOT 0",
        describe: |key, _| format!("The revoked API key {key:?} is valid again."),
    },
    Check {
        select: "SELECT n.name, '' FROM main.api_keys o JOIN copy.api_keys n USING (id) \
                 WHERE o.revoked_at_ms + n.revoked_at_ms = 0 AND n.rotated_at_ms < o.rotated_at_ms",
        describe: |key, _| format!("The rotated API key {key:?} has its earlier secret again."),
    },
    Check {
        select: "SELECT n.name, '' FROM main.api_keys o JOIN copy.api_keys n USING (id) \
                 WHERE o.revoked_at_ms + n.revoked_at_ms = 0 AND (n.scopes, n.vaults, n.owners, n.networks, n.expires_at_ms) \
                 <> (o.scopes, o.vaults, o.owners, o.networks, o.expires_at_ms)",
        describe: |key, _| {
            format!("The API key {key:?} has its earlier permissions and expiry again.")
        },
    },
    Check {
        select: "SELECT name, '' FROM copy.hooks WHERE id NOT IN (SELECT id FROM main.hooks)",
        describe: |hook, _| format!("The deleted purge hook {hook:?} is valid again."),
    },
    Check {
        select: "SELECT n.name, '' FROM main.hooks o JOIN copy.hooks n USING (id) \
                 WHERE (n.created_by, n.expires_at_ms, n.everything, n.networks, n.per_minute) \
                 <> (o.created_by, o.expires_at_ms, o.everything, o.networks, o.per_minute)",
        describe: |hook, _| {
            format!("The purge hook {hook:?} has its earlier owner and permissions again.")
        },
    },
    Check {
        select: "SELECT n.name, CASE WHEN o.id IS NULL THEN 'deleted' ELSE 'disabled' END \
                 FROM copy.webhooks n LEFT JOIN main.webhooks o USING (id) WHERE n.enabled = 1 AND o.enabled IS NOT 1",
        describe: |webhook, state| {
            format!("The {state} webhook {webhook:?} receives events again.")
        },
    },
    Check {
        select: "SELECT n.name, '' FROM main.webhooks o JOIN copy.webhooks n USING (id) \
                 WHERE (n.url, n.events, n.vaults) <> (o.url, o.events, o.vaults) OR n.secret IS NOT o.secret",
        describe: |webhook, _| format!("The webhook {webhook:?} has its earlier settings again."),
    },
    Check {
        select: "SELECT n.name, '' FROM copy.alert_channels n LEFT JOIN main.alert_channels o USING (name) \
                 WHERE n.enabled = 1 AND (o.enabled IS NOT 1 OR (n.kind, n.settings, n.least) <> (o.kind, o.settings, o.least))",
        describe: |channel, _| {
            format!("The alert channel {channel:?} receives alerts with its earlier settings.")
        },
    },
    Check {
        select: with_states!(
            "SELECT node, '' FROM main.cordons WHERE cause = {cordon.manual} \
             AND (node, cause) NOT IN (SELECT node, cause FROM copy.cordons)"
        ),
        describe: |node, _| format!("The cordoned edge {node:?} may receive traffic again."),
    },
    Check {
        select: "SELECT o.region, CASE o.drained_at_ms WHEN 0 THEN 'drained again' ELSE 'no longer drained' END \
                 FROM main.region_drains o LEFT JOIN copy.region_drains n USING (region) \
                 WHERE (o.drained_at_ms > 0) <> (COALESCE(n.drained_at_ms, 0) > 0)",
        describe: |region, state| format!("The region {region:?} is {state}."),
    },
    Check {
        select: with_states!(
            "SELECT o.publisher, '' FROM main.imports o JOIN copy.imports n USING (id) \
             WHERE o.is_dry = 0 AND o.state = {import.stopped} AND n.state <> o.state"
        ),
        describe: |publisher, _| format!("The stopped import from {publisher:?} may resume."),
    },
    Check {
        select: "SELECT name, '' FROM main.vaults v WHERE id IN (SELECT id FROM copy.vaults) \
                 AND (SELECT address || ' ' || api_key || ' ' || trusted FROM main.follows WHERE vault = v.id AND is_stopped = 0) \
                 IS NOT (SELECT address || ' ' || api_key || ' ' || trusted FROM copy.follows WHERE vault = v.id AND is_stopped = 0)",
        describe: |vault, _| {
            format!("A change to the wallet or senders that the vault {vault:?} follows is lost.")
        },
    },
    Check {
        select: "SELECT hex(content), cid FROM main.blocks WHERE content NOT IN (SELECT content FROM copy.blocks)",
        describe: |content, cid| {
            format!("The content {} is no longer blocked.", blocked_id(content, cid))
        },
    },
    Check {
        select: "SELECT CASE o.vault WHEN '' THEN 'owner' ELSE 'vault' END, CASE o.vault WHEN '' THEN o.owner \
                 ELSE COALESCE((SELECT name FROM main.vaults WHERE id = o.vault), o.vault) END \
                 FROM main.tenant_limits o LEFT JOIN copy.tenant_limits n USING (vault, owner) \
                 WHERE o.suspended_at_ms > 0 AND COALESCE(n.suspended_at_ms, 0) = 0",
        describe: |kind, name| format!("The {kind} {name:?} is no longer suspended."),
    },
    Check {
        select: "SELECT o.name, CASE o.state WHEN 'deleted' THEN 'deletion' ELSE 'creation' END \
                 FROM main.tenants o LEFT JOIN copy.tenants n USING (name) \
                 WHERE (o.is_implicit = 0 OR o.state = 'deleted') AND n.state IS NOT o.state",
        describe: |tenant, change| format!("The {change} of the tenant {tenant:?} is lost."),
    },
    // A limit of 0 means unlimited.
    Check {
        select: "SELECT CASE o.vault WHEN '' THEN 'owner' ELSE 'vault' END, CASE o.vault WHEN '' THEN o.owner \
                 ELSE COALESCE((SELECT name FROM main.vaults WHERE id = o.vault), o.vault) END \
                 FROM main.tenant_limits o LEFT JOIN copy.tenant_limits n USING (vault, owner) \
                 WHERE (o.operator_cap > 0 AND COALESCE(n.operator_cap, 0) NOT BETWEEN 1 AND o.operator_cap) \
                 OR (o.tenant_cap > 0 AND COALESCE(n.tenant_cap, 0) NOT BETWEEN 1 AND o.tenant_cap)",
        describe: |kind, name| format!("The {kind} {name:?} has a higher traffic cap, or none."),
    },
    Check {
        select: "SELECT o.owner, '' FROM main.tenant_limits o LEFT JOIN copy.tenant_limits n USING (vault, owner) \
                 WHERE o.max_frost_per_day > 0 AND COALESCE(n.max_frost_per_day, 0) NOT BETWEEN 1 AND o.max_frost_per_day",
        describe: |owner, _| format!("The owner {owner:?} has a higher daily budget, or none."),
    },
    Check {
        select: "SELECT n.name, '' FROM main.vaults o JOIN copy.vaults n USING (id) \
                 WHERE o.max_bytes > 0 AND n.max_bytes NOT BETWEEN 1 AND o.max_bytes",
        describe: |vault, _| format!("The vault {vault:?} has a higher size limit, or none."),
    },
    Check {
        select: "SELECT COALESCE((SELECT name FROM copy.api_keys WHERE id = n.member), n.member), v.name \
                 FROM copy.members n JOIN copy.vaults v ON v.id = n.vault LEFT JOIN main.members o USING (vault, member) \
                 WHERE o.role IS NULL OR o.role < n.role OR (o.until_ms > 0 AND n.until_ms NOT BETWEEN 1 AND o.until_ms)",
        describe: |member, vault| {
            format!("The member {member:?} has its earlier access to the vault {vault:?} again.")
        },
    },
    Check {
        select: "SELECT CAST(COUNT(*) AS TEXT), '' FROM copy.files n LEFT JOIN main.files o USING (id) \
                 WHERE n.trashed_at_ms = 0 AND (o.trashed_at_ms IS NOT 0 OR o.vault <> n.vault) HAVING COUNT(*) > 0",
        describe: |count, _| {
            format!("Deleted, trashed or moved files that return to their vault: {count}.")
        },
    },
    Check {
        select: "SELECT CAST(COUNT(*) AS TEXT), '' FROM main.files o JOIN copy.files n USING (id) \
                 WHERE (SELECT MAX(number) FROM main.versions WHERE file = o.id) \
                 > (SELECT MAX(number) FROM copy.versions WHERE file = n.id) HAVING COUNT(*) > 0",
        describe: |count, _| format!("Files that lose their newest version: {count}."),
    },
    Check {
        select: "SELECT CAST(COUNT(*) AS TEXT), '' FROM main.files WHERE id NOT IN (SELECT id FROM copy.files) \
                 HAVING COUNT(*) > 0",
        describe: |count, _| format!("Files that are lost because the backup lacks them: {count}."),
    },
];

/// Returns one sentence for each loss, or none if the databases are unrelated. Neither database is changed.
pub(super) async fn describe_losses(
    existing: &Path,
    restored: &Path,
) -> Result<Vec<String>, StoreError> {
    let mut connection = sqlite::inspect(existing).await?;
    let losses = run_checks(&mut connection, restored).await;
    connection.close().await?;
    losses
}

/// Attaches the restored database as `copy`, and returns whether it has the same lineage.
pub(super) async fn attach_and_check_lineage(
    connection: &mut SqliteConnection,
    restored: &Path,
) -> Result<bool, StoreError> {
    sqlite::attach_copy(connection, restored).await?;
    // A database generates its secrets once, so only copies of it share one.
    let shared =
        sqlx::query("SELECT 1 FROM main.secrets o JOIN copy.secrets n USING (name, value)");
    Ok(shared.fetch_optional(connection).await?.is_some())
}

async fn run_checks(
    connection: &mut SqliteConnection,
    restored: &Path,
) -> Result<Vec<String>, StoreError> {
    let mut losses = Vec::new();
    if !attach_and_check_lineage(connection, restored).await? {
        return Ok(losses);
    }
    let mut is_complete = true;
    for check in CHECKS {
        let select = sqlx::query_as::<_, (String, String)>(check.select);
        let rows = or_empty(select.fetch_all(&mut *connection).await);
        is_complete &= rows.is_ok();
        for (first, second) in rows.unwrap_or_default() {
            losses.push((check.describe)(&first, &second));
        }
    }
    if !is_complete {
        losses.push(
            "Parts of the previous database are unreadable, so this list may be incomplete."
                .to_owned(),
        );
    }
    Ok(losses)
}

/// Returns the ID with which the content can be blocked again.
fn blocked_id(hex: &str, cid: &str) -> String {
    if !cid.is_empty() {
        return cid.escape_debug().to_string();
    }
    let bytes = HEXUPPER.decode(hex.as_bytes()).unwrap_or_default();
    ContentId::try_from(&bytes[..]).map_or_else(|_| hex.to_owned(), |id| id.to_string())
}
