//! Vaults.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1::{self as admin, VaultAccess};

use super::{change::Change, key::given, some, time, word};

/// Who gets files by their names.
#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Access {
    Public,
    Key,
    Private,
}

/// A vault: whose its files are, and what is true of all of them.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(in crate::rest) struct Vault {
    #[schema(example = "vlt_01jd8m5x2q9v7k3w4r6t8y0z")]
    id: String,
    /// Unique.
    #[schema(example = "photos")]
    name: String,
    /// Whose it is: a name that keys are bound to.
    owner: String,
    tags: Vec<String>,
    /// For how many epochs files are stored, unless an upload says something else; null for as many as the control
    /// plane is configured to.
    epochs: Option<u32>,
    /// Whether current versions are stored again before their end.
    renew: bool,
    /// Bytes that all versions in it may have together; null for no limit.
    max_bytes: Option<u64>,
    /// Whether small files share a blob.
    batch: bool,
    /// The Tusky endpoint that stores its files; null for publishers of Walrus.
    backend: Option<String>,
    /// Whether its files are encrypted before they come.
    encrypted: bool,
    /// Who gets its files by their names, below `/cdn/n/` of every edge: "public", "key" (who shows a key that may read them, or has
    /// a link) or "private" (who has a link).
    #[schema(example = "public")]
    access: String,
    /// For how many seconds browsers keep what they got by a name, without asking whether it is another version.
    max_age: u32,
    /// Whether it is a website: folders show their `index.html`, and `_redirects` and `_headers` are heeded.
    site: bool,
    /// Those in the trash included.
    files: u64,
    /// Of all versions.
    bytes: u64,
    #[schema(format = DateTime)]
    created_at: Option<String>,
    created_by: String,
    /// Grows with every change to it; it is the ETag.
    #[serde(skip)]
    pub(in crate::rest) revision: u64,
}

/// A vault to be made.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(in crate::rest) struct NewVault {
    /// 1 to 100 visible characters, none of them "/".
    #[schema(example = "photos")]
    name: String,
    /// The name of the key if it is left out; a key that is bound to owners names one of them.
    #[serde(default)]
    owner: Option<String>,
    #[serde(default)]
    tags: Vec<String>,
    /// For how many epochs files are stored; null for as many as the control plane is configured to.
    #[serde(default)]
    epochs: Option<u32>,
    /// Whether current versions are stored again before their end.
    #[serde(default)]
    renew: bool,
    /// Bytes that all versions in it may have together; null for no limit.
    #[serde(default)]
    max_bytes: Option<u64>,
    /// Whether small files share a blob. They cost a fraction then, and have their ids a little later.
    #[serde(default)]
    batch: bool,
    /// The Tusky endpoint that stores its files, without `epochs`, `renew` and `batch`: it decides those by itself.
    #[serde(default)]
    backend: Option<String>,
    /// Takes files only that are encrypted, for good. `POST /vaults/{id}/secrets` gives it keys.
    #[serde(default)]
    encrypted: bool,
    /// Who gets its files by their names: "public" if it is left out, "key" or "private".
    #[serde(default)]
    #[schema(value_type = Option<String>, example = "public")]
    access: Option<Access>,
    /// For how many seconds browsers keep what they got by a name, a year at most; null to have them ask each time.
    #[serde(default)]
    max_age: Option<u32>,
    /// Whether it is a website.
    #[serde(default)]
    site: bool,
}

/// What should become of a vault: fields that are left out stay, null means none.
#[derive(Debug, Clone, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(in crate::rest) struct VaultPatch {
    #[serde(default)]
    name: Option<String>,
    /// Needs a key that is bound to nothing.
    #[serde(default)]
    owner: Option<String>,
    #[serde(default, with = "given")]
    #[schema(example = json!(["summer"]))]
    tags: Option<Option<Vec<String>>>,
    #[serde(default, with = "given")]
    epochs: Option<Option<u32>>,
    #[serde(default)]
    renew: Option<bool>,
    #[serde(default, with = "given")]
    max_bytes: Option<Option<u64>>,
    #[serde(default)]
    batch: Option<bool>,
    /// Null for publishers of Walrus. It counts for what is not stored yet, too.
    #[serde(default, with = "given")]
    backend: Option<Option<String>>,
    /// "public", "key" or "private".
    #[serde(default)]
    #[schema(value_type = Option<String>)]
    access: Option<Access>,
    /// Seconds, a year at most.
    #[serde(default, with = "given")]
    max_age: Option<Option<u32>>,
    #[serde(default)]
    site: Option<bool>,
}

