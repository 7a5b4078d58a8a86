//! Lookups of what a URL used to serve, and why it no longer does.

use wcdn_proto::ContentId;

use crate::{Store, StoreError, vaults::model::VaultId};

impl Store {
    /// Returns the reason for the block of an ID, which may be empty, or `None` if the ID is not blocked.
    pub async fn block_reason(&self, id: ContentId) -> Result<Option<String>, StoreError> {
        let select = sqlx::query_scalar("SELECT reason FROM blocks WHERE content = $1");
        Ok(select.bind(id.to_vec()).fetch_optional(&self.readers).await?)
    }

    /// Returns whether a deploy has a file at `path`.
    pub async fn deploy_has_path(&self, deploy: &str, path: &str) -> Result<bool, StoreError> {
        let select = sqlx::query("SELECT 1 FROM deploy_files WHERE deploy = $1 AND path = $2");
        let row = select.bind(deploy).bind(path.as_bytes()).fetch_optional(&self.readers).await?;
        Ok(row.is_some())
    }

    /// Returns the ID and the owner of the vault that had a name, in Unicode NFC, before it was renamed or deleted.
    pub async fn former_vault(&self, name: &str) -> Result<Option<(String, String)>, StoreError> {
        let select = sqlx::query_as("SELECT vault, owner FROM reserved_names WHERE name = $1");
        Ok(select.bind(name).fetch_optional(&self.readers).await?)
    }

    /// Returns the ID of the newest published deploy in a site's vault that has a file at `path`.
    pub async fn last_deploy_with_path(
        &self,
        vault: &VaultId,
        path: &str,
    ) -> Result<Option<String>, StoreError> {
        let select = sqlx::query_scalar(
            "SELECT p.id FROM deploys p WHERE p.vault = $1 AND p.remove_at_ms = 0 \
             AND EXISTS (SELECT 1 FROM deploy_files d WHERE d.deploy = p.id AND d.path = $2) \
             ORDER BY p.number DESC LIMIT 1",
        );
        Ok(select.bind(vault.as_str()).bind(path.as_bytes()).fetch_optional(&self.readers).await?)
    }
}
