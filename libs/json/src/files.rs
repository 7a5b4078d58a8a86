//! JSON types for files and their versions.

mod exposed;
mod parts;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

pub use self::{exposed::ExposedFile, parts::VersionPart};
use crate::{keys::given, purge::Change, some, time, word};

/// A file and its current version.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct File {
    #[schema(example = "fil_01jd8m5x2q9v7k3w4r6t8y0z")]
    pub id: String,
    pub vault_id: String,
    /// Name of the vault that contains the file.
    #[schema(example = "photos")]
    pub vault: String,
    /// File name, unique within the vault. "/" separates folders.
    #[schema(example = "2026/cat.jpg")]
    pub name: String,
    pub tags: Vec<String>,
    pub metadata: BTreeMap<String, String>,
    #[serde(flatten)]
    pub current: Version,
    /// ID of the current version that is known from its upload on, and that does not change when batches merge or repack.
    /// WCDN edges serve it like `blobId` once the version is certified. For a batched file, Walrus does not know it, so use
    /// `blobId` outside WCDN. Omitted for a split file, and until `blobId` is known for a file that may or may not join a batch.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub stable_id: Option<String>,
    /// Number of versions that the file has had, including deleted ones.
    pub versions: u32,
    /// Named URL to share. It uses the vault's custom domain, or else the deployment's public URL (`cdn.public_url`) or the
    /// first region. Omitted if the file is in the trash, if `needsPin` is true, or if no host is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub url: Option<String>,
    /// URL that serves the file by name, for each region. The vault's `access` setting controls who can use these URLs.
    /// Each URL serves the file's current version. A new version is served before Walrus certifies it, unless the operator
    /// has disabled `uploads.serve_pending`. Empty for a file in the trash.
    pub urls_by_name: BTreeMap<String, String>,
    /// For a file of a hosted site, the site's URL plus the path at which the file was first deployed. The live deploy may
    /// serve other content there. Null for other files, for a file in the trash, and if the site's `url` is null.
    pub site_url: Option<String>,
    #[schema(format = DateTime)]
    pub created_at: Option<String>,
    #[schema(format = DateTime)]
    pub changed_at: Option<String>,
    /// Time when the file was moved to the trash.
    #[schema(format = DateTime)]
    pub trashed_at: Option<String>,
    /// Present only in the response to a change that affects a site's deploy, and for an upload that exceeds a whole daily
    /// storage budget or the publishers' size limit, or that will take days to store.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub warning: Option<String>,
    /// Incremented on every update, and used as the ETag.
    #[serde(skip)]
    pub revision: u64,
}

