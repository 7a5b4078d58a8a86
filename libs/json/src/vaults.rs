//! JSON types for vaults.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1::{self as admin, VaultAccess};

use crate::{keys::given, purge::Change, some, time, word};

/// Access policy for named URLs.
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
pub struct Vault {
    #[schema(example = "vlt_01jd8m5x2q9v7k3w4r6t8y0z")]
    pub id: String,
    /// Unique name of the vault.
    #[schema(example = "photos")]
    pub name: String,
    /// Owner (tenant) of the vault. To limit an API key to one owner's vaults, add that owner to the key's `owners`
    /// field.
    pub owner: String,
    pub tags: Vec<String>,
    /// Default storage duration for the vault's files, in Walrus epochs (storage periods). Null to use the control
    /// plane's default storage duration.
    pub epochs: Option<u32>,
    /// Whether WCDN automatically renews the Walrus storage for each file's current version before it expires.
    pub renew: bool,
    /// Quota for the total size of all file versions, in bytes. Null for no limit.
    pub max_bytes: Option<u64>,
    /// Whether small files are stored together in one Walrus blob, which costs less.
    pub batch: bool,
    /// How long a small file waits for other files to batch with, in seconds. Omitted if the vault uses the control
    /// plane's default delay.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub batch_delay: Option<u32>,
    /// Name of the account that stores the vault's files at Tusky, a third-party storage service. Null if the vault
    /// stores its files directly on Walrus.
    pub backend: Option<String>,
    /// Whether clients must encrypt files before uploading them.
    pub encrypted: bool,
    /// Whether WCDN encrypts every new file version before storing it. Walrus holds only ciphertext, and edges decrypt
    /// it for named and signed URLs.
    #[schema(required = false)]
    pub server_side_encryption: bool,
    /// True if `serverSideEncryption` is on only because the vault is not public. It then ends when the vault becomes
    /// public. Omitted otherwise.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub automatic_encryption: bool,
    /// Number of files with a version that is stored in plain text on Walrus. Present only if the vault has server-side
    /// encryption, and never in lists.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub plain_text_files: Option<u64>,
    /// Who can download the vault's files by name (`/cdn/n/`):
    ///
    /// - `public`: anyone can download the files.
    /// - `key`: downloads require an API key with read access, or a signed URL.
    /// - `private`: downloads require a signed URL.
    // Never null in REST responses. The CLI prints null if the control plane predates named URLs.
    #[schema(value_type = String, example = "public")]
    pub access: Option<String>,
    /// How long browsers can cache a file requested by name before revalidating it, in seconds.
    pub max_age: u32,
    /// Whether the vault is served as a website. In a website, a folder URL serves the folder's `index.html`, and edges
    /// apply the rules in the `_redirects` and `_headers` files.
    pub site: bool,
    /// Name of the site whose deploys the vault holds, if any. That site ignores `access`, and is deleted with the vault.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub hosted_site: Option<String>,
    /// Whether edges compress responses to named and signed URLs with Brotli or gzip.
    pub compress: bool,
    /// Whether edges resize images for the `width`, `height`, `fit` and `format` query parameters.
    #[schema(required = false)]
    pub resize_images: bool,
    /// Whether edges return an error instead of the original, if resizing is on and they cannot resize a raster image.
    #[schema(required = false)]
    pub strict_images: bool,
    /// Hosts whose pages may embed the files, such as `example.com` or `*.example.com`. An empty list allows all.
    #[schema(required = false)]
    pub allowed_referrers: Vec<String>,
    /// Whether edges serve versions other than the current one only to API keys that can read the vault.
    #[schema(required = false)]
    pub hide_old_versions: bool,
    /// Whether renewal rebuilds sparse quilts and merges small ones, which costs less. Files then get new blob IDs. Edges
    /// keep serving the old IDs, but other Walrus aggregators do not.
    #[schema(required = false)]
    pub repack: bool,
    /// Number of files, including those in the trash.
    pub files: u64,
    /// Total size of all file versions, in bytes.
    pub bytes: u64,
    #[schema(format = DateTime)]
    pub created_at: Option<String>,
    pub created_by: String,
    /// Incremented on every update, and used as the ETag.
    #[serde(skip)]
    pub revision: u64,
}

