//! REST handlers for the deploys of a site.

use axum::{
    Json,
    body::Body,
    response::{IntoResponse, Response},
};
use http::{StatusCode, header::LOCATION};
use serde::Deserialize;
use utoipa::IntoParams;
use wcdn_core::auth::Operation;
use wcdn_json::{
    Page,
    review::ReviewedDeploy,
    sites::{
        ChangedDeploy, CreatedDeploy, Deploy, DeployedFile, NewDeploy, Removal, RollbackTarget,
    },
};
use wcdn_proto::pb::admin::v1 as admin;

use crate::server::{
    error::Problem, id::PathParams, paths::HOME, read, read::Cursor, request::ApiCall,
};

/// List deploys
///
/// Returns the deploys of a site, newest first.
#[utoipa::path(get, path = "/sites/{site}/deploys", tag = "sites", operation_id = "listDeploys",
    params(("site" = String, Path, description = "Site name."), Cursor),
    responses((status = 200, body = Page<Deploy>)))]
pub(crate) async fn list(
    call: ApiCall,
    site: PathParams<String>,
) -> Result<Json<Page<Deploy>>, Problem> {
    let (caller, query) = call.admit_asking::<Cursor>(Operation::ListDeploys).await?;
    let request = admin::ListDeploysRequest {
        site: site.read()?,
        page_size: query.limit.0,
        page_token: query.cursor,
    };
    let list = call.services.run(&caller, request).await?;
    Ok(Json(Page::new(list.deploys, list.next_page_token)))
}

/// Create a deploy
///
/// Creates a deploy from a manifest of up to 8 MiB, and returns the files that the site does not have yet. Upload each
/// missing file to the site's vault (`vaultId`) under its `uploadName`. Then get the deploy until its state is `ready`,
/// and publish it. A deploy that is not published within 24 hours is deleted.
///
/// If the review finds a risk that `allow` or `accept` does not name, the request fails with `RISKS_NOT_ACCEPTED` and
/// changes nothing. The error's `risks` give the field and the value that accept each one.
#[utoipa::path(post, path = "/sites/{site}/deploys", tag = "sites", operation_id = "createDeploy",
    params(("site" = String, Path, description = "Site name.")),
    request_body = NewDeploy,
    responses((status = 201, body = CreatedDeploy, headers(("location" = String)))))]
pub(crate) async fn create(
    call: ApiCall,
    site: PathParams<String>,
    body: Body,
) -> Result<Response, Problem> {
    let caller = call.admit(Operation::CreateDeploy).await?;
    let site = site.read()?;
    let params: NewDeploy = read::manifest(&call.head, body).await?;
    let created = call.services.run(&caller, params.into_request(site)?).await?;
    let created = CreatedDeploy::from(created);
    let Deploy { site, id, .. } = &created.deploy;
    let location = [(LOCATION, format!("{HOME}/sites/{site}/deploys/{id}"))];
    Ok((StatusCode::CREATED, location, Json(created)).into_response())
}

/// Review a deploy
///
/// Returns the risks and warnings of a deploy without creating it. If the API key can create sites, the site need not
/// exist; only this request reports that its name may be a typo.
#[utoipa::path(post, path = "/sites/{site}/review", tag = "sites", operation_id = "reviewDeploy",
    params(("site" = String, Path, description = "Site name.")),
    request_body = NewDeploy,
    responses((status = 200, body = ReviewedDeploy)))]
pub(crate) async fn review(
    call: ApiCall,
    site: PathParams<String>,
    body: Body,
) -> Result<Json<ReviewedDeploy>, Problem> {
    let caller = call.admit(Operation::ReviewDeploy).await?;
    let site = site.read()?;
    let params: NewDeploy = read::manifest(&call.head, body).await?;
    let request = admin::ReviewDeployRequest { deploy: Some(params.into_request(site)?) };
    Ok(Json(call.services.run(&caller, request).await?.into()))
}

/// Get a deploy
#[utoipa::path(get, path = "/sites/{site}/deploys/{deploy}", tag = "sites", operation_id = "getDeploy",
    params(("site" = String, Path, description = "Site name."), ("deploy" = String, Path, description = "Deploy ID.")),
    responses((status = 200, body = Deploy)))]
pub(crate) async fn get(
    call: ApiCall,
    path: PathParams<(String, String)>,
) -> Result<Json<Deploy>, Problem> {
    let caller = call.admit(Operation::GetDeploy).await?;
    let (site, deploy) = path.read()?;
    let response = call.services.run(&caller, admin::GetDeployRequest { site, deploy }).await?;
    Ok(Json(response.deploy.unwrap_or_default().into()))
}

