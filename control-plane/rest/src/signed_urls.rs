//! REST handlers to create and revoke signed URLs, and to get their signing secret.

use axum::{
    Json,
    body::Body,
    response::{IntoResponse, Response},
};
use http::{StatusCode, header::LOCATION};
use wcdn_core::auth::Operation;
use wcdn_json::signed_urls::{Link, LinkRotation, LinkSecret, NewLink, RotatedLinks};
use wcdn_proto::pb::admin::v1 as admin;

use crate::server::{error::Problem, id::Id, paths::HOME, read, request::ApiCall};

/// Create a signed URL
///
/// Anyone with a signed URL can download the file or folder from any edge, without an API key. The server does not
/// store signed URLs. A signed URL is valid until it expires, your API key is revoked, or the vault's signing secret is
/// rotated.
///
/// If your API key lacks permission to revoke signed URLs, the URLs that it creates must expire within 24 hours.
/// Without permission to revoke signed URLs, you also cannot create a URL that outlasts your own access to the vault.
#[utoipa::path(post, path = "/links", tag = "links", operation_id = "createLink",
    request_body = NewLink,
    responses((status = 200, body = Link)))]
pub(crate) async fn create(call: ApiCall, body: Body) -> Result<Json<Link>, Problem> {
    let caller = call.admit(Operation::CreateLink).await?;
    let params: NewLink = read::json(&call.head, body, read::BODY).await?;
    let created = call.services.run(&caller, params.into_request()?).await?;
    Ok(Json(created.into()))
}

/// Get a vault's URL signing secret
///
/// Use the secret to create signed URLs in your own code. Anyone with the signing secret can create signed URLs for
/// every file in the vault, until the secret is rotated.
#[utoipa::path(get, path = "/vaults/{id}/link-secret", tag = "links", operation_id = "getLinkSecret",
    params(("id" = String, Path, description = "Vault ID or name.")),
    responses((status = 200, body = LinkSecret)))]
pub(crate) async fn secret(call: ApiCall, vault: Id) -> Result<Json<LinkSecret>, Problem> {
    let caller = call.admit(Operation::GetLinkSecret).await?;
    let request = admin::GetLinkSecretRequest { vault: vault.read()? };
    Ok(Json(call.services.run(&caller, request).await?.into()))
}

/// Revoke a vault's signed URLs
///
/// Rotates the vault's signing secret. Existing signed URLs stop working immediately, or after an optional grace
/// period.
#[utoipa::path(post, path = "/vaults/{id}/link-key/rotate", tag = "links", operation_id = "rotateLinkKey",
    params(("id" = String, Path, description = "Vault ID or name.")),
    request_body(content = Option<LinkRotation>),
    responses((status = 202, body = RotatedLinks, headers(("location" = String)))))]
pub(crate) async fn rotate(call: ApiCall, vault: Id, body: Body) -> Result<Response, Problem> {
    let caller = call.admit(Operation::RotateLinkKey).await?;
    let vault = vault.read()?;
    let params: LinkRotation = read::json_or_nothing(&call.head, body).await?;
    let request = params.into_request(vault)?;
    let rotated = call.services.run(&caller, request).await?;
    let receipt = rotated.change.as_ref().map(|change| format!("{HOME}/changes/{}", change.id));
    let location = receipt.map(|receipt| [(LOCATION, receipt)]);
    Ok((StatusCode::ACCEPTED, location, Json(RotatedLinks::from(rotated))).into_response())
}