/// Settings for a new vault.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct NewVault {
    /// Vault name: 1 to 100 printable characters, without "/".
    #[schema(example = "photos")]
    name: String,
    /// Owner (tenant) of the vault. The owner defaults to the name of the API key that creates the vault. An API key
    /// that is restricted to specific owners can only create vaults for those owners.
    #[serde(default)]
    owner: Option<String>,
    #[serde(default)]
    tags: Vec<String>,
    /// Default storage duration for the vault's files, in Walrus epochs (storage periods). Null to use the control
    /// plane's default storage duration.
    #[serde(default)]
    epochs: Option<u32>,
    /// Whether to automatically renew the Walrus storage for each file's current version before it expires. Without
    /// renewal, a file disappears after `epochs`. Default: true, or false with a `backend`.
    #[serde(default)]
    renew: Option<bool>,
    /// Quota for the total size of all file versions, in bytes. Null for no limit.
    #[serde(default)]
    max_bytes: Option<u64>,
    /// Whether to store small files together in one Walrus blob. Batched files cost much less to store, but receive
    /// their Walrus IDs slightly later than other files. Default: true, or false with a `backend`.
    #[serde(default)]
    batch: Option<bool>,
    /// How long a small file waits for other files to batch with, in seconds (up to one hour). A longer delay lowers
    /// the cost of slow uploads, but the files reach Walrus later. It applies only while `batch` is true. Null or 0 to
    /// use the control plane's default delay.
    #[serde(default)]
    batch_delay: Option<u32>,
    /// To store the vault's files at Tusky, a third-party storage service, set `backend` to the name of a configured
    /// account. `backend` cannot be combined with `epochs`, `renew` or `batch`, because the external service manages
    /// storage itself.
    #[serde(default)]
    backend: Option<String>,
    /// Whether the vault only accepts encrypted files. Encryption cannot be turned on or off after the vault is
    /// created. Add encryption keys with `POST /vaults/{id}/secrets`.
    #[serde(default)]
    encrypted: bool,
    /// Whether to encrypt every file version before storing it, even while the vault is public. This cannot be turned off
    /// later, or combined with `encrypted`. A vault that is neither public nor `encrypted` has server-side encryption in
    /// any case.
    #[serde(default)]
    server_side_encryption: bool,
    /// Who can download the vault's files by name:
    ///
    /// - `public`: anyone can download the files. They are stored on Walrus in plain text, unless you request encryption.
    /// - `key`: downloads require an API key with read access, or a signed URL.
    /// - `private` (default): downloads require a signed URL.
    #[serde(default)]
    #[schema(value_type = Option<String>, example = "public")]
    access: Option<Access>,
    /// How long browsers can cache a file requested by name, in seconds (up to one year). If `maxAge` is null, browsers
    /// revalidate the file on every request.
    #[serde(default)]
    max_age: Option<u32>,
    /// Whether to serve the vault as a website.
    #[serde(default)]
    site: bool,
    /// Whether edges compress responses to named and signed URLs with Brotli or gzip.
    #[serde(default)]
    compress: bool,
    /// Whether edges resize images for the `width`, `height`, `fit` and `format` query parameters.
    #[serde(default)]
    resize_images: bool,
    /// Whether edges return an error instead of the original, if resizing is on and they cannot resize a raster image.
    /// Default: true.
    #[serde(default)]
    strict_images: Option<bool>,
    /// Hosts whose pages may embed the files, such as `example.com` or `*.example.com`. An empty list allows all.
    #[serde(default)]
    #[schema(example = json!(["example.com"]))]
    allowed_referrers: Vec<String>,
    /// Whether edges serve versions other than the current one only to API keys that can read the vault. Default: true.
    #[serde(default)]
    hide_old_versions: Option<bool>,
    /// Whether renewal rebuilds sparse quilts and merges small ones, which changes blob IDs. By default, it is on only for
    /// a vault with server-side encryption.
    #[serde(default)]
    repack: Option<bool>,
}

