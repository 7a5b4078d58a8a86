//! Publishing operations: retrying failed uploads, and estimating costs.

use axum::{Json, body::Body};
use serde::Serialize;
use utoipa::ToSchema;
use wcdn_core::{auth::Operation, files};
use wcdn_json::{
    estimates::{CostEstimate, PlannedUpload},
    files::File,
};
use wcdn_proto::pb::admin::v1 as admin;

use crate::server::{error::Problem, id::Id, read, request::ApiCall};

/// The result of retrying the failed uploads of a vault.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct RetriedUploads {
    /// Number of uploads that were queued. Files with identical content count once.
    queued: u64,
}

/// Retry a failed upload
///
/// Queues every failed version of the file for another upload to Walrus, using the copy saved on the control plane.
/// Normal storage costs apply.
#[utoipa::path(post, path = "/files/{id}/retry", tag = "files", operation_id = "retryFile",
    params(("id" = String, Path, description = "File ID, or vault/name with each slash encoded as %2F.")),
    responses((status = 200, body = File)))]
pub(crate) async fn file(call: ApiCall, file: Id) -> Result<Json<File>, Problem> {
    let caller = call.admit(Operation::RetryUploads).await?;
    let (records, file) = (&call.services.records, file.read()?);
    let request = admin::RetryUploadsRequest { file: file.clone(), vault: String::new() };
    call.services.run(&caller, request).await?;
    let file = files::ops::find(records, &caller, &file).await?;
    Ok(Json(call.services.file_view.file(&file).into()))
}

/// Retry all failed uploads in a vault
///
/// Files in the trash are skipped. Normal storage costs apply.
#[utoipa::path(post, path = "/vaults/{id}/retry", tag = "vaults", operation_id = "retryUploads",
    params(("id" = String, Path, description = "Vault ID or name.")),
    responses((status = 200, body = RetriedUploads)))]
pub(crate) async fn vault(call: ApiCall, vault: Id) -> Result<Json<RetriedUploads>, Problem> {
    let caller = call.admit(Operation::RetryUploads).await?;
    let request = admin::RetryUploadsRequest { file: String::new(), vault: vault.read()? };
    let queued = call.services.run(&caller, request).await?.queued;
    Ok(Json(RetriedUploads { queued }))
}

/// Estimate the cost of an upload or a deploy
///
/// Nothing is stored or bought. The estimate assumes full batches and covers one storage period, without gas.
#[utoipa::path(post, path = "/estimates", tag = "files", operation_id = "estimateCost",
    request_body = PlannedUpload,
    responses((status = 200, body = CostEstimate)))]
pub(crate) async fn estimate(call: ApiCall, body: Body) -> Result<Json<CostEstimate>, Problem> {
    let caller = call.admit(Operation::EstimateCost).await?;
    let upload: PlannedUpload = read::manifest(&call.head, body).await?;
    Ok(Json(call.services.run(&caller, upload.into_request()?).await?.into()))
}
