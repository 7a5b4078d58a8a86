//! Folder markers: objects, usually empty, whose key ends in "/". They are not files, and exist only in the database.
//!
//! The same key with a body is a file, and a write of either form removes the other. If both exist, for example after a
//! restore from the trash, the file is the object.

use serde_json::json;
use sqlx::AnyConnection;

use super::{
    details::{StoredDetails, last_modified_ms, parse_key},
    model::{Object, ObjectKey, ObjectRefused, ObjectWrite},
    removal::Removal,
    versions::{LiveFile, load_live_files},
};
use crate::{
    Commit, Rollback, Store, StoreError, Tx, audit,
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    files::{FileRefused, deployed, quota},
    now_ms, sql, vaults,
    vaults::model::{Vault, VaultId},
};

/// Bytes that a marker counts against quotas in addition to its key, headers and body.
const MARKER_OVERHEAD_BYTES: usize = 64;

type Row = (Vec<u8>, Vec<u8>, String, String, i64);

/// Returns the marker with this key. A key that does not end in "/" costs no query.
pub(super) async fn find(
    connection: &mut AnyConnection,
    vault: &VaultId,
    key: &ObjectKey,
) -> Result<Option<Object>, StoreError> {
    if !key.is_folder() {
        return Ok(None);
    }
    let row: Option<Row> = sqlx::query_as(
        "SELECT spelling, body, etag, s3_details, changed_at_ms FROM folder_markers \
         WHERE vault = $1 AND name = $2",
    )
    .bind(vault.as_str())
    .bind(key.marker_name().as_str().as_bytes())
    .fetch_optional(connection)
    .await?;
    let Some((spelling, body, etag, details, changed_at_ms)) = row else { return Ok(None) };
    Ok(Some(Object {
        key: parse_key(spelling)?,
        size: body.len() as u64,
        modified_at_ms: last_modified_ms(changed_at_ms),
        details: StoredDetails::decode(&details)?.with_etag(etag),
        content: None,
        marker_body: body,
    }))
}

/// Deletes a marker, and returns the audit entry for that.
pub(super) async fn delete(
    tx: &mut Tx,
    vault: &Vault,
    key: &ObjectKey,
    author: &Author,
) -> Result<AuditDraft, StoreError> {
    remove_row(tx, &vault.id, key).await?;
    Ok(audit_draft(AuditAction::FILE_DELETE, vault, key, author))
}

/// Deletes the row of the marker with this key, if any, and returns the bytes that this frees in the quotas.
pub(super) async fn remove_row(
    tx: &mut Tx,
    vault: &VaultId,
    key: &ObjectKey,
) -> Result<u64, StoreError> {
    if !key.is_folder() {
        return Ok(0);
    }
    let charges = sqlx::query_as(
        "DELETE FROM folder_markers WHERE vault = $1 AND name = $2 \
         RETURNING created_by, charged_bytes",
    )
    .bind(vault.as_str())
    .bind(key.marker_name().as_str().as_bytes())
    .fetch_all(&mut **tx)
    .await?;
    quota::refund(tx, vault.as_str(), charges).await
}

/// Deletes the markers of a vault that is being deleted, and returns their number.
pub(crate) async fn delete_for_vault(tx: &mut Tx, vault: &VaultId) -> Result<u64, StoreError> {
    let delete = sqlx::query_as(
        "DELETE FROM folder_markers WHERE vault = $1 RETURNING created_by, charged_bytes",
    );
    let charges = delete.bind(vault.as_str()).fetch_all(&mut **tx).await?;
    let count = charges.len() as u64;
    quota::refund(tx, vault.as_str(), charges).await?;
    Ok(count)
}

/// Builds an entry whose target is the vault. It causes no webhook event, because it names no file.
fn audit_draft(action: AuditAction, vault: &Vault, key: &ObjectKey, author: &Author) -> AuditDraft {
    let draft = AuditDraft::new_successful(AuditCategory::Operation, action, author.clone());
    let detail = json!({"vault": vault.name, "name": format!("{}/", key.marker_name())});
    AuditDraft { target: vault.id.to_string(), detail, ..draft }
}

/// Checks a write's conditions against the object that has its key: `file`, or else a marker.
pub(super) async fn check_conditions(
    tx: &mut Tx,
    vault: &VaultId,
    write: &ObjectWrite,
    file: Option<&LiveFile>,
) -> Result<Result<(), ObjectRefused>, StoreError> {
    Ok(match file.filter(|file| !file.is_absent()) {
        Some(file) => write.conditions.evaluate(Some(file.validators())),
        None => write.conditions.check(find(tx, vault, &write.key).await?.as_ref()),
    })
}

