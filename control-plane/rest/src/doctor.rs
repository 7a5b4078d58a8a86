//! The REST handler of `wcdn doctor`.

use axum::{Json, body::Body};
use wcdn_core::auth::Operation;
use wcdn_json::doctor::{DiagnoseRequest, Diagnosis};
use wcdn_proto::pb::admin::v1 as admin;

use crate::server::{error::Problem, read, request::ApiCall};

/// Check the deployment
///
/// Tests edges, Walrus servers (aggregators, storage nodes and publishers), public URLs, clocks and certificates. The
/// checks finish within 25 seconds, change nothing and spend no money. The HTTP status is 200 even when checks fail.
#[utoipa::path(post, path = "/doctor", tag = "system", operation_id = "diagnose",
    request_body(content = Option<DiagnoseRequest>),
    responses((status = 200, body = Diagnosis)))]
pub(crate) async fn diagnose(call: ApiCall, body: Body) -> Result<Json<Diagnosis>, Problem> {
    let caller = call.admit(Operation::Diagnose).await?;
    let DiagnoseRequest { blob_id } = read::json_or_nothing(&call.head, body).await?;
    let request = admin::DiagnoseRequest { blob_id };
    let response = call.services.run(&caller, request).await?;
    Ok(Json(response.checks.into()))
}