/// Updates to a vault. Omitted fields are unchanged, and null clears a field.
#[derive(Debug, Clone, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct VaultPatch {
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
    /// How long a small file waits for other files to batch with, in seconds (up to one hour). Null or 0 to use the
    /// control plane's default delay.
    #[serde(default, with = "given")]
    batch_delay: Option<Option<u32>>,
    /// To store files at Tusky, a third-party storage service, set `backend` to the name of a configured account. Set
    /// `backend` to null to store files directly on Walrus. Changing `backend` also changes where the vault's pending
    /// uploads will be stored.
    #[serde(default, with = "given")]
    backend: Option<Option<String>>,
    /// Who can download the vault's files by name:
    ///
    /// - `public`: anyone can download the files.
    /// - `key`: downloads require an API key with read access, or a signed URL.
    /// - `private`: downloads require a signed URL.
    #[serde(default)]
    #[schema(value_type = Option<String>)]
    access: Option<Access>,
    /// How long browsers can cache a file requested by name, in seconds (up to one year).
    #[serde(default, with = "given")]
    max_age: Option<Option<u32>>,
    #[serde(default)]
    site: Option<bool>,
    /// Whether edges compress responses to named and signed URLs with Brotli or gzip.
    #[serde(default)]
    compress: Option<bool>,
    /// Whether edges resize images for the `width`, `height`, `fit` and `format` query parameters.
    #[serde(default)]
    resize_images: Option<bool>,
    /// Whether edges return an error instead of the original, if resizing is on and they cannot resize a raster image.
    /// If omitted, turning on `resizeImages` turns this on too.
    #[serde(default)]
    strict_images: Option<bool>,
    /// Hosts whose pages may embed the files, such as `example.com` or `*.example.com`. An empty list allows all.
    #[serde(default, with = "given")]
    #[schema(example = json!(["example.com"]))]
    allowed_referrers: Option<Option<Vec<String>>>,
    /// Whether edges serve versions other than the current one only to API keys that can read the vault.
    #[serde(default)]
    hide_old_versions: Option<bool>,
    /// Whether renewal rebuilds sparse quilts and merges small ones, which changes blob IDs.
    #[serde(default)]
    repack: Option<bool>,
    /// Set to true to encrypt new and unsent versions before storing them. Versions on Walrus stay in plain text. This cannot
    /// be undone, and also applies while the vault is public. A vault that is neither public nor `encrypted` has server-side
    /// encryption in any case.
    #[serde(default)]
    server_side_encryption: Option<bool>,
}

/// A new vault.
#[derive(Debug, Serialize, ToSchema)]
pub struct CreatedVault {
    #[serde(flatten)]
    pub vault: Vault,
    /// Present if the vault does not renew its storage, so that its files will disappear.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    warning: Option<String>,
}

/// An updated vault.
#[derive(Debug, Serialize, ToSchema)]
pub struct ChangedVault {
    #[serde(flatten)]
    pub vault: Vault,
    /// The notification sent to the edges about the vault update. Null if the update does not affect edges, or if the
    /// edges could not be notified yet (WCDN retries automatically).
    change: Option<Change>,
    /// Present if the update has an effect that is easy to miss: for example, a site stays public, or files will expire.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    warning: Option<String>,
}

