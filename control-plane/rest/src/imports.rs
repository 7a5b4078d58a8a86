//! Imports: of accounts, and of what lists name.

use axum::{
    Json,
    body::Body,
    response::{IntoResponse, Response},
};
use http::{StatusCode, header::LOCATION};
use wcdn_core::{auth::Operation, refusal::Refusal};
use wcdn_json::{
    Page,
    imports::{Import, ImportFile, ImportFilesRequest, ImportFilesResults, NewImport},
};
use wcdn_proto::pb::admin::v1::{self as admin, ImportOutcome};

use crate::server::{
    error::Problem, id::Id, paths::HOME, read, read::list_query, request::ApiCall,
};

list_query! {
    /// Which files of an import.
    pub(crate) struct ImportFilesQuery {
        /// Filter by import result: "left" (waiting), "linked" (added without copying), "copied", "known" (imported
        /// earlier) or "failed".
        #[serde(default)]
        #[param(required = false)]
        result: String,
    }
}

/// List account imports
///
/// Returns the latest import of each account at the Tusky storage service, newest first.
#[utoipa::path(get, path = "/imports", tag = "imports", operation_id = "listImports",
    responses((status = 200, body = Page<Import>)))]
pub(crate) async fn list(call: ApiCall) -> Result<Json<Page<Import>>, Problem> {
    let caller = call.admit(Operation::ListImports).await?;
    let list = call.services.run(&caller, admin::ListImportsRequest {}).await?;
    Ok(Json(Page::new(list.imports, String::new())))
}

/// Start an account import
///
/// Imports an account's vaults, folders and files from Tusky, a third-party storage service. The import runs in the
/// background. If the account is already being imported, the response describes the running import instead of starting
/// a new one. Files that were imported earlier are skipped.
#[utoipa::path(post, path = "/imports", tag = "imports", operation_id = "beginImport",
    request_body = NewImport,
    responses((status = 202, body = Import, headers(("location" = String)))))]
pub(crate) async fn begin(call: ApiCall, body: Body) -> Result<Response, Problem> {
    let caller = call.admit(Operation::BeginImport).await?;
    let asked: NewImport = read::json(&call.head, body, read::BODY).await?;
    let begun = call.services.run(&caller, admin::BeginImportRequest::from(asked)).await?;
    let import = Import::from(begun.import.unwrap_or_default());
    let location = [(LOCATION, format!("{HOME}/imports/{}", import.id))];
    Ok((StatusCode::ACCEPTED, location, Json(import)).into_response())
}

/// Get the progress of an import
#[utoipa::path(get, path = "/imports/{id}", tag = "imports", operation_id = "getImport",
    params(("id" = String, Path, description = "Import ID.")),
    responses((status = 200, body = Import)))]
pub(crate) async fn get(call: ApiCall, id: Id) -> Result<Json<Import>, Problem> {
    let caller = call.admit(Operation::GetImport).await?;
    let request = admin::GetImportRequest { id: id.read()? };
    let told = call.services.run(&caller, request).await?;
    Ok(Json(told.import.unwrap_or_default().into()))
}

/// Stop an import
///
/// Files that were already imported are kept. To resume a stopped import, start a new import of the same account.
#[utoipa::path(delete, path = "/imports/{id}", tag = "imports", operation_id = "stopImport",
    params(("id" = String, Path, description = "Import ID.")),
    responses((status = 200, body = Import)))]
pub(crate) async fn stop(call: ApiCall, id: Id) -> Result<Json<Import>, Problem> {
    let caller = call.admit(Operation::StopImport).await?;
    let request = admin::StopImportRequest { id: id.read()? };
    let told = call.services.run(&caller, request).await?;
    Ok(Json(told.import.unwrap_or_default().into()))
}

/// List the files of an import
///
/// Returns the result for each file in the account being imported.
#[utoipa::path(get, path = "/imports/{id}/files", tag = "imports", operation_id = "listImportFiles",
    params(("id" = String, Path, description = "Import ID."), ImportFilesQuery),
    responses((status = 200, body = Page<ImportFile>)))]
pub(crate) async fn files(call: ApiCall, id: Id) -> Result<Json<Page<ImportFile>>, Problem> {
    let (caller, query) = call.admit_asking::<ImportFilesQuery>(Operation::ListImportFiles).await?;
    let name = format!("IMPORT_OUTCOME_{}", query.result.to_ascii_uppercase());
    let outcome = match query.result.is_empty() {
        true => ImportOutcome::Unspecified,
        false => ImportOutcome::from_str_name(&name)
            .filter(|it| *it != ImportOutcome::Unspecified)
            .ok_or_else(|| {
                let shown: String = query.result.chars().take(40).collect();
                let problem = format!("is {shown:?}; use left, linked, copied, known or failed");
                Refusal::invalid("result", problem)
            })?,
    };
    let request = admin::ListImportFilesRequest {
        id: id.read()?,
        page_size: query.limit.0,
        page_token: query.cursor,
        outcome: outcome.into(),
    };
    let list = call.services.run(&caller, request).await?;
    Ok(Json(Page::new(list.files, list.next_page_token)))
}

/// Import files that are already on Walrus
///
/// Adds existing blobs to a vault without copying their content. If the vault already has a file with the same name,
/// the import adds a new version of that file. A quilt is imported as its files, 100 per request: while `next` is
/// not null, send the same request again with that `cursor`.
#[utoipa::path(post, path = "/imports/files", tag = "imports", operation_id = "importFiles",
    request_body = ImportFilesRequest,
    responses((status = 200, body = ImportFilesResults)))]
pub(crate) async fn add(call: ApiCall, body: Body) -> Result<Json<ImportFilesResults>, Problem> {
    let caller = call.admit(Operation::ImportFiles).await?;
    let asked: ImportFilesRequest = read::json(&call.head, body, read::BODY).await?;
    let added = call.services.run(&caller, admin::ImportFilesRequest::from(asked)).await?;
    Ok(Json(added.into()))
}
