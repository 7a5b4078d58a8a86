//! Imports: of accounts, and of what lists name.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use super::{some, time, word};

/// The import of an account.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(in crate::rest) struct Import {
    #[schema(example = "imp_01jd8m5x2q9v7k3w4r6t8y0z")]
    pub(in crate::rest) id: String,
    /// The publisher by whose address and key the account is read.
    publisher: String,
    /// What names of vaults begin with here.
    vault_prefix: String,
    /// Whether it only tells what would be done: then the counts are of what would be.
    dry_run: bool,
    /// `reading`, `moving`, `done`, `failed` or `stopped`.
    state: String,
    /// Why it failed, or what it waits for.
    problem: Option<String>,
    /// Files that Walrus has, without a byte moved.
    linked: ImportCount,
    /// Files that only the account had: their bytes came over.
    copied: ImportCount,
    /// Files that came with an import before.
    known: ImportCount,
    /// Files that did not come.
    failed: ImportCount,
    /// Files that are still to come.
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

/// An account to be imported.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(in crate::rest) struct NewImport {
    /// The name of a publisher that speaks a dialect of Tusky.
    #[schema(example = "tusky")]
    publisher: String,
    /// What names of vaults are to begin with here.
    #[serde(default)]
    vault_prefix: String,
    /// Only tell what would be done.
    #[serde(default)]
    #[schema(example = true)]
    dry_run: bool,
}

/// What becomes of a file of an account.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(in crate::rest) struct ImportFile {
    /// Its id in the account.
    remote_id: String,
    vault: String,
    name: String,
    size: u64,
    /// What Walrus has it under; null if only the account has it.
    blob_id: Option<String>,
    /// `left`, `linked`, `copied`, `known` or `failed`.
    result: String,
    /// Why it did not come.
    problem: Option<String>,
}

/// Files that Walrus has, to be added to a vault.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(in crate::rest) struct LinkList {
    /// Its id or its name.
    #[schema(example = "example")]
    vault: String,
    /// At most 100.
    files: Vec<ListedFile>,
    /// Only tell what would be done.
    #[serde(default)]
    #[schema(example = true)]
    dry_run: bool,
}

#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct ListedFile {
    #[schema(example = "2026/cat.jpg")]
    name: String,
    /// A blob id or a quilt patch id.
    #[schema(example = "AGWKSVxMdoyCHdYpfXRyCPHoE2zdwqTE5-_h4FxKKlc")]
    blob_id: String,
    #[serde(default)]
    content_type: Option<String>,
    #[serde(default)]
    tags: Vec<String>,
}

/// What became of each.
#[derive(Debug, Serialize, ToSchema)]
pub(in crate::rest) struct ListedResults {
    results: Vec<ListedResult>,
}

#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct ListedResult {
    name: String,
    /// The id of the file; null in a dry run, and if it is none.
    id: Option<String>,
    /// As Walrus says; null if it is not added.
    size: Option<u64>,
    /// Estimated cost in FROST of the purchase that follows the import into a vault that renews. For a file in a quilt it is the
    /// cost of the whole quilt, which is bought once. Omitted if no purchase is due.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    renewal_cost_frost: Option<u64>,
    /// Why it is not added: a code, and what it means.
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
