//! Objects with the ACL `private`.
//!
//! Edges apply one access rule to a whole vault, so a public vault must not hold a private version outside its trash. Every change
//! that could break this rule checks it while the vault is locked: a write, a move, a restore and a change of the vault's access.

use serde_json::json;

use super::{
    details::{StoredDetails, parse_key},
    model::ObjectKey,
};
use crate::{
    Commit, Rollback, Store, StoreError, Tx, audit,
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    files::model::{FileId, FileRefused, PrivateVersion},
    vaults,
    vaults::model::{VaultAccessPolicy, VaultId},
};

/// Selects one private version `r` of a file `f`. The first condition is that of the index `versions_private`. No header or
/// metadata can match it, because JSON escapes their quotes.
macro_rules! select_private {
    ($condition:literal) => {
        concat!(
            "SELECT f.name, r.number FROM versions r CROSS JOIN files f ",
            r#"WHERE r.s3_details LIKE '%"is_private":true%' AND f.id = r.file AND "#,
            $condition,
            " LIMIT 1"
        )
    };
}

impl Store {
    /// Sets or removes the ACL `private` of an object's current version.
    pub async fn set_object_private(
        &self,
        vault: &VaultId,
        key: &ObjectKey,
        is_private: bool,
        author: &Author,
    ) -> Result<Result<(), FileRefused>, StoreError> {
        let name = key.name().as_str();
        self.transaction(None, |mut tx| async {
            let Some(vault) = vaults::load_and_lock(&mut tx, vault).await? else {
                return Ok(Rollback(Err(FileRefused::NoVault)));
            };
            let file: Option<(String, i64, String)> = sqlx::query_as(
                "SELECT f.id, r.number, r.s3_details FROM files f \
                 JOIN versions r ON r.file = f.id AND r.number = f.current \
                 WHERE f.vault = $1 AND f.name = $2 AND f.trashed_at_ms = 0",
            )
            .bind(vault.id.as_str())
            .bind(name.as_bytes())
            .fetch_optional(&mut *tx)
            .await?;
            let Some((id, number, details)) = file else {
                return Ok(Rollback(Err(FileRefused::NotFound)));
            };
            if is_private && vault.settings.access == VaultAccessPolicy::Public {
                let version = PrivateVersion::new(name.to_owned(), number);
                return Ok(Rollback(Err(FileRefused::MarkedPrivate(version))));
            }
            sqlx::query("UPDATE versions SET s3_details = $1 WHERE file = $2 AND number = $3")
                .bind(StoredDetails::replace_private(&details, is_private))
                .bind(id.as_str())
                .bind(number)
                .execute(&mut *tx)
                .await?;
            let bump = sqlx::query("UPDATE files SET revision = revision + 1 WHERE id = $1");
            bump.bind(id.as_str()).execute(&mut *tx).await?;
            let file = json!({"vault": vault.name, "name": name});
            let detail = json!({"before": file, "after": file, "private": is_private});
            let action = AuditAction::FILE_UPDATE;
            let draft =
                AuditDraft::new_successful(AuditCategory::Operation, action, author.clone());
            audit::append(&mut tx, &[AuditDraft { target: id, detail, ..draft }]).await?;
            Ok(Commit(tx, Ok(())))
        })
        .await
    }
}

/// Returns a private version of a locked vault, unless all of them are in the trash.
pub(crate) async fn find_in_vault(
    tx: &mut Tx,
    vault: &VaultId,
) -> Result<Option<PrivateVersion>, StoreError> {
    find(tx, select_private!("f.vault = $1 AND f.trashed_at_ms = 0"), vault.as_str()).await
}

/// Refuses to move or restore a file with a private version into a locked vault that is public.
pub(crate) async fn check_destination(
    tx: &mut Tx,
    file: &FileId,
    vault: &VaultId,
) -> Result<Result<(), FileRefused>, StoreError> {
    let Some(version) = find(tx, select_private!("r.file = $1"), file.as_str()).await? else {
        return Ok(Ok(()));
    };
    let vault = vaults::load(tx, vault.as_str()).await?;
    let is_public = vault.is_some_and(|vault| vault.settings.access == VaultAccessPolicy::Public);
    Ok(if is_public { Err(FileRefused::MarkedPrivate(version)) } else { Ok(()) })
}

async fn find(
    tx: &mut Tx,
    select: &'static str,
    id: &str,
) -> Result<Option<PrivateVersion>, StoreError> {
    let row: Option<(Vec<u8>, i64)> =
        sqlx::query_as(select).bind(id).fetch_optional(&mut **tx).await?;
    row.map(|(name, number)| Ok(PrivateVersion::new(parse_key(name)?, number))).transpose()
}
