//! The REST handlers for a vault that follows a Sui address.

use axum::{Json, body::Body};
use http::StatusCode;
use wcdn_core::auth::Operation;
use wcdn_json::{
    Page,
    follows::{Follow, FollowChange, SkippedBlob},
};
use wcdn_proto::pb::admin::v1 as admin;

use crate::server::{error::Problem, id::Id, read, read::Cursor, request::ApiCall};

/// Follow a wallet
///
/// Keeps the vault in step with the blobs that a Sui address owns, or changes the senders that it trusts. This needs no wallet
/// key, and buys no storage. The blobs are read in the background. Files are added in the name of this API key, and only while
/// it may write to the vault.
#[utoipa::path(post, path = "/vaults/{id}/follow", tag = "imports", operation_id = "followAddress",
    params(("id" = String, Path, description = "Vault ID or name.")),
    request_body = FollowChange,
    responses((status = 200, body = Follow)))]
pub(crate) async fn start(call: ApiCall, vault: Id, body: Body) -> Result<Json<Follow>, Problem> {
    let caller = call.admit(Operation::FollowAddress).await?;
    let vault = vault.read()?;
    let change: FollowChange = read::json(&call.head, body, read::BODY).await?;
    let response = call.services.run(&caller, change.into_request(vault)).await?;
    Ok(Json(response.follow.unwrap_or_default().into()))
}

/// Get the wallet that a vault follows
#[utoipa::path(get, path = "/vaults/{id}/follow", tag = "imports", operation_id = "getFollow",
    params(("id" = String, Path, description = "Vault ID or name.")),
    responses((status = 200, body = Follow)))]
pub(crate) async fn get(call: ApiCall, vault: Id) -> Result<Json<Follow>, Problem> {
    let caller = call.admit(Operation::GetFollow).await?;
    let request = admin::GetFollowRequest { vault: vault.read()? };
    let response = call.services.run(&caller, request).await?;
    Ok(Json(response.follow.unwrap_or_default().into()))
}

/// List the skipped blobs of a followed wallet
///
/// Returns each blob object whose files are not all in the vault, with the reason.
#[utoipa::path(get, path = "/vaults/{id}/follow/skipped", tag = "imports", operation_id = "listSkippedBlobs",
    params(("id" = String, Path, description = "Vault ID or name."), Cursor),
    responses((status = 200, body = Page<SkippedBlob>)))]
pub(crate) async fn skipped(call: ApiCall, vault: Id) -> Result<Json<Page<SkippedBlob>>, Problem> {
    let (caller, query) = call.admit_asking::<Cursor>(Operation::ListSkippedBlobs).await?;
    let request = admin::ListSkippedBlobsRequest {
        vault: vault.read()?,
        page_size: query.limit.0,
        page_token: query.cursor,
    };
    let list = call.services.run(&caller, request).await?;
    Ok(Json(Page::new(list.blobs, list.next_page_token)))
}

/// Stop following a wallet
///
/// The vault keeps its files.
#[utoipa::path(delete, path = "/vaults/{id}/follow", tag = "imports", operation_id = "unfollowAddress",
    params(("id" = String, Path, description = "Vault ID or name.")),
    responses((status = 204)))]
pub(crate) async fn stop(call: ApiCall, vault: Id) -> Result<StatusCode, Problem> {
    let caller = call.admit(Operation::UnfollowAddress).await?;
    call.services.run(&caller, admin::UnfollowAddressRequest { vault: vault.read()? }).await?;
    Ok(StatusCode::NO_CONTENT)
}
