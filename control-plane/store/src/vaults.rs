//! Storage of vaults, their size limits and their reserved names.

pub mod change;
pub mod delivery;
pub mod export;
pub mod model;
mod owner_budget;
pub mod replica;
mod reserved;
mod size_limit;

use serde_json::{Value, json};
use sqlx::AnyConnection;
use unicode_normalization::UnicodeNormalization as _;

use self::{
    delivery::{DeliverySettings, decode_referrers},
    model::{Vault, VaultAccessPolicy, VaultId, VaultScope, VaultSettings},
};
use crate::{
    Commit, Rollback, Store, StoreError, Tx, audit,
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    db::{row::from_row, statement::Statement},
    files::{names, tags},
    number, sql,
};

/// The reason why creating, updating or deleting a vault is rejected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum VaultRefused {
    /// A vault with this name already exists.
    NameTaken(String),
    /// The name belonged to another owner's vault.
    NameReserved(String),
    /// The owner has too many reserved names to take a new one.
    TooManyReserved { limit: i64 },
    /// The size limit would exceed the operator's.
    OperatorLimit { limit: u64 },
    /// The vault does not exist.
    NotFound,
    /// The vault's revision differs from the expected one.
    RevisionMismatch { revision: u64 },
    /// The vault still contains files.
    NotEmpty { files: u64 },
    /// The vault uses a Tusky backend, which does not support all requested settings.
    UnsupportedByBackend,
    /// A site's vault would be public although it has server-side encryption.
    PublicEncryptedSite,
}

/// A filter for listing vaults.
#[derive(Debug, Clone)]
pub struct VaultQuery {
    pub scope: VaultScope,
    /// A substring of the name, normalized with [`fold_for_search`].
    pub text: String,
    pub owner: String,
    pub tag: String,
    /// Whether to omit the vaults of hosted sites.
    pub exclude_sites: bool,
}

/// The condition that the vault `v` does not belong to a hosted site.
pub(crate) const AND_HOSTS_NO_SITE: &str =
    " AND NOT EXISTS (SELECT 1 FROM sites s WHERE s.vault = v.id)";

from_row! {
    struct Row {
        id: String,
        name: String,
        owner: String,
        tags: String,
        epochs: i64,
        renews: i64,
        batches: i64,
        batch_delay_s: i64,
        max_bytes: i64,
        created_at_ms: i64,
        created_by: String,
        revision: i64,
        files: i64,
        bytes: i64,
        backend: String,
        encrypted: i64,
        server_side_encryption: i64,
        access: i64,
        max_age_s: i64,
        site: i64,
        compress: i64,
        repacks: i64,
        resize_images: i64,
        allowed_referrers: String,
        hide_old_versions: i64,
    }
}

macro_rules! select {
    ($rest:literal) => {
        concat!(
            "SELECT v.id, v.name, v.owner, v.tags, v.epochs, v.renews, v.batches, v.max_bytes, \
             v.created_at_ms, v.created_by, v.revision, v.files, v.bytes, v.backend, \
             v.encrypted, v.access, v.max_age_s, v.site, v.compress, v.batch_delay_s, \
             v.server_side_encryption, v.repacks, v.resize_images, v.allowed_referrers, \
             v.hide_old_versions FROM vaults v ",
            $rest
        )
    };
}
pub(crate) use select;

