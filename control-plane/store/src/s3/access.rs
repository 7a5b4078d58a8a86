//! The S3 settings that make a bucket public: its ACL, its policy and its public access block.

use serde::{Deserialize, Serialize};
use sqlx::AnyConnection;

use crate::{
    Store, StoreError,
    vaults::model::{VaultAccessPolicy, VaultId},
};

/// The grants that make a bucket public, and the block that overrides them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct PublicAccess {
    pub has_public_acl: bool,
    /// A policy that lets everyone read every object, as the client sent it.
    pub policy: Option<String>,
    pub block: Option<PublicAccessBlock>,
}

/// S3's four switches. Two reject new grants, and two disable existing ones.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct PublicAccessBlock {
    pub rejects_acls: bool,
    pub ignores_acls: bool,
    pub rejects_policy: bool,
    pub ignores_policy: bool,
}

impl PublicAccess {
    /// Returns whether the ACL is public and in effect.
    pub fn is_public_by_acl(&self) -> bool {
        self.has_public_acl && !self.block.unwrap_or_default().ignores_acls
    }

    /// Returns whether any grant is in effect.
    pub fn is_public(&self) -> bool {
        self.is_public_by_acl()
            || (self.policy.is_some() && !self.block.unwrap_or_default().ignores_policy)
    }

    /// Returns whether any switch of the block is on.
    pub fn is_blocked(&self) -> bool {
        self.block.is_some_and(|block| block != PublicAccessBlock::default())
    }

    /// Drops the settings that contradict the vault's access, which another API may have changed.
    fn reconcile(self, is_public: bool) -> Self {
        if self.is_public() == is_public {
            return self;
        }
        let block = self.block.filter(|block| !(is_public && block.ignores_acls));
        Self { has_public_acl: is_public, policy: None, block }
    }
}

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
