//! Preloads.

use axum::{
    Json,
    body::Body,
    response::{IntoResponse, Response},
};
use http::{StatusCode, header::LOCATION};
use wcdn_proto::pb::admin::v1 as admin;

use super::{
    HOME,
    error::Problem,
    id::Id,
    model::lists::{NewPreload, Preload},
    read,
    request::ApiCall,
};
use crate::{auth::Operation, calls::preloads};

/// Have blobs fetched before anybody asks
///
/// By one node of each region, from which the others get them. Kept by this control plane alone, for an
/// hour.
#[utoipa::path(post, path = "/preload", tag = "cache", operation_id = "preload",
    request_body = NewPreload,
    responses((status = 202, body = Preload, headers(("location" = String)))))]
pub(super) async fn begin(call: ApiCall, body: Body) -> Result<Response, Problem> {
    let caller = call.admit(Operation::Preload).await?;
    let NewPreload { ids, regions } = read::json(&call.head, body, read::BODY).await?;
    let begun = preloads::begin(
        &call.services.records,
        &call.services.nodes,
        &caller,
        admin::PreloadRequest { ids, regions },
    )
    .await?;
    let job = begun.job.unwrap_or_default();
    let location = format!("{HOME}/preload/{}", job.id);
    Ok((StatusCode::ACCEPTED, [(LOCATION, location)], Json(Preload::from(job))).into_response())
}

/// How far a preload is
#[utoipa::path(get, path = "/preload/{id}", tag = "cache", operation_id = "getPreload",
    params(("id" = String, Path, description = "of the preload")),
    responses((status = 200, body = Preload)))]
pub(super) async fn get(call: ApiCall, id: Id) -> Result<Json<Preload>, Problem> {
    call.admit(Operation::WatchPreload).await?;
    let id = id.read()?;
    Ok(Json(preloads::standing(&call.services.nodes, &id)?.into()))
}