/// List the files of a deploy
///
/// Returns the deploy's manifest, sorted by path.
#[utoipa::path(get, path = "/sites/{site}/deploys/{deploy}/files", tag = "sites", operation_id = "listDeployFiles",
    params(("site" = String, Path, description = "Site name."), ("deploy" = String, Path, description = "Deploy ID."), Cursor),
    responses((status = 200, body = Page<DeployedFile>)))]
pub(crate) async fn list_files(
    call: ApiCall,
    path: PathParams<(String, String)>,
) -> Result<Json<Page<DeployedFile>>, Problem> {
    let (caller, query) = call.admit_asking::<Cursor>(Operation::ListDeployFiles).await?;
    let (site, deploy) = path.read()?;
    let request = admin::ListDeployFilesRequest {
        site,
        deploy,
        page_size: query.limit.0,
        page_token: query.cursor,
    };
    let list = call.services.run(&caller, request).await?;
    Ok(Json(Page::new(list.files, list.next_page_token)))
}

/// Options for publishing a deploy.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct PublishOptions {
    /// Publish as soon as the files are uploaded, without waiting for Walrus. The request still fails with
    /// `DEPLOY_NOT_READY` if edges do not serve pending files.
    #[serde(default)]
    #[param(required = false)]
    instant: bool,
}

/// Publish a deploy
///
/// Makes a ready deploy live, or serves a preview at its own URL. Of two deploys, the one that was created later ends up
/// live, whichever is published first. Fails with `DEPLOY_CONFLICT` if a newer deploy went live first, or if a rollback or
/// a promotion followed this deploy's creation. Repeating the request has no further effect. To wait until every edge
/// serves the deploy, pass the response's `change.id` to `GET /changes/{id}` with the `wait` parameter.
#[utoipa::path(post, path = "/sites/{site}/deploys/{deploy}/publish", tag = "sites", operation_id = "publishDeploy",
    params(PublishOptions,
        ("site" = String, Path, description = "Site name."), ("deploy" = String, Path, description = "Deploy ID.")),
    responses((status = 200, body = ChangedDeploy)))]
pub(crate) async fn publish(
    call: ApiCall,
    path: PathParams<(String, String)>,
) -> Result<Json<ChangedDeploy>, Problem> {
    let (caller, PublishOptions { instant }) = call.admit_asking(Operation::PublishDeploy).await?;
    let (site, deploy) = path.read()?;
    let response =
        call.services.run(&caller, admin::PublishDeployRequest { site, deploy, instant }).await?;
    Ok(Json(ChangedDeploy::new(response.deploy, response.change)))
}

/// Roll back a site
///
/// Makes an earlier deploy or a preview live, without uploading anything. Unpublished deploys other than previews become
/// `overtaken`, so that they cannot undo the change. To wait until every edge serves the deploy,
/// pass the response's `change.id` to `GET /changes/{id}` with the `wait` parameter.
#[utoipa::path(post, path = "/sites/{site}/rollback", tag = "sites", operation_id = "rollBackSite",
    params(("site" = String, Path, description = "Site name.")),
    request_body(content = Option<RollbackTarget>),
    responses((status = 200, body = ChangedDeploy)))]
pub(crate) async fn roll_back(
    call: ApiCall,
    site: PathParams<String>,
    body: Body,
) -> Result<Json<ChangedDeploy>, Problem> {
    let caller = call.admit(Operation::RollBackSite).await?;
    let site = site.read()?;
    let RollbackTarget { deploy, make_public } = read::json_or_nothing(&call.head, body).await?;
    let request =
        admin::RollBackSiteRequest { site, deploy: deploy.unwrap_or_default(), make_public };
    let response = call.services.run(&caller, request).await?;
    Ok(Json(ChangedDeploy::new(response.deploy, response.change)))
}

/// Delete a deploy
///
/// Edges stop serving the deploy's URL and its assets. The live deploy cannot be deleted.
#[utoipa::path(delete, path = "/sites/{site}/deploys/{deploy}", tag = "sites", operation_id = "deleteDeploy",
    params(("site" = String, Path, description = "Site name."), ("deploy" = String, Path, description = "Deploy ID.")),
    responses((status = 200, body = Removal)))]
pub(crate) async fn delete(
    call: ApiCall,
    path: PathParams<(String, String)>,
) -> Result<Json<Removal>, Problem> {
    let caller = call.admit(Operation::DeleteDeploy).await?;
    let (site, deploy) = path.read()?;
    let response = call.services.run(&caller, admin::DeleteDeployRequest { site, deploy }).await?;
    Ok(Json(response.change.into()))
}
