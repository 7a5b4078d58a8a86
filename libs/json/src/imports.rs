//! JSON types for importing accounts and lists of Walrus IDs.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::{some, time, word};

/// A job that imports the vaults and files of an account at Tusky, a third-party storage service.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Import {
    #[schema(example = "imp_01jd8m5x2q9v7k3w4r6t8y0z")]
    pub id: String,
    /// Name of the account to import from at Tusky, a third-party storage service. The control plane's configuration
    /// holds the URL and API key of each Tusky account, in a `[[publisher]]` section with this name.
    pub publisher: String,
    /// Prefix added to the names of the imported vaults.
    pub vault_prefix: String,
    /// Whether the import is a dry run, which only counts the files that a real import would add.
    pub dry_run: bool,
    /// State of the import: `reading` (listing the account's files), `moving` (importing the files), `done`, `failed`
    /// or `stopped`.
    pub state: String,
    /// Reason why the import failed or is waiting.
    pub problem: Option<String>,
    /// Count and total size of the files that were imported without copying, because they were already on Walrus.
    pub linked: ImportCount,
    /// Count and total size of the files that the import had to copy, because they were not on Walrus yet.
    pub copied: ImportCount,
    /// Count and total size of the files that an earlier import already added.
    pub known: ImportCount,
    /// Count and total size of the files that could not be imported.
    pub failed: ImportCount,
    /// Count and total size of the files that are waiting to be imported.
    pub left: ImportCount,
    #[schema(format = DateTime)]
    pub begun_at: Option<String>,
    #[schema(format = DateTime)]
    pub ended_at: Option<String>,
    pub begun_by: String,
}

#[derive(Debug, Serialize, ToSchema)]
pub struct ImportCount {
    files: u64,
    bytes: u64,
}

/// Settings for a new account import.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct NewImport {
    /// Name of the account to import from at Tusky, a third-party storage service. The control plane's configuration
    /// holds the URL and API key of each Tusky account, in a `[[publisher]]` section with this name.
    #[schema(example = "tusky")]
    publisher: String,
    /// Prefix to add to the names of the imported vaults.
    #[serde(default)]
    vault_prefix: String,
    /// Preview the import without adding any vaults or files.
    #[serde(default)]
    #[schema(example = true)]
    dry_run: bool,
    /// Allow the import to buy storage: copy the files that are not on Walrus, and renew the imported files if their vault
    /// renews. This includes the files of earlier imports. By default, the import buys nothing.
    #[serde(default)]
    renew: bool,
}

/// The result of importing one file from the Tusky storage service.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ImportFile {
    /// ID of the file in the account that it is imported from.
    remote_id: String,
    vault: String,
    name: String,
    size: u64,
    /// Walrus ID of the content. Null if the source account does not store the file on Walrus.
    blob_id: Option<String>,
    /// Result of importing the file:
    ///
    /// - `left`: the file is waiting to be imported.
    /// - `linked`: the file was already on Walrus, and was added without copying.
    /// - `copied`: the file was copied from the source account.
    /// - `known`: an earlier import already added the file.
    /// - `failed`: the file could not be imported.
    result: String,
    /// Reason why the file could not be imported.
    problem: Option<String>,
}

/// A request to add files to a vault when their content is already stored on Walrus.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[schema(as = LinkList)]
pub struct ImportFilesRequest {
    /// ID or name of the destination vault.
    #[schema(example = "example")]
    vault: String,
    /// Up to 100 files or quilts to add.
    files: Vec<FileToImport>,
    /// Preview the import without adding any files.
    #[serde(default)]
    #[schema(example = true)]
    dry_run: bool,
    /// Renew the files, including those that were imported before. The vault must renew. By default, WCDN buys no storage
    /// for them.
    #[serde(default)]
    renew: bool,
    /// The `next` value of the previous response to the same request. Omit it for the first page.
    #[serde(default)]
    cursor: Option<String>,
}

#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[schema(as = ListedFile)]
struct FileToImport {
    /// Name of the file in the vault. For a quilt, the name of one of its files, or a folder that ends with `/` for
    /// all of them. If omitted, a file in a quilt keeps its name, and any other file is named after its ID.
    #[serde(default)]
    #[schema(example = "2026/cat.jpg")]
    name: String,
    /// A blob, quilt, quilt patch or Sui object ID, or the URL of the content on an aggregator or edge. A blob ID can
    /// be decimal. A quilt (a batch of files in one blob) is imported as its files.
    #[schema(example = "AGWKSVxMdoyCHdYpfXRyCPHoE2zdwqTE5-_h4FxKKlc")]
    blob_id: String,
    #[serde(default)]
    content_type: Option<String>,
    #[serde(default)]
    tags: Vec<String>,
    /// Size of the file in bytes, if known. Content that is an encrypted copy of a file of this size is rejected.
    #[serde(default)]
    size: Option<u64>,
    /// ID of the content's Sui object, if known. It reveals the expiry of a deletable blob. An object with another blob is
    /// ignored.
    #[serde(default)]
    sui_object: Option<String>,
}