/// A version of a file. The content of a version never changes.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Version {
    /// Version number, starting at 1.
    pub version: u32,
    /// ID of the content on Walrus. Small files that are stored together in one blob each have their own ID (a quilt
    /// patch ID). Null while a small file waits to be stored together with other files, and if `split` is true. A patch
    /// ID can change until the file is certified.
    #[schema(example = "AGWKSVxMdoyCHdYpfXRyCPHoE2zdwqTE5-_h4FxKKlc")]
    pub blob_id: Option<String>,
    /// True if the version is stored as several blobs, and omitted otherwise. A split version has no blob URL, so use a
    /// named or signed URL. Once it is certified, `needsPin` is reported only together with `parts`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub split: bool,
    /// Blobs of a split version, in order. Present only when you get one file or list its versions. The list is complete
    /// once the version is certified.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    pub parts: Vec<VersionPart>,
    /// Storage status of the version:
    ///
    /// - `received`: the control plane has saved the upload to disk.
    /// - `storing`: the content is being written to Walrus.
    /// - `certified`: the content is stored on Walrus, and edges can serve it.
    /// - `failed`: the content could not be stored on Walrus.
    /// - `expired`: the paid storage period has ended.
    #[schema(example = "certified")]
    pub status: String,
    /// Reason why storing the version on Walrus is delayed or has failed.
    pub problem: Option<String>,
    /// Time of the next attempt to store the version. Null if no retry is scheduled.
    #[schema(format = DateTime)]
    pub next_try_at: Option<String>,
    /// True if the upload cannot succeed until an operator fixes the error described in `problem`. `needsOperator` is
    /// omitted for temporary upload errors, such as a busy, slow or unreachable upload server (Walrus publisher).
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub needs_operator: bool,
    /// Reason why the version has not been renewed, or a note that it has expired and WCDN is trying to store it again.
    /// Omitted if there is no such problem.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub renewal_problem: Option<String>,
    /// True if the version was imported without renewal, and omitted otherwise. WCDN then buys no storage for it, even if its
    /// vault renews.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub skips_renewal: bool,
    /// ID of the Sui object from which the version was imported. Its owner can extend the storage with `walrus extend`.
    /// Omitted if it is unknown, or if WCDN has bought the storage.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub sui_object: Option<String>,
    pub size: u64,
    /// True if the version has server-side encryption, and omitted otherwise. `size` then describes the plain text, which
    /// only named and signed URLs return. `blobId`, `cid` and `urls` refer to the ciphertext.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub server_side_encryption: bool,
    /// Media type declared at upload. If the upload declared no media type, WCDN detects one from the file extension,
    /// or failing that from the content.
    #[schema(example = "image/jpeg")]
    pub content_type: String,
    /// IPFS content identifier (CID) of the content. Null if the file was not uploaded through WCDN, or was uploaded
    /// before WCDN recorded CIDs.
    #[schema(example = "bafkreiguaique6a6jkf4ixouilf3rix5nidkp2ttqjmcge2dbzjb5qheaq")]
    pub cid: Option<String>,
    /// Blob URL to share, on the same host as the file's `url`. Omitted if `blobId` is null, or if `namesOnly`, `needsPin` or
    /// `serverSideEncryption` is true. Also omitted if edges refuse the ID because the file is in the trash or not public.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub blob_url: Option<String>,
    /// True if an edge rejects blob URLs, because its `content.only` is `names`. Omitted otherwise.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub names_only: bool,
    /// True if an edge rejects every URL of this version until it is pinned, because its `content.only` is `pinned`.
    /// Omitted otherwise.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub needs_pin: bool,
    /// URL that serves this exact version by its blob ID, for each region.
    pub urls: BTreeMap<String, String>,
    /// Regions that can serve this version. They have fetched it, unless they are in `preloadSkipped`.
    pub served: Vec<String>,
    /// Regions in `served` that did not preload this version, because it exceeded a preload limit or preloading is off.
    /// Omitted if empty.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    pub preload_skipped: Vec<String>,
    /// Number of the Walrus epoch (storage period) in which the version expires. The version's storage ends at the
    /// start of epoch `endEpoch`, not at the end.
    pub end_epoch: Option<u32>,
    /// Approximate time when the storage expires.
    #[schema(format = DateTime)]
    pub ends_at: Option<String>,
    /// Storage cost in FROST, the smallest unit of the Walrus token (1 WAL is 10⁹ FROST). The cost is 0 if the content
    /// was already on Walrus.
    pub cost_frost: u64,
    /// Portion of the storage cost (`costFrost`) that is estimated rather than exact. WCDN uses an estimate when the
    /// upload server (a Walrus publisher) may have paid for storage but did not report the price. Omitted if 0.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub estimated_cost_frost: Option<u64>,
    /// Name of the publisher (upload server) that wrote the version to Walrus.
    pub publisher: Option<String>,
    #[schema(format = DateTime)]
    pub uploaded_at: Option<String>,
    pub uploaded_by: String,
}

/// One page of a file list.
// The client generators recognize a paginated list by the `Page_` prefix.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Page_File)]
pub struct FilePage {
    items: Vec<File>,
    /// Full paths of the subfolders on this page, each ending in "/", sorted by name. Omitted unless `delimiter` is set.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false, example = json!(["2026/"]))]
    folders: Option<Vec<String>>,
    /// Value to send as `cursor` to get the next page. Null on the last page.
    next: Option<String>,
}

impl FilePage {
    pub fn new(list: admin::ListFilesResponse, folders: Option<Vec<String>>) -> Self {
        let items = list.files.into_iter().map(File::from).collect();
        Self { items, folders, next: some(list.next_page_token) }
    }
}

/// An updated file.
#[derive(Debug, Serialize, ToSchema)]
pub struct ChangedFile {
    #[serde(flatten)]
    pub file: File,
    /// The notification sent to the edges about the file update. Null if the update does not affect the file's URL, or
    /// if the edges could not be notified yet (WCDN retries automatically).
    change: Option<Change>,
}