impl Row {
    fn into_vault(self) -> Result<Vault, StoreError> {
        Ok(Vault {
            id: self.id.parse().map_err(|()| StoreError::Damaged { what: "vault" })?,
            name: self.name,
            settings: VaultSettings {
                owner: self.owner,
                tags: tags::decode(&self.tags),
                epochs: u32::try_from(self.epochs).unwrap_or(0),
                renews: self.renews != 0,
                batches: self.batches != 0,
                batch_delay_s: u32::try_from(self.batch_delay_s).unwrap_or(0),
                max_bytes: number(self.max_bytes),
                backend: self.backend,
                is_encrypted: self.encrypted != 0,
                server_side_encryption: self.server_side_encryption != 0,
                // An access mode from a newer version is treated as private.
                access: VaultAccessPolicy::from_number(self.access)
                    .unwrap_or(VaultAccessPolicy::Private),
                max_age_s: u32::try_from(self.max_age_s).unwrap_or(0),
                is_site: self.site != 0,
                compresses: self.compress != 0,
                repacks: self.repacks != 0,
                delivery: DeliverySettings {
                    resizes_images: self.resize_images != 0,
                    allowed_referrers: decode_referrers(&self.allowed_referrers),
                    hides_old_versions: self.hide_old_versions != 0,
                },
            },
            created_at_ms: number(self.created_at_ms),
            created_by: self.created_by,
            revision: number(self.revision),
            files: number(self.files),
            bytes: number(self.bytes),
        })
    }
}

/// Normalizes text to Unicode NFC, as is done for file names.
pub fn normalize_nfc(text: &str) -> String {
    text.nfc().collect()
}

/// Normalizes and lowercases text for name search. SQLite itself only folds the case of ASCII.
pub fn fold_for_search(text: &str) -> String {
    normalize_nfc(text).to_lowercase()
}

/// Returns the `LIKE` pattern that matches any string containing `text`.
pub(crate) fn like_contains_pattern(text: &str) -> String {
    format!("%{}%", escape_like(text))
}

/// Escapes text for use as a literal in `LIKE … ESCAPE '\'`.
pub(crate) fn escape_like(text: &str) -> String {
    text.replace('\\', "\\\\").replace('%', "\\%").replace('_', "\\_")
}

/// Restricts a statement to the vaults that a caller may access. The table must be aliased as `v`.
pub(crate) fn restrict_to_scope(statement: &mut Statement, scope: &VaultScope) {
    let VaultScope::Only { owners, vaults } = scope else { return };
    statement.push(" AND (1 = 0");
    if !owners.is_empty() {
        statement.push(" OR v.owner IN ").list(owners.iter().cloned());
    }
    if !vaults.is_empty() {
        statement.push(" OR v.id IN ").list(vaults.iter().map(ToString::to_string));
    }
    statement.push(")");
}

/// Reads a vault and locks its row until the transaction ends.
pub(crate) async fn load_and_lock(tx: &mut Tx, id: &VaultId) -> Result<Option<Vault>, StoreError> {
    sqlx::query("UPDATE vaults SET files = files WHERE id = $1")
        .bind(id.as_str())
        .execute(&mut **tx)
        .await?;
    load(tx, id.as_str()).await
}

/// Reads a vault by ID.
pub(crate) async fn load(tx: &mut Tx, id: &str) -> Result<Option<Vault>, StoreError> {
    let row: Option<Row> =
        sqlx::query_as(select!("WHERE v.id = $1")).bind(id).fetch_optional(&mut **tx).await?;
    row.map(Row::into_vault).transpose()
}

/// Adjusts a vault's file and byte counters. The deltas may be negative.
pub(crate) async fn adjust_file_and_byte_counts(
    tx: &mut Tx,
    id: &str,
    files: i64,
    bytes: i64,
) -> Result<(), StoreError> {
    sqlx::query("UPDATE vaults SET files = files + $1, bytes = bytes + $2 WHERE id = $3")
        .bind(files)
        .bind(bytes)
        .bind(id)
        .execute(&mut **tx)
        .await?;
    Ok(())
}

/// Finds the vault whose name equals `name` after Unicode normalization, excluding the vault with the ID `except_id`.
async fn find_by_normalized_name(
    conn: &mut AnyConnection,
    name: &str,
    except_id: &str,
) -> Result<Option<Vault>, StoreError> {
    let rows: Vec<Row> = sqlx::query_as(select!("WHERE v.folded = $1 AND v.id <> $2"))
        .bind(fold_for_search(name))
        .bind(except_id)
        .fetch_all(conn)
        .await?;
    let name = normalize_nfc(name);
    rows.into_iter().find(|row| normalize_nfc(&row.name) == name).map(Row::into_vault).transpose()
}

