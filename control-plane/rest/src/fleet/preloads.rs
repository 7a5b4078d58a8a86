//! Preloads.

use axum::{
    Json,
    body::Body,
    response::{IntoResponse, Response},
};
use http::{StatusCode, header::LOCATION};
use wcdn_core::{auth::Operation, fleet::ops::preloads};
use wcdn_json::fleet::preloads::{NewPreload, Preload};
use wcdn_proto::pb::admin::v1 as admin;

use crate::server::{error::Problem, id::Id, paths::HOME, read, request::ApiCall};

/// Preload blobs into the cache
///
/// One edge in each region fetches the blobs, and the region's other edges get the blobs from that edge. A preload's
/// progress is available for one hour, and only from the control plane instance that started the preload.
#[utoipa::path(post, path = "/preload", tag = "cache", operation_id = "preload",
    request_body = NewPreload,
    responses((status = 202, body = Preload, headers(("location" = String)))))]
pub(crate) async fn begin(call: ApiCall, body: Body) -> Result<Response, Problem> {
    let caller = call.admit(Operation::Preload).await?;
    let NewPreload { ids, regions } = read::json(&call.head, body, read::BODY).await?;
    let begun = call.services.run(&caller, admin::PreloadRequest { ids, regions }).await?;
    let job = begun.job.unwrap_or_default();
    let location = format!("{HOME}/preload/{}", job.id);
    Ok((StatusCode::ACCEPTED, [(LOCATION, location)], Json(Preload::from(job))).into_response())
}

/// Get the progress of a preload
#[utoipa::path(get, path = "/preload/{id}", tag = "cache", operation_id = "getPreload",
    params(("id" = String, Path, description = "Preload ID.")),
    responses((status = 200, body = Preload)))]
pub(crate) async fn get(call: ApiCall, id: Id) -> Result<Json<Preload>, Problem> {
    call.admit(Operation::WatchPreload).await?;
    let id = id.read()?;
    Ok(Json(preloads::standing(&call.services.nodes, &id)?.into()))
}
