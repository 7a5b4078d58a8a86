//! Vault members, invitations, and the keys of encrypted vaults.

use wcdn_proto::{
    KeyId,
    pb::admin::v1::{self as admin, MemberRole},
};

use crate::vaults::model::{VaultId, id};

id! {
    /// The ID of an invitation. It is not a secret and grants no access.
    InvitationId, "inv"
}

/// A member's permissions in a vault. Each role includes the preceding ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    /// Can list and download files.
    Viewer,
    /// Can also upload, update and trash files.
    Contributor,
    /// Has full access.
    Owner,
}

/// An API key that a vault is shared with.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Member {
    pub key: KeyId,
    /// The name of the key.
    pub name: String,
    pub role: Role,
    /// Unix time in milliseconds, like all times here; 0 for no expiry.
    pub until_ms: u64,
    /// Public key that vault secrets are encrypted to for this member; empty if unknown.
    pub recipient: String,
    pub created_at_ms: u64,
    pub created_by: String,
}

/// A vault that is shared with a key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Membership {
    pub vault: VaultId,
    pub role: Role,
    /// 0 for no expiry.
    pub until_ms: u64,
    pub recipient: String,
}

/// An invitation that lets API keys join a vault.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Invitation {
    pub id: InvitationId,
    pub vault: VaultId,
    pub role: Role,
    /// Expiry of the resulting membership; 0 for none.
    pub until_ms: u64,
    pub expires_at_ms: u64,
    /// Number of remaining uses.
    pub uses: u32,
    /// Public key that vault secrets are encrypted to for holders of the code; empty if there is none.
    pub recipient: String,
    pub created_at_ms: u64,
    pub created_by: String,
}

/// The public part of a vault's key pair.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VaultSecret {
    /// Starts at 1.
    pub number: u32,
    pub recipient: String,
    /// The public half of the recovery key.
    pub recovery: String,
    pub created_at_ms: u64,
    pub created_by: String,
}

/// A vault's private key, encrypted to one recipient's public key.
#[derive(Clone, PartialEq, Eq)]
pub struct SealedPrivateKey {
    pub number: u32,
    pub recipient: String,
    pub sealed: Vec<u8>,
}

/// Whether the bytes start with the header of an encrypted file (age-encryption.org/v1).
pub fn is_sealed(prefix: &[u8]) -> bool {
    prefix.starts_with(b"age-encryption.org/v1\n-> ")
}

impl Role {
    /// Parses the role number used in messages and in the database.
    pub fn from_number(number: i64) -> Option<Self> {
        match MemberRole::try_from(i32::try_from(number).ok()?).ok()? {
            MemberRole::Unspecified => None,
            MemberRole::Viewer => Some(Self::Viewer),
            MemberRole::Contributor => Some(Self::Contributor),
            MemberRole::Owner => Some(Self::Owner),
        }
    }

    /// Converts to the protobuf enum.
    pub fn to_proto(self) -> MemberRole {
        match self {
            Self::Viewer => MemberRole::Viewer,
            Self::Contributor => MemberRole::Contributor,
            Self::Owner => MemberRole::Owner,
        }
    }

    /// Returns the lowercase name.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Viewer => "viewer",
            Self::Contributor => "contributor",
            Self::Owner => "owner",
        }
    }
}

impl Member {
    pub fn to_wire(&self) -> admin::Member {
        admin::Member {
            key_id: self.key.to_string(),
            key: self.name.clone(),
            role: self.role.to_proto().into(),
            until_ms: self.until_ms,
            recipient: self.recipient.clone(),
            created_at_ms: self.created_at_ms,
            created_by: self.created_by.clone(),
        }
    }
}

impl Invitation {
    pub fn to_wire(&self) -> admin::Invitation {
        admin::Invitation {
            id: self.id.to_string(),
            role: self.role.to_proto().into(),
            until_ms: self.until_ms,
            expires_at_ms: self.expires_at_ms,
            uses: self.uses,
            created_at_ms: self.created_at_ms,
            created_by: self.created_by.clone(),
        }
    }
}

impl VaultSecret {
    /// Converts to the API message, with the list of recipients and the encrypted copy that the caller requested.
    pub fn to_wire(&self, sealed_to: Vec<String>, sealed: Vec<u8>) -> admin::VaultSecret {
        admin::VaultSecret {
            number: self.number,
            recipient: self.recipient.clone(),
            recovery: self.recovery.clone(),
            created_at_ms: self.created_at_ms,
            created_by: self.created_by.clone(),
            sealed_to,
            sealed: sealed.into(),
        }
    }

    /// Converts to the API message for upload-only callers, who need just the public keys.
    pub fn to_wire_for_uploaders(&self) -> admin::VaultSecret {
        admin::VaultSecret {
            number: self.number,
            recipient: self.recipient.clone(),
            recovery: self.recovery.clone(),
            ..admin::VaultSecret::default()
        }
    }
}

impl std::fmt::Debug for SealedPrivateKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "SealedCopy({} to {})", self.number, self.recipient)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn roles_are_ordered_and_stored_as_their_wire_numbers() {
        assert!(Role::Viewer < Role::Contributor && Role::Contributor < Role::Owner);
        for role in [Role::Viewer, Role::Contributor, Role::Owner] {
            assert_eq!(Role::from_number(i64::from(i32::from(role.to_proto()))), Some(role));
        }
        assert_eq!(
            (Role::from_number(0), Role::from_number(4), Role::from_number(i64::MAX)),
            (None, None, None)
        );
    }
}
