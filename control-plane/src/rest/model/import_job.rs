//! Imports: of accounts, and of what lists name.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use super::{some, time, word};

/// An import of a Tusky account.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(in crate::rest) struct Import {
    #[schema(example = "imp_01jd8m5x2q9v7k3w4r6t8y0z")]
    pub(in crate::rest) id: String,
    /// Name of the publisher whose URL and API key are used to read the account.
    publisher: String,
    /// Prefix added to the names of the imported vaults.
    vault_prefix: String,
    /// Whether this is a dry run. The counts of a dry run show what a real import would do.
    dry_run: bool,
    /// State of the import: `reading`, `moving`, `done`, `failed` or `stopped`.
    state: String,
    /// Reason why the import failed or is waiting.
    problem: Option<String>,
    /// Files that were already on Walrus and were added without copying.
    linked: ImportCount,
    /// Files that were not on Walrus and were copied from the account.
    copied: ImportCount,
    /// Files that an earlier import already added.
    known: ImportCount,
    /// Files that could not be imported.
    failed: ImportCount,
    /// Files that are waiting to be imported.
    left: ImportCount,
    #[schema(format = DateTime)]
    begun_at: Option<String>,
    #[schema(format = DateTime)]
    ended_at: Option<String>,
    begun_by: String,
}

#[derive(Debug, Serialize, ToSchema)]
struct ImportCount {
    files: u64,
    bytes: u64,
}

/// Settings for a new account import.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(in crate::rest) struct NewImport {
    /// Name of a publisher that is configured as a Tusky endpoint.
    #[schema(example = "tusky")]
    publisher: String,
    /// Prefix to add to the names of the imported vaults.
    #[serde(default)]
    vault_prefix: String,
    /// Report the result without importing anything.
    #[serde(default)]
    #[schema(example = true)]
    dry_run: bool,
}

/// The import result of one file in an account.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(in crate::rest) struct ImportFile {
    /// ID of the file in the source account.
    remote_id: String,
    vault: String,
    name: String,
    size: u64,
    /// Walrus ID of the content. Null if the content is only in the source account.
    blob_id: Option<String>,
    /// Import result: `left` (waiting), `linked`, `copied`, `known` (imported earlier) or `failed`.
    result: String,
    /// Reason why the file could not be imported.
    problem: Option<String>,
}

/// Files that are already on Walrus, to add to a vault.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(in crate::rest) struct LinkList {
    /// ID or name of the destination vault.
    #[schema(example = "example")]
    vault: String,
    /// Up to 100 files to add.
    files: Vec<ListedFile>,
    /// Report the result without adding any files.
    #[serde(default)]
    #[schema(example = true)]
    dry_run: bool,
}

#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct ListedFile {
    #[schema(example = "2026/cat.jpg")]
    name: String,
    /// Blob ID or quilt patch ID of the content.
    #[schema(example = "AGWKSVxMdoyCHdYpfXRyCPHoE2zdwqTE5-_h4FxKKlc")]
    blob_id: String,
    #[serde(default)]
    content_type: Option<String>,
    #[serde(default)]
    tags: Vec<String>,
}

/// The import result of each listed file.
#[derive(Debug, Serialize, ToSchema)]
pub(in crate::rest) struct ListedResults {
    results: Vec<ListedResult>,
}

#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct ListedResult {
    name: String,
    /// ID of the added file. Null in a dry run, or if the file was not added.
    id: Option<String>,
    /// Size in bytes, as reported by Walrus. Null if the file was not added.
    size: Option<u64>,
    /// Estimated cost in FROST of the storage purchase that follows an import into a vault with automatic renewal. For
    /// a file in a quilt, this is the cost of the whole quilt, which is paid once. Omitted if no purchase is needed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    renewal_cost_frost: Option<u64>,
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
        let NewImport { publisher, vault_prefix, dry_run } = import;
        Self { publisher, vault_prefix, dry_run }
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

impl From<LinkList> for admin::ImportFilesRequest {
    fn from(list: LinkList) -> Self {
        let LinkList { vault, files, dry_run } = list;
        let file = |file: ListedFile| admin::ListedFile {
            name: file.name,
            content_id: file.blob_id,
            media_type: file.content_type.unwrap_or_default(),
            tags: file.tags,
        };
        Self { vault, files: files.into_iter().map(file).collect(), dry_run }
    }
}

impl From<admin::ImportFilesResponse> for ListedResults {
    fn from(response: admin::ImportFilesResponse) -> Self {
        let result = |result: admin::ListedResult| ListedResult {
            name: result.name,
            id: some(result.file),
            size: Some(result.size).filter(|_| result.reason.is_empty()),
            renewal_cost_frost: Some(result.renewal_cost_frost).filter(|frost| *frost > 0),
            code: some(result.reason),
            problem: some(result.message),
        };
        Self { results: response.results.into_iter().map(result).collect() }
    }
}
