//! JSON types for vault members, invitations and the keys of encrypted vaults.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1::{self as admin, MemberRole};

use crate::{InvalidField, keys::moment, some, time};

/// A member's permissions: read, read and write, or full access.
#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Role {
    Viewer,
    Contributor,
    Owner,
}

/// A vault member: an API key that the vault is shared with.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Member {
    /// ID of the member's API key.
    #[schema(example = "4f8k2m9q1r")]
    pub key_id: String,
    /// Name of the member's API key.
    pub key: String,
    /// The member's role: "viewer", "contributor" or "owner".
    #[schema(value_type = String, example = "viewer")]
    pub role: &'static str,
    #[schema(format = DateTime)]
    pub until: Option<String>,
    /// The member's public key, used to share the vault's encryption keys with the member. Null if unknown.
    pub recipient: Option<String>,
    #[schema(format = DateTime)]
    pub created_at: Option<String>,
    pub created_by: String,
}

/// A request to share a vault with an API key in a given role.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct NewMember {
    /// ID or name of the member's API key. If the API key that sends this request is restricted to specific vaults,
    /// `key` must be a key ID, not a name.
    #[schema(example = "example")]
    key: String,
    /// The member's role: "viewer", "contributor" or "owner".
    #[schema(value_type = String, example = "viewer")]
    role: Role,
    /// Time when the membership expires. Null for no expiry.
    #[serde(default)]
    #[schema(format = DateTime)]
    until: Option<String>,
    /// The member's public key for encrypted vaults, in age (X25519) format, if known.
    #[serde(default)]
    recipient: Option<String>,
}

/// An invitation that lets API keys join a vault.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Invitation {
    /// Invitation ID. The ID only identifies the invitation: joining the vault requires the secret invitation code.
    pub id: String,
    /// Role that the invitation grants: "viewer", "contributor" or "owner".
    #[schema(value_type = String, example = "viewer")]
    pub role: &'static str,
    /// Time when members who join through this invitation lose access to the vault.
    #[schema(format = DateTime)]
    pub until: Option<String>,
    /// Time when the invitation expires.
    #[schema(format = DateTime)]
    pub expires_at: Option<String>,
    /// Number of API keys that can still accept the invitation.
    pub uses: u32,
    #[schema(format = DateTime)]
    pub created_at: Option<String>,
    pub created_by: String,
}

/// A new invitation. Save the invitation code, because it cannot be retrieved later.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = MadeInvitation)]
pub struct CreatedInvitation {
    pub code: String,
    pub invitation: Invitation,
}

/// Settings for a new invitation.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct NewInvitation {
    /// Role that the invitation grants: "viewer", "contributor" or "owner".
    #[schema(value_type = String, example = "viewer")]
    role: Role,
    /// Time when members who join through this invitation lose access to the vault. Null for no expiry.
    #[serde(default)]
    #[schema(format = DateTime)]
    until: Option<String>,
    /// Time when the invitation expires. Default: in one week.
    #[serde(default)]
    #[schema(format = DateTime)]
    expires_at: Option<String>,
    /// Number of API keys that can accept the invitation. Default: 1.
    #[serde(default)]
    uses: Option<u32>,
    /// Public key of a key pair created for this invitation, in age (X25519) format. Only encrypted vaults need an
    /// invitation key pair. Give the invitation's private key to the invitee along with the invitation code. Until the
    /// invitation expires, its private key lets the invitee decrypt the vault's encryption keys that were shared
    /// through the invitation.
    #[serde(default)]
    recipient: Option<String>,
}

/// Options for accepting an invitation.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
#[schema(as = Acceptance)]
pub struct AcceptInvitationOptions {
    /// The new member's public key in age (X25519) format, used to share the keys of an encrypted vault.
    #[schema(example = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kudzgtsysamjnxz")]
    recipient: Option<String>,
}

/// The vault that the API key has joined.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = Joined)]
pub struct JoinedVault {
    vault_id: String,
    vault: String,
    member: Member,
}

/// An encryption key pair of a vault. The private key is never returned unencrypted.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Secret {
    /// Version number of the vault's key pair, starting at 1.
    number: u32,
    /// Public key used to encrypt the vault's files.
    recipient: String,
    /// Public key for the vault's recovery code, a backup key that can decrypt every file in the vault.
    recovery: String,
    /// Public keys of the recipients that this private key has been shared with. `sealedTo` is empty for all of the
    /// vault's key pairs except the newest.
    sealed_to: Vec<String>,
    /// The vault's private key, encrypted with the public key that you passed in the `recipient` query parameter. The
    /// encrypted key is in the age file format, encoded as base64.
    sealed: Option<String>,
    #[schema(format = DateTime)]
    created_at: Option<String>,
    created_by: String,
}

/// A new encryption key pair for a vault.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewSecret {
    /// Version of the vault's encryption key that the new key replaces, or 0 for the vault's first key.
    #[schema(example = 1_000_000)]
    after: u32,
    /// Public key of the new key pair.
    #[schema(example = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kudzgtsysamjnxz")]
    recipient: String,
    /// Public key for the vault's recovery code, a backup key that can decrypt every file in the vault.
    #[schema(example = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kudzgtsysamjnxz")]
    recovery: String,
    /// Copies of the vault's new private key, each encrypted with the public key of one recipient. `copies` must
    /// include a copy of the new private key that is encrypted with the public key in `recovery`.
    #[schema(example = json!([]))]
    copies: Vec<SealedCopy>,
}