/// The result of importing each file in the request.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = ListedResults)]
pub struct ImportFilesResults {
    /// Up to 100 results, in the order of the request. A quilt has one for each of its files.
    results: Vec<ImportedFileResult>,
    /// Null unless the request's quilts have more files. To import them, send the request again with this `cursor`.
    next: Option<String>,
}

#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = ListedResult)]
struct ImportedFileResult {
    name: String,
    /// ID of the added file. Null in a dry run, or if the file was not added.
    id: Option<String>,
    /// Blob ID or quilt patch ID of the file. Null if the file was not added.
    blob_id: Option<String>,
    /// Size in bytes, as reported by Walrus. Null if the file was not added.
    size: Option<u64>,
    /// Estimated cost of renewing the imported file's storage on Walrus. The cost applies if the storage is about to
    /// expire and the vault has automatic renewal. The cost is in FROST, the smallest unit of the Walrus token (1 WAL
    /// is 10⁹ FROST). If several files are stored in one blob, each file shows the renewal cost of the whole blob, but
    /// that cost is paid only once. Omitted if the import does not require buying storage.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    renewal_cost_frost: Option<u64>,
    /// True if the file is not renewed and Walrus did not report its expiry, and omitted otherwise. To learn the expiry,
    /// import the file with its `suiObject`, or follow that object's owner.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    expiry_unknown: bool,
    /// Error code, if the file was not added.
    code: Option<String>,
    problem: Option<String>,
}

impl From<Option<admin::ImportCount>> for ImportCount {
    fn from(count: Option<admin::ImportCount>) -> Self {
        let admin::ImportCount { files, bytes } = count.unwrap_or_default();
        Self { files, bytes }
    }
}

impl From<admin::Import> for Import {
    fn from(import: admin::Import) -> Self {
        Self {
            state: word(import.state().as_str_name(), "IMPORT_STATE_"),
            id: import.id,
            publisher: import.publisher,
            vault_prefix: import.vault_prefix,
            dry_run: import.dry_run,
            problem: some(import.problem),
            linked: import.linked.into(),
            copied: import.copied.into(),
            known: import.known.into(),
            failed: import.failed.into(),
            left: import.left.into(),
            begun_at: time(import.begun_at_ms),
            ended_at: time(import.ended_at_ms),
            begun_by: import.begun_by,
        }
    }
}

impl From<NewImport> for admin::BeginImportRequest {
    fn from(import: NewImport) -> Self {
        let NewImport { publisher, vault_prefix, dry_run, renew } = import;
        Self { publisher, vault_prefix, dry_run, renew }
    }
}

impl From<admin::ImportFile> for ImportFile {
    fn from(file: admin::ImportFile) -> Self {
        Self {
            result: word(file.outcome().as_str_name(), "IMPORT_OUTCOME_"),
            remote_id: file.remote_id,
            vault: file.vault,
            name: file.name,
            size: file.size,
            blob_id: some(file.content_id),
            problem: some(file.problem),
        }
    }
}

impl From<ImportFilesRequest> for admin::ImportFilesRequest {
    fn from(list: ImportFilesRequest) -> Self {
        let ImportFilesRequest { vault, files, dry_run, renew, cursor } = list;
        let file = |file: FileToImport| admin::ListedFile {
            name: file.name,
            content_id: file.blob_id,
            media_type: file.content_type.unwrap_or_default(),
            tags: file.tags,
            size: file.size,
            sui_object: file.sui_object.unwrap_or_default(),
        };
        let page_token = cursor.unwrap_or_default();
        Self { vault, files: files.into_iter().map(file).collect(), dry_run, renew, page_token }
    }
}

impl From<admin::ImportFilesResponse> for ImportFilesResults {
    fn from(response: admin::ImportFilesResponse) -> Self {
        let result = |result: admin::ListedResult| ImportedFileResult {
            name: result.name,
            id: some(result.file),
            blob_id: some(result.content_id),
            size: result.reason.is_empty().then_some(result.size),
            renewal_cost_frost: Some(result.renewal_cost_frost).filter(|frost| *frost > 0),
            expiry_unknown: result.expiry_unknown,
            code: some(result.reason),
            problem: some(result.message),
        };
        let next = some(response.next_page_token);
        Self { results: response.results.into_iter().map(result).collect(), next }
    }
}
