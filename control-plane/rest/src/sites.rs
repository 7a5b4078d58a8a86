//! REST handlers for sites.

pub(crate) mod deploys;

use axum::{
    Json,
    body::Body,
    response::{IntoResponse, Response},
};
use http::{StatusCode, header::LOCATION};
use wcdn_core::auth::Operation;
use wcdn_json::{
    Page,
    sites::{ChangedSite, NewSite, Removal, Site, SiteUpdate},
};
use wcdn_proto::pb::admin::v1 as admin;

use crate::server::{
    error::Problem, etags, id::PathParams, paths::HOME, read, read::list_query, request::ApiCall,
};

list_query! {
    /// Query parameters for listing sites.
    pub(crate) struct SitesQuery {
        /// Only return sites that have this text in their name or in a verified custom domain (case-insensitive).
        #[serde(default)]
        #[param(required = false)]
        q: String,
    }
}

/// List sites
///
/// Returns the sites that the API key can access, sorted by name.
#[utoipa::path(get, path = "/sites", tag = "sites", operation_id = "listSites", params(SitesQuery),
    responses((status = 200, body = Page<Site>)))]
pub(crate) async fn list(call: ApiCall) -> Result<Json<Page<Site>>, Problem> {
    let (caller, query) = call.admit_asking::<SitesQuery>(Operation::ListSites).await?;
    let request = admin::ListSitesRequest {
        page_size: query.limit.0,
        page_token: query.cursor,
        query: query.q,
    };
    let list = call.services.run(&caller, request).await?;
    Ok(Json(Page::new(list.sites, list.next_page_token)))
}

/// Create a site
///
/// Creates a site and the vault that stores its content. The site serves nothing until a deploy is published.
#[utoipa::path(post, path = "/sites", tag = "sites", operation_id = "createSite",
    request_body = NewSite,
    responses((status = 201, body = Site, headers(("location" = String)))))]
pub(crate) async fn create(call: ApiCall, body: Body) -> Result<Response, Problem> {
    let caller = call.admit(Operation::CreateSite).await?;
    let params: NewSite = read::json(&call.head, body, read::BODY).await?;
    let created = call.services.run(&caller, admin::CreateSiteRequest::from(params)).await?;
    let site = Site::from(created.site.unwrap_or_default());
    let location = [(LOCATION, format!("{HOME}/sites/{}", site.name))];
    Ok((StatusCode::CREATED, location, Json(site)).into_response())
}

/// Get a site
#[utoipa::path(get, path = "/sites/{site}", tag = "sites", operation_id = "getSite",
    params(("site" = String, Path, description = "Site name.")),
    responses((status = 200, body = Site, headers(("etag" = String)))))]
pub(crate) async fn get(call: ApiCall, site: PathParams<String>) -> Result<Response, Problem> {
    let caller = call.admit(Operation::GetSite).await?;
    let request = admin::GetSiteRequest { site: site.read()? };
    let site = call.services.run(&caller, request).await?.site.unwrap_or_default();
    Ok(etags::tagged(site.revision, Json(Site::from(site))))
}

/// Update a site
///
/// Sets the primary domain, the redirect from HTTP to HTTPS, and password protection.
#[utoipa::path(patch, path = "/sites/{site}", tag = "sites", operation_id = "updateSite",
    params(("site" = String, Path, description = "Site name."),
        ("If-Match" = Option<String>, Header, description = "Only apply the request if the site's current ETag is one of these ETags. Use * to match any ETag.")),
    request_body = SiteUpdate,
    responses((status = 200, body = ChangedSite, headers(("etag" = String)))))]
pub(crate) async fn update(
    call: ApiCall,
    site: PathParams<String>,
    body: Body,
) -> Result<Response, Problem> {
    let caller = call.admit(Operation::UpdateSite).await?;
    let site = site.read()?;
    let revisions = etags::if_match_is_sent(&call.head.headers)?.into_wire();
    let update: SiteUpdate = read::json(&call.head, body, read::BODY).await?;
    let response = call.services.run(&caller, update.into_request(site, revisions)).await?;
    let site = Site::from(response.site.unwrap_or_default());
    let change = response.change.map(Into::into);
    Ok(etags::tagged(site.revision, Json(ChangedSite { site, change })))
}

/// Delete a site
///
/// Takes the site down on every edge, and permanently deletes its deploys, domains and vault. The name stays reserved
/// for the site's owner. To see which edges have applied the deletion, pass the response's `change.id` to
/// `GET /changes/{id}`.
#[utoipa::path(delete, path = "/sites/{site}", tag = "sites", operation_id = "deleteSite",
    params(("site" = String, Path, description = "Site name.")),
    responses((status = 200, body = Removal)))]
pub(crate) async fn delete(
    call: ApiCall,
    site: PathParams<String>,
) -> Result<Json<Removal>, Problem> {
    let caller = call.admit(Operation::DeleteSite).await?;
    let request = admin::DeleteSiteRequest { site: site.read()? };
    Ok(Json(call.services.run(&caller, request).await?.change.into()))
}