/// The result of deleting all files in a vault.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Emptied)]
pub struct EmptyVaultResult {
    files: u64,
    /// The purges that remove the deleted files from the edges. To confirm that edges have removed all the files, pass
    /// the last purge's ID to `GET /purges/{id}`.
    changes: Vec<Change>,
    /// True if the deletion continues in the background. While `running` is true, the purge's status report (its
    /// receipt) shows "pending".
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
            access: Some(word(vault.access().as_str_name(), "VAULT_ACCESS_")),
            max_age: vault.max_age_s,
            site: vault.site,
            hosted_site: some(vault.hosted_site),
            compress: vault.compress,
            resize_images: vault.resize_images,
            strict_images: vault.strict_images,
            allowed_referrers: vault.allowed_referrers,
            hide_old_versions: vault.hide_old_versions,
            repack: vault.repack,
            id: vault.id,
            name: vault.name,
            owner: vault.owner,
            tags: vault.tags,
            epochs: Some(vault.epochs).filter(|count| *count > 0),
            renew: vault.renew,
            max_bytes: Some(vault.max_bytes).filter(|count| *count > 0),
            batch: vault.batch,
            batch_delay: Some(vault.batch_delay_s).filter(|seconds| *seconds > 0),
            backend: some(vault.backend),
            encrypted: vault.encrypted,
            server_side_encryption: vault.server_side_encryption,
            automatic_encryption: vault.automatic_encryption,
            plain_text_files: vault.plain_text_files,
            files: vault.files,
            bytes: vault.bytes,
            created_at: time(vault.created_at_ms),
            created_by: vault.created_by,
            revision: vault.revision,
        }
    }
}

impl From<admin::CreateVaultResponse> for CreatedVault {
    fn from(response: admin::CreateVaultResponse) -> Self {
        Self { vault: response.vault.unwrap_or_default().into(), warning: some(response.warning) }
    }
}

impl From<admin::UpdateVaultResponse> for ChangedVault {
    fn from(response: admin::UpdateVaultResponse) -> Self {
        let vault = response.vault.unwrap_or_default().into();
        Self { vault, change: response.change.map(Change::from), warning: some(response.warning) }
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
            renew: vault.renew == Some(true),
            no_renew: vault.renew == Some(false),
            max_bytes: vault.max_bytes.unwrap_or(0),
            batch: vault.batch == Some(true),
            no_batch: vault.batch == Some(false),
            batch_delay_s: vault.batch_delay.unwrap_or(0),
            backend: vault.backend.unwrap_or_default(),
            encrypted: vault.encrypted,
            server_side_encryption: vault.server_side_encryption,
            access: access.into(),
            max_age_s: vault.max_age.unwrap_or(0),
            site: vault.site,
            compress: vault.compress,
            resize_images: vault.resize_images,
            strict_images: vault.strict_images == Some(true),
            no_strict_images: vault.strict_images == Some(false),
            allowed_referrers: vault.allowed_referrers,
            hide_old_versions: vault.hide_old_versions == Some(true),
            show_old_versions: vault.hide_old_versions == Some(false),
            repack: vault.repack,
        }
    }
}

impl VaultPatch {
    /// Converts to the gRPC request, conditional on `revision`.
    pub fn into_request(self, vault: String, revision: u64) -> admin::UpdateVaultRequest {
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
            batch_delay_s: self.batch_delay.map(Option::unwrap_or_default),
            owner: self.owner,
            backend: self.backend.map(Option::unwrap_or_default),
            access: self.access.map(|access| VaultAccess::from(access).into()),
            max_age_s: self.max_age.map(Option::unwrap_or_default),
            site: self.site,
            compress: self.compress,
            resize_images: self.resize_images,
            strict_images: self.strict_images,
            allowed_referrers: self
                .allowed_referrers
                .map(|hosts| admin::Referrers { hosts: hosts.unwrap_or_default() }),
            hide_old_versions: self.hide_old_versions,
            repack: self.repack,
            server_side_encryption: self.server_side_encryption,
        }
    }
}

impl EmptyVaultResult {
    /// Builds the result from the number of deleted files and their purges.
    pub fn new(files: u64, changes: Vec<admin::Change>) -> Self {
        let running = changes.iter().any(admin::Change::is_running);
        Self { files, running, changes: changes.into_iter().map(Change::from).collect() }
    }
}