/// A vault that was changed.
#[derive(Debug, Serialize, ToSchema)]
pub(in crate::rest) struct ChangedVault {
    #[serde(flatten)]
    pub(in crate::rest) vault: Vault,
    /// What has edges hear of it; null if they need not, or hear of it a little later.
    change: Option<Change>,
}

/// Files that were deleted with all their versions, and what has edges forget them.
#[derive(Debug, Serialize, ToSchema)]
pub(in crate::rest) struct Emptied {
    files: u64,
    /// The receipt of the last change covers all files.
    changes: Vec<Change>,
    /// True if the operation continues in the background. Its receipt stays pending until it has finished.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    running: bool,
}

impl From<Access> for VaultAccess {
    fn from(access: Access) -> Self {
        match access {
            Access::Public => Self::Public,
            Access::Key => Self::Key,
            Access::Private => Self::Private,
        }
    }
}

impl From<admin::Vault> for Vault {
    fn from(vault: admin::Vault) -> Self {
        Self {
            access: word(vault.access().as_str_name(), "VAULT_ACCESS_"),
            max_age: vault.max_age_s,
            site: vault.site,
            id: vault.id,
            name: vault.name,
            owner: vault.owner,
            tags: vault.tags,
            epochs: Some(vault.epochs).filter(|count| *count > 0),
            renew: vault.renew,
            max_bytes: Some(vault.max_bytes).filter(|count| *count > 0),
            batch: vault.batch,
            backend: some(vault.backend),
            encrypted: vault.encrypted,
            files: vault.files,
            bytes: vault.bytes,
            created_at: time(vault.created_at_ms),
            created_by: vault.created_by,
            revision: vault.revision,
        }
    }
}

impl From<admin::UpdateVaultResponse> for ChangedVault {
    fn from(response: admin::UpdateVaultResponse) -> Self {
        let vault = response.vault.unwrap_or_default().into();
        Self { vault, change: response.change.map(Change::from) }
    }
}

impl From<NewVault> for admin::CreateVaultRequest {
    fn from(vault: NewVault) -> Self {
        let access = vault.access.map_or(VaultAccess::Unspecified, VaultAccess::from);
        Self {
            name: vault.name,
            owner: vault.owner.unwrap_or_default(),
            tags: vault.tags,
            epochs: vault.epochs.unwrap_or(0),
            renew: vault.renew,
            max_bytes: vault.max_bytes.unwrap_or(0),
            batch: vault.batch,
            backend: vault.backend.unwrap_or_default(),
            encrypted: vault.encrypted,
            access: access.into(),
            max_age_s: vault.max_age.unwrap_or(0),
            site: vault.site,
        }
    }
}

impl VaultPatch {
    /// What is asked of a vault that has this revision.
    pub(in crate::rest) fn request(
        self,
        vault: String,
        revision: u64,
    ) -> admin::UpdateVaultRequest {
        let tags = |tags: Option<Vec<String>>| admin::Tags { tags: tags.unwrap_or_default() };
        admin::UpdateVaultRequest {
            vault,
            revision,
            name: self.name,
            tags: self.tags.map(tags),
            epochs: self.epochs.map(Option::unwrap_or_default),
            renew: self.renew,
            max_bytes: self.max_bytes.map(Option::unwrap_or_default),
            batch: self.batch,
            owner: self.owner,
            backend: self.backend.map(Option::unwrap_or_default),
            access: self.access.map(|access| VaultAccess::from(access).into()),
            max_age_s: self.max_age.map(Option::unwrap_or_default),
            site: self.site,
        }
    }
}

impl Emptied {
    /// What was done, by how many files there were and what became of them.
    pub(in crate::rest) fn new(files: u64, changes: Vec<admin::Change>) -> Self {
        let running = changes.iter().any(crate::calls::changes::bulk::is_running);
        Self { files, running, changes: changes.into_iter().map(Change::from).collect() }
    }
}
