//! Listing, draining and resuming regions.

use axum::{Json, body::Body};
use wcdn_core::auth::Operation;
use wcdn_json::fleet::regions::{DrainOptions, RegionStatus, Regions};
use wcdn_proto::pb::admin::v1 as admin;

use crate::server::{error::Problem, id::Id, read, request::ApiCall};

/// List regions
///
/// The list includes drained regions that have no edges.
#[utoipa::path(get, path = "/regions", tag = "system", operation_id = "listRegions",
    responses((status = 200, body = Regions)))]
pub(crate) async fn list(call: ApiCall) -> Result<Json<Regions>, Problem> {
    let caller = call.admit(Operation::ListRegions).await?;
    Ok(Json(call.services.run(&caller, admin::ListRegionsRequest {}).await?.into()))
}

/// Drain a region
///
/// Makes the region's edges fail their public health check, so that DNS sends viewers to other regions. The edges keep
/// serving the requests that reach them. Returns 409 if no other region is serving, unless `force` is set.
#[utoipa::path(post, path = "/regions/{id}/drain", tag = "system", operation_id = "drainRegion",
    params(("id" = String, Path, description = "Region name.")),
    request_body(content = Option<DrainOptions>),
    responses((status = 200, body = RegionStatus)))]
pub(crate) async fn drain(
    call: ApiCall,
    region: Id,
    body: Body,
) -> Result<Json<RegionStatus>, Problem> {
    let caller = call.admit(Operation::DrainRegion).await?;
    let region = region.read()?;
    let DrainOptions { reason, force } = read::json_or_nothing(&call.head, body).await?;
    let request = admin::DrainRegionRequest { region, reason, force };
    let response = call.services.run(&caller, request).await?;
    Ok(Json(response.region.unwrap_or_default().into()))
}

/// Resume a region
///
/// Ends the region's drain, so that DNS sends viewers to it again.
#[utoipa::path(post, path = "/regions/{id}/resume", tag = "system", operation_id = "resumeRegion",
    params(("id" = String, Path, description = "Region name.")),
    responses((status = 200, body = RegionStatus)))]
pub(crate) async fn resume(call: ApiCall, region: Id) -> Result<Json<RegionStatus>, Problem> {
    let caller = call.admit(Operation::ResumeRegion).await?;
    let request = admin::ResumeRegionRequest { region: region.read()? };
    let response = call.services.run(&caller, request).await?;
    Ok(Json(response.region.unwrap_or_default().into()))
}
