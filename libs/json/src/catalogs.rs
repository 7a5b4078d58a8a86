//! JSON types for exporting and importing a vault's catalog. Those that hold keys have no `Debug`, so that they cannot reach a log.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::some;

/// The page of a catalog to export.
#[derive(Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CatalogPageRequest {
    /// Maximum number of files. The default and the maximum are 500.
    #[serde(default)]
    #[schema(example = 100)]
    pub limit: Option<u32>,
    /// The `next` value of the previous page. Omit it for the first page.
    #[serde(default)]
    pub cursor: Option<String>,
}

/// One page of a vault's catalog.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct CatalogPage {
    /// JSON lines. The first page starts with the header and the vault, and every other line is a file. The text is
    /// secret, because it is enough to decrypt the files.
    catalog: String,
    /// Number of files in `catalog`.
    files: u32,
    /// Number of files on this page whose current version is omitted, because it is not stored on Walrus.
    incomplete_files: u32,
    /// Descriptions of everything that the page omits.
    warnings: Vec<String>,
    /// Value to send as `cursor` to get the next page. Null on the last page. It is as secret as `catalog`.
    next: Option<String>,
}

/// A request to import a part of a catalog.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct CatalogImport {
    /// ID or name of the destination vault.
    #[schema(example = "example")]
    vault: String,
    /// The first two lines of a catalog, followed by any of its other lines. At most 50 file versions and 4 MiB.
    #[schema(example = "CATALOG_LINES")]
    catalog: String,
    /// Create the vault if it does not exist. It is private, and has the exported vault's storage settings.
    #[serde(default)]
    create_vault: bool,
    /// Accept a vault whose access setting is less strict than that of the exported vault.
    #[serde(default)]
    allow_wider_access: bool,
    /// Add new versions to a file that exists with other content. By default, the import of that file fails.
    #[serde(default)]
    overwrite: bool,
    /// Check the files and their keys without changing anything.
    #[serde(default)]
    #[schema(example = true)]
    dry_run: bool,
    /// Renew the files, including those that were imported before. An existing vault must renew. By default, WCDN buys no
    /// storage for them.
    #[serde(default)]
    renew: bool,
}

/// The result of importing a part of a catalog.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct CatalogImportResults {
    results: Vec<CatalogFileResult>,
    /// Whether the vault was created, or would be in a dry run.
    vault_created: bool,
    /// Warnings about the vault's settings.
    warnings: Vec<String>,
}

/// The result of importing one file of a catalog.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct CatalogFileResult {
    name: String,
    /// Number of versions that were added, or would be in a dry run. 0 if the vault already had the file.
    versions_added: u32,
    /// Error code, if the file's current version was not added.
    code: Option<String>,
    problem: Option<String>,
    /// Descriptions of the earlier versions that were skipped.
    warnings: Vec<String>,
    /// ID of the blob that is renewed right after the import. Null if no purchase is due.
    renewal_blob_id: Option<String>,
    /// Estimated cost of that renewal in FROST (1 WAL is 10⁹ FROST). It is paid once for all files in the blob.
    renewal_cost_frost: u64,
}

impl From<admin::ExportCatalogResponse> for CatalogPage {
    fn from(page: admin::ExportCatalogResponse) -> Self {
        Self {
            catalog: page.catalog,
            files: page.files,
            incomplete_files: page.incomplete_files,
            warnings: page.warnings,
            next: some(page.next_page_token),
        }
    }
}

impl From<CatalogImport> for admin::ImportCatalogRequest {
    fn from(import: CatalogImport) -> Self {
        let CatalogImport {
            vault,
            catalog,
            create_vault,
            allow_wider_access,
            overwrite,
            dry_run,
            renew,
        } = import;
        Self { vault, catalog, create_vault, allow_wider_access, overwrite, dry_run, renew }
    }
}

impl From<admin::ImportCatalogResponse> for CatalogImportResults {
    fn from(response: admin::ImportCatalogResponse) -> Self {
        let result = |result: admin::CatalogFileResult| CatalogFileResult {
            name: result.name,
            versions_added: result.versions_added,
            code: some(result.reason),
            problem: some(result.message),
            warnings: result.warnings,
            renewal_blob_id: some(result.renewal_blob_id),
            renewal_cost_frost: result.renewal_cost_frost,
        };
        Self {
            results: response.results.into_iter().map(result).collect(),
            vault_created: response.vault_created,
            warnings: response.warnings,
        }
    }
}
