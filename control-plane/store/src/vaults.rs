//! Storage of vaults, their size limits and their reserved names.

pub(crate) mod access;
pub mod change;
pub mod defaults;
pub mod delivery;
pub mod export;
pub mod model;
mod owner_budget;
pub mod replica;
mod reserved;
pub(crate) mod settings;
mod size_limit;
pub(crate) mod upgrade;

use serde_json::{Value, json};
use sqlx::{AnyConnection, FromRow, Row as _, any::AnyRow};
use unicode_normalization::UnicodeNormalization as _;

use self::model::{Vault, VaultId, VaultScope, VaultSettings};
use crate::{
    Commit, Rollback, Store, StoreError, Tx, audit,
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    db::statement::Statement,
    files::{names, tags},
    number,
    settings::{Cell, Settings as _},
    sql,
    validate::InvalidField,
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
    /// The vault would be public although it has a version with the S3 ACL `private`.
    HasPrivateObject(crate::files::model::PrivateVersion),
    /// The owner would change although the vault has this custom domain.
    TransferWithDomain { host: String },
    /// The API key with this name may not change one of the settings.
    Restricted { key: String },
    /// A setting has an invalid value.
    Invalid(InvalidField),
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

struct Row {
    id: String,
    name: String,
    settings: VaultSettings,
    created_at_ms: i64,
    created_by: String,
    revision: i64,
    files: i64,
    bytes: i64,
}

impl FromRow<'_, AnyRow> for Row {
    fn from_row(row: &AnyRow) -> Result<Self, sqlx::Error> {
        Ok(Self {
            id: row.try_get("id")?,
            name: row.try_get("name")?,
            settings: VaultSettings::read(row)?,
            created_at_ms: row.try_get("created_at_ms")?,
            created_by: row.try_get("created_by")?,
            revision: row.try_get("revision")?,
            files: row.try_get("files")?,
            bytes: row.try_get("bytes")?,
        })
    }
}

impl Row {
    fn into_vault(self) -> Result<Vault, StoreError> {
        Ok(Vault {
            id: self.id.parse().map_err(|()| StoreError::Damaged { what: "vault" })?,
            name: self.name,
            settings: self.settings,
            created_at_ms: number(self.created_at_ms),
            created_by: self.created_by,
            revision: number(self.revision),
            files: number(self.files),
            bytes: number(self.bytes),
        })
    }
}

/// Starts a query for [`Row`]s of the vaults `v`.
fn select_where(connection: &AnyConnection, condition: &'static str) -> Statement {
    let mut select = Statement::new(
        connection,
        "SELECT v.id, v.name, v.created_at_ms, v.created_by, v.revision, v.files, v.bytes, ",
    );
    select.push(&settings::SETTINGS_COLUMNS).push(" FROM vaults v WHERE ").push(condition);
    select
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
    let mut select = select_where(tx, "v.id = ");
    select.bind(id);
    let row: Option<Row> = select.build_as().fetch_optional(&mut **tx).await?;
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
    let mut select = select_where(conn, "v.folded = ");
    select.bind(fold_for_search(name)).push(" AND v.id <> ").bind(except_id);
    let rows: Vec<Row> = select.build_as().fetch_all(conn).await?;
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
    if !insert_row(tx, vault).await? {
        return taken();
    }
    let VaultSettings { max_bytes, tags, .. } = &vault.settings;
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

/// Inserts the vault's row. Returns `false` if its ID or name exists.
async fn insert_row(tx: &mut Tx, vault: &Vault) -> Result<bool, StoreError> {
    let cells = vault.settings.cells();
    let mut insert = Statement::new(
        tx,
        "INSERT INTO vaults (id, name, folded, created_at_ms, created_by, revision, files, bytes, \
         defaults_version",
    );
    for (declaration, _) in &cells {
        insert.push(", ").push(declaration.column);
    }
    insert.push(") VALUES ").rows([cells], |row, cells| {
        row.bind(vault.id.as_str()).bind(vault.name.as_str()).bind(fold_for_search(&vault.name));
        row.bind(sql(vault.created_at_ms)).bind(vault.created_by.as_str());
        row.bind(1_i64).bind(0_i64).bind(0_i64).bind(defaults::DEFAULTS_VERSION);
        for (_, cell) in cells {
            match cell {
                Cell::Number(number) => row.bind(number),
                Cell::Text(text) => row.bind(text),
            };
        }
    });
    insert.push(" ON CONFLICT DO NOTHING");
    Ok(insert.build().execute(&mut **tx).await?.rows_affected() > 0)
}

impl Store {
    /// Finds a vault by ID, or else by name. Names are compared after Unicode normalization.
    pub async fn vault(&self, id_or_name: &str) -> Result<Option<Vault>, StoreError> {
        let mut readers = self.readers.acquire().await?;
        let mut select = select_where(&readers, "v.id = ");
        select.bind(id_or_name).push(" OR v.name = ").bind(id_or_name);
        select.push(" ORDER BY CASE WHEN v.id = ").bind(id_or_name);
        select.push(" THEN 0 ELSE 1 END LIMIT 1");
        let row: Option<Row> = select.build_as().fetch_optional(&mut *readers).await?;
        match row {
            Some(row) => row.into_vault().map(Some),
            None if id_or_name.is_ascii() => Ok(None),
            None => find_by_normalized_name(&mut readers, id_or_name, "").await,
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
        let mut list = select_where(&readers, "v.name > ");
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
    Value::Object(settings.to_json())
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