/// Updates to a file. Omitted fields are unchanged, and null clears a field.
#[derive(Debug, Clone, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct FilePatch {
    #[serde(default)]
    name: Option<String>,
    /// ID or name of the vault to move the file to.
    #[serde(default)]
    vault: Option<String>,
    #[serde(default, with = "given")]
    #[schema(example = json!(["summer"]))]
    tags: Option<Option<Vec<String>>>,
    /// Metadata entries to set. Metadata keys that you omit stay unchanged, and a key set to null is removed.
    #[serde(default, with = "given")]
    metadata: Option<Option<BTreeMap<String, Option<String>>>>,
    /// Whether to renew an imported file. The setting applies to every file of the vault that has the same content, so
    /// turning it off for one of several needs `force=true`. Renewal must also be on for the vault.
    #[serde(default)]
    renew: Option<bool>,
}

/// The version to set as a file's current version.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct VersionChoice {
    #[schema(example = 1)]
    pub version: u32,
}

/// The files for a bulk operation.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct FileList {
    /// Up to 1,000 files, each as a file ID or "vault/name". Files in the trash must be specified by ID.
    #[schema(example = json!(["fil_01jd8m5x2q9v7k3w4r6t8y0z"]))]
    pub files: Vec<String>,
}

/// The result of a bulk operation for each file.
#[derive(Debug, Serialize, ToSchema)]
pub struct FileResults {
    results: Vec<FileResult>,
    /// The notification sent to the edges about the updated files. Null if no file's URL is affected, or if the edges
    /// could not be notified yet (WCDN retries automatically).
    change: Option<Change>,
}

/// The result of deleting multiple files.
#[derive(Debug, Serialize, ToSchema)]
pub struct DeletedFiles {
    /// Up to 1,000 deleted versions that stay readable on Walrus. Omitted if empty, or without the `files:read` scope.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    remaining: Vec<RemainingContent>,
    results: Vec<FileResult>,
    /// The purge that removes the files from the edges. Null if no file was deleted.
    purge: Option<Change>,
    /// True if the deletion continues in the background. While `running` is true, the purge's status report (its
    /// receipt) shows "pending".
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    running: bool,
}

/// The result of a bulk operation for one file.
#[derive(Debug, Serialize, ToSchema)]
struct FileResult {
    /// The file ID or "vault/name" that the request used for this file.
    file: String,
    id: Option<String>,
    /// The error for this file. Null on success.
    error: Option<FileError>,
    /// Present only in the response to a change that affects a site's deploy. It names the site and the path.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    warning: Option<String>,
}

/// The reason why an operation failed for one file.
#[derive(Debug, Serialize, ToSchema)]
struct FileError {
    /// Stable, machine-readable error code.
    #[schema(example = "FILE_UNKNOWN")]
    code: String,
    /// Human-readable error message.
    message: String,
}

impl From<admin::File> for File {
    fn from(file: admin::File) -> Self {
        Self {
            id: file.id,
            vault_id: file.vault_id,
            vault: file.vault,
            name: file.name,
            tags: file.tags,
            metadata: file.metadata.into_iter().collect(),
            current: file.current.unwrap_or_default().into(),
            stable_id: some(file.stable_id),
            versions: file.versions,
            url: some(file.url),
            urls_by_name: file.urls.into_iter().collect(),
            site_url: some(file.site_url),
            created_at: time(file.created_at_ms),
            changed_at: time(file.changed_at_ms),
            trashed_at: time(file.trashed_at_ms),
            revision: file.revision,
            warning: some(file.warning),
        }
    }
}