/// Makes edges refetch who may read a vault, after its members changed.
pub(crate) async fn invalidate_edge_access_cache(
    tx: &mut Tx,
    id: &VaultId,
) -> Result<(), StoreError> {
    let name: Option<String> = sqlx::query_scalar("SELECT name FROM vaults WHERE id = $1")
        .bind(id.as_str())
        .fetch_optional(&mut **tx)
        .await?;
    names::enqueue_vault(tx, &[id.as_str(), &name.unwrap_or_default()]).await
}

/// Adds a vault and returns it as stored. After a refusal the transaction must be rolled back.
pub(crate) async fn insert_vault(
    tx: &mut Tx,
    vault: &Vault,
    author: &Author,
) -> Result<Result<Vault, VaultRefused>, StoreError> {
    let taken = || Ok(Err(VaultRefused::NameTaken(vault.name.clone())));
    if find_by_normalized_name(tx, &vault.name, vault.id.as_str()).await?.is_some() {
        return taken();
    }
    let VaultSettings {
        owner,
        tags,
        epochs,
        renews,
        batches,
        batch_delay_s,
        max_bytes,
        backend,
        is_encrypted,
        server_side_encryption,
        access,
        max_age_s,
        is_site,
        compresses,
        repacks,
        delivery,
    } = &vault.settings;
    let inserted = sqlx::query(
        "INSERT INTO vaults (id, name, folded, owner, tags, epochs, renews, batches, max_bytes, \
         created_at_ms, created_by, revision, files, bytes, backend, encrypted, access, \
         max_age_s, site, compress, batch_delay_s, server_side_encryption, repacks, \
         resize_images, allowed_referrers, hide_old_versions) \
         VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, 1, 0, 0, $12, $13, $14, $15, $16, \
         $17, $18, $19, $20, $21, $22, $23) ON CONFLICT DO NOTHING",
    )
    .bind(vault.id.as_str())
    .bind(&vault.name)
    .bind(fold_for_search(&vault.name))
    .bind(owner)
    .bind(tags::encode(tags))
    .bind(i64::from(*epochs))
    .bind(i64::from(*renews))
    .bind(i64::from(*batches))
    .bind(sql(*max_bytes))
    .bind(sql(vault.created_at_ms))
    .bind(&vault.created_by)
    .bind(backend)
    .bind(i64::from(*is_encrypted))
    .bind(access.to_number())
    .bind(i64::from(*max_age_s))
    .bind(i64::from(*is_site))
    .bind(i64::from(*compresses))
    .bind(i64::from(*batch_delay_s))
    .bind(i64::from(*server_side_encryption))
    .bind(i64::from(*repacks))
    .bind(i64::from(delivery.resizes_images))
    .bind(delivery.encode_referrers())
    .bind(i64::from(delivery.hides_old_versions))
    .execute(&mut **tx)
    .await?;
    if inserted.rows_affected() == 0 {
        return taken();
    }
    let caller = size_limit::vault_scope_of_api_key(tx, &author.key_id).await?;
    let inherited = match reserved::claim_name(tx, vault, &caller).await? {
        Ok(limit) => limit,
        Err(refused) => return Ok(Err(refused)),
    };
    let mut vault = vault.clone();
    vault.settings.max_bytes = size_limit::stricter_limit(*max_bytes, inherited);
    size_limit::save_limits(
        tx,
        &vault,
        if caller == VaultScope::All { *max_bytes } else { inherited },
    )
    .await?;
    tags::replace_tags(tx, vault.id.as_str(), tags).await?;
    // An edge may have looked up this name before the vault existed.
    names::enqueue_vault(tx, &[vault.id.as_str(), &vault.name]).await?;
    let detail = json!({"name": vault.name, "after": audit_detail(&vault.settings)});
    audit::append(tx, &[audit_entry(AuditAction::VAULT_CREATE, &vault.id, detail, author)]).await?;
    Ok(Ok(vault))
}

