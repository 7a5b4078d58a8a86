//! REST handlers for Walrus Sites.

use axum::{
    Json,
    body::Body,
    response::{IntoResponse, Response},
};
use http::{StatusCode, header::LOCATION};
use wcdn_core::{auth::Operation, refusal::Refusal};
use wcdn_json::{
    fleet::preloads::Preload,
    walrus_sites::{RefreshedWalrusSites, WalrusSitePreload, WalrusSiteRefresh, WalrusSites},
};
use wcdn_proto::pb::admin::v1 as admin;

use crate::server::{
    error::Problem, id::PathParams, paths::HOME, read, read::Cursor, request::ApiCall,
};

/// List Walrus Sites
///
/// Returns the sites that viewers requested, that `walrus_sites.allow` names, or that have a custom domain, sorted by
/// object ID. If Walrus Sites are disabled, the list is empty and `domain` is null. The API key must not be restricted
/// to owners or vaults.
#[utoipa::path(get, path = "/walrus-sites", tag = "sites", operation_id = "listWalrusSites", params(Cursor),
    responses((status = 200, body = WalrusSites)))]
pub(crate) async fn list(call: ApiCall) -> Result<Json<WalrusSites>, Problem> {
    let (caller, query) = call.admit_asking::<Cursor>(Operation::ListWalrusSites).await?;
    let request =
        admin::ListWalrusSitesRequest { page_size: query.limit.0, page_token: query.cursor };
    Ok(Json(call.services.run(&caller, request).await?.into()))
}

/// Refresh Walrus Sites
///
/// Reads one site, or all listed sites, from Sui now instead of at the next poll. A site that is not listed yet is
/// added. To wait until every edge serves the new version, pass the response's `change.id` to `GET /changes/{id}` with
/// the `wait` parameter. The API key must not be restricted to owners or vaults.
#[utoipa::path(post, path = "/walrus-sites/refresh", tag = "sites", operation_id = "refreshWalrusSites",
    request_body(content = Option<WalrusSiteRefresh>),
    responses((status = 200, body = RefreshedWalrusSites)))]
pub(crate) async fn refresh(
    call: ApiCall,
    body: Body,
) -> Result<Json<RefreshedWalrusSites>, Problem> {
    let caller = call.admit(Operation::RefreshWalrusSites).await?;
    let WalrusSiteRefresh { site } = read::json_or_nothing(&call.head, body).await?;
    if site.as_deref() == Some("") {
        return Err(Refusal::invalid("site", "is empty; omit it to refresh all sites").into());
    }
    let request = admin::RefreshWalrusSitesRequest { site: site.unwrap_or_default() };
    Ok(Json(call.services.run(&caller, request).await?.into()))
}

/// Preload a Walrus Site
///
/// Starts a job that fetches the blobs and quilts of the site's current version into each region's cache. To follow its
/// progress, pass the response's `id` to `GET /preload/{id}`. The API key must not be restricted to owners or vaults.
#[utoipa::path(post, path = "/walrus-sites/{site}/preload", tag = "sites", operation_id = "preloadWalrusSite",
    params(("site" = String, Path, description = "SuiNS name, or object ID in hexadecimal or base36.")),
    request_body(content = Option<WalrusSitePreload>),
    responses((status = 202, body = Preload, headers(("location" = String)))))]
pub(crate) async fn preload(
    call: ApiCall,
    site: PathParams<String>,
    body: Body,
) -> Result<Response, Problem> {
    let caller = call.admit(Operation::PreloadWalrusSite).await?;
    let site = site.read()?;
    let WalrusSitePreload { regions } = read::json_or_nothing(&call.head, body).await?;
    let request = admin::PreloadWalrusSiteRequest { site, regions };
    let response = call.services.run(&caller, request).await?;
    let job = response.job.unwrap_or_default();
    let location = [(LOCATION, format!("{HOME}/preload/{}", job.id))];
    Ok((StatusCode::ACCEPTED, location, Json(Preload::from(job))).into_response())
}
