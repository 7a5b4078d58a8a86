//! The REST handlers that export and import a vault's catalog.

use axum::{Json, body::Body};
use wcdn_core::auth::Operation;
use wcdn_json::catalogs::{CatalogImport, CatalogImportResults, CatalogPage, CatalogPageRequest};
use wcdn_proto::pb::admin::v1 as admin;

use crate::server::{error::Problem, id::Id, read, request::ApiCall};

/// Export a vault's catalog
///
/// Returns one page of the names, locations and encryption keys of a vault's files, which another deployment can import.
/// Only an owner of the vault can export it, and each page is recorded in the audit log.
///
/// Encrypt the catalog before you store it. Its keys cannot be revoked, and still work after the files are deleted.
#[utoipa::path(post, path = "/vaults/{id}/export", tag = "vaults", operation_id = "exportCatalog",
    params(("id" = String, Path, description = "Vault ID or name.")),
    request_body(content = Option<CatalogPageRequest>),
    responses((status = 200, body = CatalogPage)))]
pub(crate) async fn export(
    call: ApiCall,
    vault: Id,
    body: Body,
) -> Result<Json<CatalogPage>, Problem> {
    let caller = call.admit(Operation::ExportCatalog).await?;
    let vault = vault.read()?;
    let CatalogPageRequest { limit, cursor } = read::json_or_nothing(&call.head, body).await?;
    let request = admin::ExportCatalogRequest {
        vault,
        page_size: limit.unwrap_or(0),
        page_token: cursor.unwrap_or_default(),
    };
    Ok(Json(call.services.run(&caller, request).await?.into()))
}

/// Import files from a catalog
///
/// Adds the files of an exported catalog to a vault, with their encryption keys. No content is stored again, so both
/// deployments must use the same Walrus network. Repeating a request changes nothing.
#[utoipa::path(post, path = "/imports/catalog", tag = "imports", operation_id = "importCatalog",
    request_body = CatalogImport,
    responses((status = 200, body = CatalogImportResults)))]
pub(crate) async fn import(
    call: ApiCall,
    body: Body,
) -> Result<Json<CatalogImportResults>, Problem> {
    let caller = call.admit(Operation::ImportCatalog).await?;
    let request: CatalogImport = read::json(&call.head, body, read::LARGE_BODY).await?;
    Ok(Json(call.services.run(&caller, admin::ImportCatalogRequest::from(request)).await?.into()))
}