impl Store {
    /// Finds a vault by ID, or else by name. Names are compared after Unicode normalization.
    pub async fn vault(&self, id_or_name: &str) -> Result<Option<Vault>, StoreError> {
        let row: Option<Row> = sqlx::query_as(select!(
            "WHERE v.id = $1 OR v.name = $1 ORDER BY CASE WHEN v.id = $1 THEN 0 ELSE 1 END LIMIT 1"
        ))
        .bind(id_or_name)
        .fetch_optional(&self.readers)
        .await?;
        match row {
            Some(row) => row.into_vault().map(Some),
            None if id_or_name.is_ascii() => Ok(None),
            None => {
                find_by_normalized_name(&mut *self.readers.acquire().await?, id_or_name, "").await
            }
        }
    }

    /// Lists the vaults whose names sort after `after`, in name order.
    pub async fn list_vaults(
        &self,
        query: &VaultQuery,
        after: &str,
        limit: u32,
    ) -> Result<Vec<Vault>, StoreError> {
        let mut readers = self.readers.acquire().await?;
        let mut list = Statement::new(&readers, select!("WHERE v.name > "));
        list.bind(after.to_owned());
        restrict_to_scope(&mut list, &query.scope);
        if !query.text.is_empty() {
            list.push(" AND v.folded LIKE ")
                .bind(like_contains_pattern(&query.text))
                .push(" ESCAPE '\\'");
        }
        if !query.owner.is_empty() {
            list.push(" AND v.owner = ").bind(query.owner.clone());
        }
        if !query.tag.is_empty() {
            list.push(" AND EXISTS (SELECT 1 FROM tagged t WHERE t.subject = v.id AND t.tag = ");
            list.bind(query.tag.clone()).push(")");
        }
        if query.exclude_sites {
            list.push(AND_HOSTS_NO_SITE);
        }
        list.push(" ORDER BY v.name LIMIT ").bind(i64::from(limit));
        let rows: Vec<Row> = list.build_as().fetch_all(&mut *readers).await?;
        rows.into_iter().map(Row::into_vault).collect()
    }

    /// Adds a vault, unless its name is taken or reserved, and returns it as stored.
    pub async fn add_vault(
        &self,
        vault: &Vault,
        author: &Author,
    ) -> Result<Result<Vault, VaultRefused>, StoreError> {
        self.reserve_freed_names().await?;
        self.transaction(None, |mut tx| async {
            let added = insert_vault(&mut tx, vault, author).await?;
            Ok(if added.is_ok() { Commit(tx, added) } else { Rollback(added) })
        })
        .await
    }
}

pub(crate) fn audit_detail(settings: &VaultSettings) -> Value {
    let VaultSettings {
        owner,
        tags,
        epochs,
        renews,
        batches,
        batch_delay_s,
        max_bytes,
        backend,
        is_encrypted,
        server_side_encryption,
        access,
        max_age_s,
        is_site,
        compresses,
        repacks,
        delivery,
    } = settings;
    json!({
        "owner": owner,
        "tags": tags,
        "epochs": epochs,
        "renew": renews,
        "batch": batches,
        "batchDelay": batch_delay_s,
        "maxBytes": max_bytes,
        "backend": backend,
        "encrypted": is_encrypted,
        "serverSideEncryption": server_side_encryption,
        "access": access.as_str(),
        "maxAge": max_age_s,
        "site": is_site,
        "compress": compresses,
        "repack": repacks,
        "resizeImages": delivery.resizes_images,
        "allowedReferrers": delivery.allowed_referrers,
        "hideOldVersions": delivery.hides_old_versions,
    })
}

pub(crate) fn audit_entry(
    action: AuditAction,
    id: &VaultId,
    detail: Value,
    author: &Author,
) -> AuditDraft {
    let draft = AuditDraft::new_successful(AuditCategory::Operation, action, author.clone());
    AuditDraft { target: id.to_string(), detail, ..draft }
}

#[cfg(test)]
mod tests;
