//! Destination vaults of an import.

use super::model::Import;
use crate::{
    Commit, Rollback, Store, StoreError, jobs::FencingToken, vaults, vaults::model::Vault,
};

impl Store {
    /// Creates a destination vault, unless it exists or this is a dry run. Returns whether the import may write to it:
    /// an existing vault must belong to the caller, or already hold files from the account.
    pub async fn ensure_import_vault(
        &self,
        fence: FencingToken,
        import: &Import,
        new: &Vault,
    ) -> Result<bool, StoreError> {
        self.reserve_freed_names().await?;
        if !import.is_dry_run {
            let inserted = self.transaction(fence, |mut tx| async {
                let inserted = vaults::insert_vault(&mut tx, new, &import.author).await?;
                Ok(if inserted.is_ok() { Commit(tx, true) } else { Rollback(false) })
            });
            if inserted.await? {
                return Ok(true);
            }
        }
        match self.vault(&new.name).await? {
            Some(existing) if existing.settings.owner != new.settings.owner => {
                self.has_imported_files(&existing, &import.publisher).await
            }
            Some(_) => Ok(true),
            None => {
                let reserved_for = self.reserved_name_owner(&new.name).await?;
                Ok(reserved_for.is_none_or(|owner| owner == new.settings.owner))
            }
        }
    }

    async fn has_imported_files(&self, vault: &Vault, publisher: &str) -> Result<bool, StoreError> {
        let file: Option<String> = sqlx::query_scalar(
            "SELECT f.id FROM files f WHERE f.vault = $1 AND EXISTS (SELECT 1 FROM imported i \
             WHERE i.file = f.id AND i.publisher = $2) LIMIT 1",
        )
        .bind(vault.id.as_str())
        .bind(publisher)
        .fetch_optional(&self.readers)
        .await?;
        Ok(file.is_some())
    }
}
