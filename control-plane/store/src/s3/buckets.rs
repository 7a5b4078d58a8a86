//! Bucket CORS rules, and the checks before a bucket is changed or deleted.

use serde_json::json;

use super::{
    details::CORRUPT_OBJECT_ERROR,
    model::{CorsRule, ListQuery},
};
use crate::{
    Commit, Rollback, Store, StoreError, Tx, audit,
    audit::{author::Author, model::AuditAction},
    files::model::FileId,
    vaults,
    vaults::model::{Vault, VaultId},
};

impl Store {
    /// Returns a bucket's CORS rules. A missing bucket has none.
    pub async fn bucket_cors(&self, vault: &VaultId) -> Result<Vec<CorsRule>, StoreError> {
        let select = sqlx::query_scalar("SELECT cors FROM vaults WHERE id = $1 AND cors <> ''");
        let rules: Option<String> =
            select.bind(vault.as_str()).fetch_optional(&self.readers).await?;
        serde_json::from_str(rules.as_deref().unwrap_or("[]"))
            .map_err(|_| StoreError::Damaged { what: "CORS rules" })
    }

    /// Replaces a bucket's CORS rules. Returns false if the bucket does not exist.
    pub async fn set_bucket_cors(
        &self,
        id: &VaultId,
        rules: &[CorsRule],
        author: &Author,
    ) -> Result<bool, StoreError> {
        self.transaction(None, |mut tx| async {
            let Some(vault) = vaults::load_and_lock(&mut tx, id).await? else {
                return Ok(Rollback(false));
            };
            sqlx::query("UPDATE vaults SET cors = $1 WHERE id = $2")
                .bind(if rules.is_empty() { String::new() } else { json!(rules).to_string() })
                .bind(id.as_str())
                .execute(&mut *tx)
                .await?;
            audit_rules(&mut tx, &vault, "corsRules", rules.len(), author).await?;
            Ok(Commit(tx, true))
        })
        .await
    }

    /// Returns whether a vault belongs to a site.
    pub async fn holds_deploys(&self, vault: &VaultId) -> Result<bool, StoreError> {
        let select = sqlx::query("SELECT name FROM sites WHERE vault = $1");
        Ok(select.bind(vault.as_str()).fetch_optional(&self.readers).await?.is_some())
    }

    /// Returns whether a vault has a folder marker, or a file that is neither in the trash nor absent.
    pub async fn has_objects(&self, vault: &VaultId) -> Result<bool, StoreError> {
        let query = ListQuery { limit: 1, ..Default::default() };
        Ok(!self.list_objects(vault, &query).await?.objects.is_empty())
    }

    /// Returns up to `limit` files in a vault's trash.
    pub async fn trashed_files(
        &self,
        vault: &VaultId,
        limit: u32,
    ) -> Result<Vec<FileId>, StoreError> {
        let ids: Vec<String> = sqlx::query_scalar(
            "SELECT id FROM files WHERE vault = $1 AND trashed_at_ms > 0 \
             ORDER BY name, id LIMIT $2",
        )
        .bind(vault.as_str())
        .bind(i64::from(limit))
        .fetch_all(&self.readers)
        .await?;
        ids.iter().map(|id| id.parse().map_err(|()| CORRUPT_OBJECT_ERROR)).collect()
    }
}

/// Records a bucket's new number of rules in the audit log, under `field`.
pub(super) async fn audit_rules(
    tx: &mut Tx,
    vault: &Vault,
    field: &str,
    count: usize,
    author: &Author,
) -> Result<(), StoreError> {
    // Readers of `vault.update` entries expect the name and the settings, even if they are unchanged.
    let settings = vaults::audit_detail(&vault.settings);
    let mut detail = json!({"name": vault.name, "before": settings, "after": settings});
    detail[field] = json!(count);
    let entry = vaults::audit_entry(AuditAction::VAULT_UPDATE, &vault.id, detail, author);
    audit::append(tx, &[entry]).await?;
    Ok(())
}
