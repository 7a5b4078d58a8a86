//! A bucket's ACL, policy and public access block.

use serde::{Deserialize, Serialize};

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
    pub(super) fn reconcile(self, is_public: bool) -> Self {
        if self.is_public() == is_public {
            return self;
        }
        let block = self.block.filter(|block| !(is_public && block.ignores_acls));
        Self { has_public_acl: is_public, policy: None, block }
    }
}
