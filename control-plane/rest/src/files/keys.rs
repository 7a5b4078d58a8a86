//! The REST handler that exports the key of a file with server-side encryption.

use axum::{Json, body::Body};
use wcdn_core::auth::Operation;
use wcdn_json::file_keys::{FileKey, FileKeyRequest};
use wcdn_proto::pb::admin::v1 as admin;

use crate::server::{error::Problem, id::Id, read, request::ApiCall};

/// Export a file's encryption key
///
/// Returns the key of a version with server-side encryption. With it, the `age` tool decrypts the version's blob from any
/// Walrus aggregator. Only an owner of the vault can export a key, and each export is recorded in the audit log.
///
/// An exported key cannot be revoked. It still decrypts the blob after the file is deleted.
#[utoipa::path(post, path = "/files/{id}/export-key", tag = "files", operation_id = "exportFileKey",
    params(("id" = String, Path, description = "File ID, or the file's path as `vault/name` with each slash encoded as %2F.")),
    request_body(content = Option<FileKeyRequest>),
    responses((status = 200, body = FileKey)))]
pub(crate) async fn export(call: ApiCall, file: Id, body: Body) -> Result<Json<FileKey>, Problem> {
    let caller = call.admit(Operation::ExportFileKey).await?;
    let file = file.read()?;
    let FileKeyRequest { version } = read::json_or_nothing(&call.head, body).await?;
    let request = admin::ExportFileKeyRequest { file, version: version.unwrap_or(0) };
    Ok(Json(call.services.run(&caller, request).await?.into()))
}
