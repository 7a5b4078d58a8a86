//! Nodes, and the control plane itself.

pub(crate) mod pins;
pub(crate) mod preloads;
pub(crate) mod regions;

use axum::{
    Json,
    response::{IntoResponse, Response},
};
use http::StatusCode;
use wcdn_core::auth::Operation;
use wcdn_json::{
    fleet::{Health, Nodes, Status},
    purge::Changed,
};
use wcdn_proto::pb::admin::v1 as admin;

use crate::server::{
    accepted::accepted_change_response, error::Problem, id::Id, read, read::Nothing,
    request::ApiCall,
};

/// List edges
///
/// The list includes unreachable edges, in the state "lost". The list omits edges that shut down cleanly or were
/// removed.
#[utoipa::path(get, path = "/nodes", tag = "system", operation_id = "listNodes",
    responses((status = 200, body = Nodes)))]
pub(crate) async fn nodes(call: ApiCall) -> Result<Json<Nodes>, Problem> {
    let caller = call.admit(Operation::ListNodes).await?;
    Ok(Json(call.services.run(&caller, admin::ListNodesRequest {}).await?.into()))
}

/// Remove an edge
///
/// Removes an unreachable or stopped edge from the edge list, and stops reporting it in receipts and alerts. A removed
/// edge reappears if it connects again.
#[utoipa::path(delete, path = "/nodes/{id}", tag = "system", operation_id = "forgetNode",
    params(("id" = String, Path, description = "Edge name.")),
    responses((status = 204)))]
pub(crate) async fn forget_node(call: ApiCall, node: Id) -> Result<StatusCode, Problem> {
    let caller = call.admit(Operation::ForgetNode).await?;
    let request = admin::ForgetNodeRequest { node: node.read()? };
    call.services.run(&caller, request).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Get the control plane status
#[utoipa::path(get, path = "/status", tag = "system", operation_id = "getStatus",
    responses((status = 200, body = Status)))]
pub(crate) async fn status(call: ApiCall) -> Result<Json<Status>, Problem> {
    let caller = call.admit(Operation::GetStatus).await?;
    Ok(Json(call.services.run(&caller, admin::GetStatusRequest {}).await?.into()))
}

/// Test event delivery to all edges
///
/// Sends every edge a test event that changes nothing. To see which edges received the test event, pass the response's
/// `change.id` to `GET /changes/{id}`.
#[utoipa::path(post, path = "/barrier", tag = "system", operation_id = "barrier",
    responses((status = 202, body = Changed, headers(("location" = String)))))]
pub(crate) async fn barrier(call: ApiCall) -> Result<Response, Problem> {
    let caller = call.admit(Operation::Barrier).await?;
    let done = call.services.run(&caller, admin::BarrierRequest {}).await?;
    Ok(accepted_change_response(done.change))
}

/// Check the control plane's health
///
/// Requires no API key and is not rate limited.
#[utoipa::path(get, path = "/health", tag = "system", operation_id = "health", security(()),
    responses((status = 200, body = Health), (status = 503, body = Health, description = "The control plane is shutting down.")))]
pub(crate) async fn health(call: ApiCall) -> Result<Response, Problem> {
    let Nothing {} = read::query(&call.head.uri)?;
    let (code, status) = match call.services.lifecycle.shutdown.is_cancelled() {
        true => (StatusCode::SERVICE_UNAVAILABLE, "draining"),
        false => (StatusCode::OK, "serving"),
    };
    let response = Health { status, version: env!("CARGO_PKG_VERSION") };
    Ok((code, Json(response)).into_response())
}