/// Deletes the file that a marker replaces, and returns the audit entry for that. The spool's sweep removes its pending bytes.
async fn delete_file(
    tx: &mut Tx,
    vault: &Vault,
    file: &LiveFile,
    author: &Author,
) -> Result<Result<AuditDraft, FileRefused>, StoreError> {
    let on_site = deployed::find(tx, vault.id.as_str(), vec![file.name.as_str()]).await?;
    if let Err(refused) = deployed::check(on_site.get(&file.name), author) {
        return Ok(Err(refused));
    }
    let mut removal = Removal::default();
    let draft = removal.add(vault, file, author);
    removal.apply(tx, &vault.id).await?;
    Ok(Ok(draft))
}

/// The reason that an object is stored as a folder marker.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reason {
    NotAFile,
    UploadsUnavailable,
}

impl Store {
    /// Creates or replaces a folder marker. The key of `write` must end in "/".
    pub async fn put_folder_marker(
        &self,
        vault: &VaultId,
        write: &ObjectWrite,
        body: &[u8],
        author: &Author,
    ) -> Result<Result<Object, ObjectRefused>, StoreError> {
        self.write_marker(vault, write, body, author, Reason::NotAFile).await
    }

    /// Stores a body as a folder marker because uploads are temporarily unavailable.
    ///
    /// Rejects it with [`ObjectRefused::NeedsBytes`] if that would take a served file offline, or put plain text into an
    /// encrypted vault.
    pub async fn put_fallback_marker(
        &self,
        vault: &VaultId,
        write: &ObjectWrite,
        body: &[u8],
        author: &Author,
    ) -> Result<Result<Object, ObjectRefused>, StoreError> {
        self.write_marker(vault, write, body, author, Reason::UploadsUnavailable).await
    }

    async fn write_marker(
        &self,
        vault: &VaultId,
        write: &ObjectWrite,
        body: &[u8],
        author: &Author,
        reason: Reason,
    ) -> Result<Result<Object, ObjectRefused>, StoreError> {
        let ObjectWrite { key, details, .. } = write;
        self.transaction(None, |mut tx| async {
            let Some(mut vault) = vaults::load_and_lock(&mut tx, vault).await? else {
                return Ok(Rollback(Err(ObjectRefused::File(FileRefused::NoVault))));
            };
            let files = load_live_files(&mut tx, &vault.id, key.file_name().as_slice()).await?;
            let file = files.values().next();
            if let Err(refused) = check_conditions(&mut tx, &vault.id, write, file).await? {
                return Ok(Rollback(Err(refused)));
            }
            let needs_file = file.is_some() || vault.settings.server_side_encryption;
            if reason == Reason::UploadsUnavailable && needs_file {
                return Ok(Rollback(Err(ObjectRefused::NeedsBytes)));
            }
            let mut drafts = Vec::new();
            if let Some(file) = file {
                match delete_file(&mut tx, &vault, file, author).await? {
                    Ok(draft) => drafts.push(draft),
                    Err(refused) => return Ok(Rollback(Err(ObjectRefused::File(refused)))),
                }
            }
            let (now, encoded) = (sql(now_ms()), StoredDetails::encode(details, ""));
            let charged =
                (MARKER_OVERHEAD_BYTES + key.as_str().len() + encoded.len() + body.len()) as u64;
            vault.bytes = vault.bytes.saturating_sub(remove_row(&mut tx, &vault.id, key).await?);
            if let Err(refused) = quota::charge(&mut tx, &vault, &author.name, charged).await? {
                return Ok(Rollback(Err(ObjectRefused::File(refused))));
            }
            sqlx::query(
                "INSERT INTO folder_markers (vault, name, spelling, etag, s3_details, \
                 changed_at_ms, body, created_by, charged_bytes) \
                 VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)",
            )
            .bind(vault.id.as_str())
            .bind(key.marker_name().as_str().as_bytes())
            .bind(key.as_str().as_bytes())
            .bind(&details.etag)
            .bind(encoded)
            .bind(now)
            .bind(body)
            .bind(&author.name)
            .bind(sql(charged))
            .execute(&mut *tx)
            .await?;
            drafts.push(audit_draft(AuditAction::FILE_UPLOAD, &vault, key, author));
            audit::append(&mut tx, &drafts).await?;
            let object = Object {
                key: key.as_str().to_owned(),
                size: body.len() as u64,
                modified_at_ms: last_modified_ms(now),
                details: details.clone(),
                content: None,
                marker_body: body.to_vec(),
            };
            Ok(Commit(tx, Ok(object)))
        })
        .await
    }
}
