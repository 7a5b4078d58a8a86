//! Storage of the S3 settings that make a bucket public.

pub(crate) mod grants;

use sqlx::AnyConnection;

pub use self::grants::{PublicAccess, PublicAccessBlock};
use crate::{
    Store, StoreError,
    vaults::model::{VaultAccessPolicy, VaultId},
};

impl Store {
    /// Returns a bucket's settings. They always agree with the vault's access. A missing bucket has none.
    pub async fn public_access(&self, vault: &VaultId) -> Result<PublicAccess, StoreError> {
        load(&mut *self.readers.acquire().await?, vault).await
    }
}

pub(crate) async fn load(
    connection: &mut AnyConnection,
    vault: &VaultId,
) -> Result<PublicAccess, StoreError> {
    let select = sqlx::query_as("SELECT access, public_access FROM vaults WHERE id = $1");
    let row: Option<(i64, String)> = select.bind(vault.as_str()).fetch_optional(connection).await?;
    let (access, json) = row.unwrap_or_default();
    let json = if json.is_empty() { "{}" } else { json.as_str() };
    let stored: PublicAccess = serde_json::from_str(json)
        .map_err(|_| StoreError::Damaged { what: "public access settings" })?;
    Ok(stored.reconcile(access == VaultAccessPolicy::Public.to_number()))
}