/// Encrypted copies of a vault's private keys.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Copies)]
pub struct SealedCopies {
    #[schema(example = json!([]))]
    copies: Vec<SealedCopy>,
}

/// A copy of a vault's private key, encrypted for one recipient.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct SealedCopy {
    /// Version number of the key pair that this copy belongs to. `POST /vaults/{id}/secrets` ignores `number`, because
    /// every copy in that request belongs to the new key pair.
    #[serde(default)]
    number: u32,
    recipient: String,
    /// The encrypted private key, in the age file format and encoded as base64.
    sealed: String,
}

/// Returns a role's name in JSON.
pub fn role_name(role: MemberRole) -> &'static str {
    match role {
        MemberRole::Owner => "owner",
        MemberRole::Contributor => "contributor",
        MemberRole::Viewer | MemberRole::Unspecified => "viewer",
    }
}

impl Role {
    fn to_wire(self) -> i32 {
        match self {
            Self::Viewer => MemberRole::Viewer,
            Self::Contributor => MemberRole::Contributor,
            Self::Owner => MemberRole::Owner,
        }
        .into()
    }
}

impl From<admin::Member> for Member {
    fn from(member: admin::Member) -> Self {
        Self {
            role: role_name(member.role()),
            key_id: member.key_id,
            key: member.key,
            until: time(member.until_ms),
            recipient: some(member.recipient),
            created_at: time(member.created_at_ms),
            created_by: member.created_by,
        }
    }
}

impl From<admin::Invitation> for Invitation {
    fn from(invitation: admin::Invitation) -> Self {
        Self {
            role: role_name(invitation.role()),
            id: invitation.id,
            until: time(invitation.until_ms),
            expires_at: time(invitation.expires_at_ms),
            uses: invitation.uses,
            created_at: time(invitation.created_at_ms),
            created_by: invitation.created_by,
        }
    }
}

impl From<admin::CreateInvitationResponse> for CreatedInvitation {
    fn from(response: admin::CreateInvitationResponse) -> Self {
        Self { code: response.code, invitation: response.invitation.unwrap_or_default().into() }
    }
}

impl From<admin::AcceptInvitationResponse> for JoinedVault {
    fn from(joined: admin::AcceptInvitationResponse) -> Self {
        let member = joined.member.unwrap_or_default().into();
        Self { vault_id: joined.vault_id, vault: joined.vault, member }
    }
}

impl From<admin::VaultSecret> for Secret {
    fn from(secret: admin::VaultSecret) -> Self {
        Self {
            number: secret.number,
            recipient: secret.recipient,
            recovery: secret.recovery,
            sealed_to: secret.sealed_to,
            sealed: some(STANDARD.encode(&secret.sealed)),
            created_at: time(secret.created_at_ms),
            created_by: secret.created_by,
        }
    }
}

impl NewMember {
    /// # Errors
    /// If `until` is not a valid time.
    pub fn into_request(self, vault: String) -> Result<admin::SetMemberRequest, InvalidField> {
        Ok(admin::SetMemberRequest {
            vault,
            key: self.key,
            role: self.role.to_wire(),
            until_ms: moment("until", self.until)?,
            recipient: self.recipient.unwrap_or_default(),
        })
    }
}

impl NewInvitation {
    /// # Errors
    /// If `until` or `expiresAt` is not a valid time.
    pub fn into_request(
        self,
        vault: String,
    ) -> Result<admin::CreateInvitationRequest, InvalidField> {
        Ok(admin::CreateInvitationRequest {
            vault,
            role: self.role.to_wire(),
            until_ms: moment("until", self.until)?,
            expires_at_ms: moment("expiresAt", self.expires_at)?,
            uses: self.uses.unwrap_or(0),
            recipient: self.recipient.unwrap_or_default(),
        })
    }
}

impl AcceptInvitationOptions {
    /// Converts to the gRPC request for the invitation with this code.
    pub fn into_request(self, code: String) -> admin::AcceptInvitationRequest {
        admin::AcceptInvitationRequest { code, recipient: self.recipient.unwrap_or_default() }
    }
}

impl NewSecret {
    /// # Errors
    /// If a key copy is not valid base64.
    pub fn into_request(self, vault: String) -> Result<admin::AddVaultSecretRequest, InvalidField> {
        let Self { after, recipient, recovery, copies } = self;
        let copies = decode_copies(copies)?;
        Ok(admin::AddVaultSecretRequest { vault, after, recipient, recovery, copies })
    }
}

impl SealedCopies {
    /// # Errors
    /// If a key copy is not valid base64.
    pub fn into_request(
        self,
        vault: String,
    ) -> Result<admin::SealVaultSecretsRequest, InvalidField> {
        Ok(admin::SealVaultSecretsRequest { vault, copies: decode_copies(self.copies)? })
    }
}

fn decode_copies(copies: Vec<SealedCopy>) -> Result<Vec<admin::SealedCopy>, InvalidField> {
    let copy = |(n, copy): (usize, SealedCopy)| {
        let invalid =
            |_| InvalidField::new(format!("copies[{n}]"), "has invalid base64 in \"sealed\"");
        let sealed = STANDARD.decode(copy.sealed.as_bytes()).map_err(invalid)?.into();
        Ok(admin::SealedCopy { number: copy.number, recipient: copy.recipient, sealed })
    };
    copies.into_iter().enumerate().map(copy).collect()
}
