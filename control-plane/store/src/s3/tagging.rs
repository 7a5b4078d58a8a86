//! Replacing an object's tags, which are the tags of its file that contain "=".

use serde_json::json;

use super::{details::StoredDetails, model::ObjectKey};
use crate::{
    Commit, Rollback, Store, StoreError, audit,
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    files::tags,
    vaults,
    vaults::model::VaultId,
};

impl Store {
    /// Replaces a file's `key=value` tags, and keeps its `Last-Modified`. Returns false if the file does not exist.
    pub async fn set_object_tags(
        &self,
        vault: &VaultId,
        key: &ObjectKey,
        pairs: &[String],
        author: &Author,
    ) -> Result<bool, StoreError> {
        self.transaction(None, |mut tx| async {
            let (locked, name) =
                (vaults::load_and_lock(&mut tx, vault).await?, key.name().as_str());
            let file: Option<(String, String, i64, String)> = sqlx::query_as(
                "SELECT f.id, f.tags, r.number, r.s3_details FROM files f \
                 JOIN versions r ON r.file = f.id AND r.number = f.current \
                 WHERE f.vault = $1 AND f.name = $2 AND f.trashed_at_ms = 0",
            )
            .bind(vault.as_str())
            .bind(name.as_bytes())
            .fetch_optional(&mut *tx)
            .await?;
            let Some((vault, (id, stored, number, details))) = locked.zip(file) else {
                return Ok(Rollback(false));
            };
            let before = tags::decode(&stored);
            let after: Vec<String> = before
                .iter()
                .filter(|tag| !tag.contains('='))
                .chain(pairs.iter())
                .cloned()
                .collect();
            if after == before {
                return Ok(Rollback(true));
            }
            sqlx::query("UPDATE files SET tags = $1, revision = revision + 1 WHERE id = $2")
                .bind(tags::encode(&after))
                .bind(id.as_str())
                .execute(&mut *tx)
                .await?;
            sqlx::query("UPDATE versions SET s3_details = $1 WHERE file = $2 AND number = $3")
                .bind(StoredDetails::replace_tags(&details, pairs))
                .bind(id.as_str())
                .bind(number)
                .execute(&mut *tx)
                .await?;
            tags::replace_tags(&mut tx, &id, &after).await?;
            let detail = json!({
                "before": {"vault": vault.name, "name": name, "tags": before},
                "after": {"vault": vault.name, "name": name, "tags": after},
            });
            let action = AuditAction::FILE_UPDATE;
            let draft =
                AuditDraft::new_successful(AuditCategory::Operation, action, author.clone());
            audit::append(&mut tx, &[AuditDraft { target: id, detail, ..draft }]).await?;
            Ok(Commit(tx, true))
        })
        .await
    }
}
