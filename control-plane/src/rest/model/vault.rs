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

/// A vault: a container for files, like a bucket, with an owner and shared settings.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(in crate::rest) struct Vault {
    #[schema(example = "vlt_01jd8m5x2q9v7k3w4r6t8y0z")]
    id: String,
    /// Unique name of the vault.
    #[schema(example = "photos")]
    name: String,
    /// Owner (tenant) of the vault. API keys can be restricted to specific owners.
    owner: String,
    tags: Vec<String>,
    /// Number of Walrus epochs to store files for, unless an upload overrides it. Null for the control plane's default.
    epochs: Option<u32>,
    /// Whether the storage of current file versions is renewed automatically before it expires.
    renew: bool,
    /// Quota for the total size of all file versions, in bytes. Null for no limit.
    max_bytes: Option<u64>,
    /// Whether small files are batched into a shared blob (a quilt).
    batch: bool,
    /// Name of the Tusky endpoint that stores the vault's files. Null if they are stored through Walrus publishers.
    backend: Option<String>,
    /// Whether clients must encrypt files before uploading them.
    encrypted: bool,
    /// Access mode for the vault's named URLs (`/cdn/n/`): "public" (anyone), "key" (requires an API key with read
    /// access, or a signed URL) or "private" (requires a signed URL).
    #[schema(example = "public")]
    access: String,
    /// Number of seconds that browsers can cache a response from a named URL without revalidating it.
    max_age: u32,
    /// Whether the vault is served as a website: folders serve their `index.html`, and `_redirects` and `_headers`
    /// apply.
    site: bool,
    /// Number of files, including those in the trash.
    files: u64,
    /// Total size of all file versions, in bytes.
    bytes: u64,
    #[schema(format = DateTime)]
    created_at: Option<String>,
    created_by: String,
    /// Grows with every change to it; it is the ETag.
    #[serde(skip)]
    pub(in crate::rest) revision: u64,
}

/// Settings for a new vault.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(in crate::rest) struct NewVault {
    /// Vault name: 1 to 100 printable characters, without "/".
    #[schema(example = "photos")]
    name: String,
    /// Owner (tenant) of the vault. Default: the name of the API key. A key that is restricted to specific owners must
    /// use one of them.
    #[serde(default)]
    owner: Option<String>,
    #[serde(default)]
    tags: Vec<String>,
    /// Number of Walrus epochs to store files for. Null for the control plane's default.
    #[serde(default)]
    epochs: Option<u32>,
    /// Whether to renew the storage of current file versions automatically before it expires.
    #[serde(default)]
    renew: bool,
    /// Quota for the total size of all file versions, in bytes. Null for no limit.
    #[serde(default)]
    max_bytes: Option<u64>,
    /// Whether to batch small files into a shared blob (a quilt). Batched files cost much less, but get their IDs
    /// slightly later.
    #[serde(default)]
    batch: bool,
    /// Name of a Tusky endpoint to store the files through. Cannot be combined with `epochs`, `renew` or `batch`, which
    /// Tusky manages.
    #[serde(default)]
    backend: Option<String>,
    /// Whether the vault only accepts encrypted files. Cannot be changed later. Add encryption keys with `POST
    /// /vaults/{id}/secrets`.
    #[serde(default)]
    encrypted: bool,
    /// Access mode for the vault's named URLs: "public", "key" or "private". Default: "public".
    #[serde(default)]
    #[schema(value_type = Option<String>, example = "public")]
    access: Option<Access>,
    /// Number of seconds that browsers can cache a response from a named URL, up to one year. Null to revalidate on
    /// every request.
    #[serde(default)]
    max_age: Option<u32>,
    /// Whether to serve the vault as a website.
    #[serde(default)]
    site: bool,
}

/// Updates to a vault. Omitted fields are unchanged, and null clears a field.
#[derive(Debug, Clone, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(in crate::rest) struct VaultPatch {
    #[serde(default)]
    name: Option<String>,
    /// New owner (tenant) of the vault. Requires an API key that is not restricted to specific vaults or owners.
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
    /// Name of a Tusky endpoint to store files through, or null for Walrus publishers. Also applies to pending uploads.
    #[serde(default, with = "given")]
    backend: Option<Option<String>>,
    /// Access mode for the vault's named URLs: "public", "key" or "private".
    #[serde(default)]
    #[schema(value_type = Option<String>)]
    access: Option<Access>,
    /// Number of seconds that browsers can cache a response from a named URL, up to one year.
    #[serde(default, with = "given")]
    max_age: Option<Option<u32>>,
    #[serde(default)]
    site: Option<bool>,
}

/// An updated vault.
#[derive(Debug, Serialize, ToSchema)]
pub(in crate::rest) struct ChangedVault {
    #[serde(flatten)]
    pub(in crate::rest) vault: Vault,
    /// The change that notifies the edges. Null if edges are unaffected, or will be notified later.
    change: Option<Change>,
}

/// The number of deleted files, and the changes that purge them from the edges.
#[derive(Debug, Serialize, ToSchema)]
pub(in crate::rest) struct Emptied {
    files: u64,
    /// The changes that purge the files. The receipt of the last change covers all files.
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
