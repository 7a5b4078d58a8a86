//! Who may read a vault's files by name.

use wcdn_proto::pb::{admin::v1::VaultAccess, edge::v1 as edge};

/// Access policy for named URLs. Blob URLs are always public, because Walrus is public.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum VaultAccessPolicy {
    /// No credentials are required.
    Public,
    /// Requires an API key with read access to the vault, or a signed URL.
    Key,
    /// Requires a signed URL.
    #[default]
    Private,
}

impl VaultAccessPolicy {
    /// Parses the number used in messages and in the database.
    pub fn from_number(number: i64) -> Option<Self> {
        match VaultAccess::try_from(i32::try_from(number).ok()?).ok()? {
            VaultAccess::Unspecified => None,
            VaultAccess::Public => Some(Self::Public),
            VaultAccess::Key => Some(Self::Key),
            VaultAccess::Private => Some(Self::Private),
        }
    }

    /// Returns the number used in messages and in the database.
    pub fn to_number(self) -> i64 {
        i64::from(i32::from(VaultAccess::from(self)))
    }

    /// Returns the lowercase name.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Public => "public",
            Self::Key => "key",
            Self::Private => "private",
        }
    }
}

impl From<VaultAccessPolicy> for VaultAccess {
    fn from(access: VaultAccessPolicy) -> Self {
        match access {
            VaultAccessPolicy::Public => Self::Public,
            VaultAccessPolicy::Key => Self::Key,
            VaultAccessPolicy::Private => Self::Private,
        }
    }
}

impl From<VaultAccessPolicy> for edge::Access {
    fn from(access: VaultAccessPolicy) -> Self {
        match access {
            VaultAccessPolicy::Public => Self::Public,
            VaultAccessPolicy::Key => Self::Key,
            VaultAccessPolicy::Private => Self::Private,
        }
    }
}

/// What a vault holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum VaultUse {
    /// Files that edges serve according to the vault's access mode.
    Files,
    /// The deploys of a site. The site's password decides whether they are secret, and not the vault's access mode.
    Site,
}