impl From<admin::Version> for Version {
    fn from(version: admin::Version) -> Self {
        Self {
            version: version.number,
            status: word(version.state().as_str_name(), "VERSION_STATE_"),
            blob_id: some(version.content_id),
            split: version.split,
            parts: version.parts.into_iter().map(VersionPart::from).collect(),
            problem: some(version.problem),
            next_try_at: time(version.next_try_at_ms),
            needs_operator: version.needs_operator,
            renewal_problem: some(version.renewal_problem),
            skips_renewal: version.skips_renewal,
            sui_object: some(version.sui_object),
            size: version.size,
            server_side_encryption: version.server_side_encryption,
            content_type: version.media_type,
            cid: some(version.cid),
            blob_url: some(version.blob_url),
            names_only: version.names_only,
            needs_pin: version.needs_pin,
            urls: version.urls.into_iter().collect(),
            served: version.served,
            preload_skipped: version.preload_skipped,
            end_epoch: Some(version.end_epoch).filter(|epoch| *epoch > 0),
            ends_at: time(version.ends_at_ms),
            cost_frost: version.cost_frost,
            estimated_cost_frost: Some(version.estimated_cost_frost).filter(|frost| *frost > 0),
            publisher: some(version.publisher),
            uploaded_at: time(version.created_at_ms),
            uploaded_by: version.created_by,
        }
    }
}

impl From<admin::FileResult> for FileResult {
    fn from(result: admin::FileResult) -> Self {
        let admin::FileResult { file, id, reason, message, warning } = result;
        let error = some(reason).map(|code| FileError { code, message });
        Self { file, id: some(id), error, warning: some(warning) }
    }
}

impl ChangedFile {
    /// Combines the updated file with the change sent to edges.
    pub fn new(file: admin::File, change: Option<admin::Change>) -> Self {
        Self { file: file.into(), change: change.map(Change::from) }
    }
}

impl From<admin::TrashFilesResponse> for FileResults {
    fn from(response: admin::TrashFilesResponse) -> Self {
        Self {
            results: convert_file_results(response.results),
            change: response.change.map(Change::from),
        }
    }
}

impl From<admin::RestoreFilesResponse> for FileResults {
    fn from(response: admin::RestoreFilesResponse) -> Self {
        Self {
            results: convert_file_results(response.results),
            change: response.change.map(Change::from),
        }
    }
}

/// The content of a deleted file version, which Walrus keeps until its storage expires.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct RemainingContent {
    /// The deleted file, as "vault/name".
    file: String,
    /// The ID with which anyone can read the content from Walrus.
    blob_id: String,
    /// The content's blob URL. Null if edges no longer serve it for this file: it is withdrawn, blocked, or excluded by `content.only`.
    url: Option<String>,
    /// Estimated expiry. Other files with the same content or in the same batch can extend it.
    #[schema(format = DateTime)]
    expires_at: Option<String>,
    /// True if the content is ciphertext. Its key is destroyed, unless another file with the same content uses it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    server_side_encryption: bool,
}

impl From<admin::RemainingContent> for RemainingContent {
    fn from(content: admin::RemainingContent) -> Self {
        let admin::RemainingContent {
            file,
            content_id,
            url,
            expires_at_ms,
            server_side_encryption,
        } = content;
        Self {
            file,
            blob_id: content_id,
            url: some(url),
            expires_at: time(expires_at_ms),
            server_side_encryption,
        }
    }
}

impl From<admin::DeleteFilesResponse> for DeletedFiles {
    fn from(response: admin::DeleteFilesResponse) -> Self {
        let running = response.change.as_ref().is_some_and(admin::Change::is_running);
        Self {
            results: convert_file_results(response.results),
            purge: response.change.map(Change::from),
            remaining: response.remaining.into_iter().map(Into::into).collect(),
            running,
        }
    }
}

fn convert_file_results(items: Vec<admin::FileResult>) -> Vec<FileResult> {
    items.into_iter().map(FileResult::from).collect()
}

impl FilePatch {
    /// Builds the update request by applying the patch to `before`.
    pub fn into_request(self, before: &admin::File) -> admin::UpdateFileRequest {
        let tags = |tags: Option<Vec<String>>| admin::Tags { tags: tags.unwrap_or_default() };
        let merged = |fields: Option<BTreeMap<String, Option<String>>>| {
            let Some(fields) = fields else { return admin::Metadata::default() };
            let mut metadata = before.metadata.clone();
            for (name, value) in fields {
                match value {
                    Some(value) => drop(metadata.insert(name, value)),
                    None => drop(metadata.remove(&name)),
                }
            }
            admin::Metadata { metadata }
        };
        admin::UpdateFileRequest {
            file: before.id.clone(),
            revision: before.revision,
            name: self.name,
            vault: self.vault,
            tags: self.tags.map(tags),
            metadata: self.metadata.map(merged),
            force: false,
            renew: self.renew,
        }
    }
}

#[cfg(test)]
mod tests;
