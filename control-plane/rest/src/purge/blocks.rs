//! REST handlers for blocking content, individually or from a denylist.

use axum::{
    Json,
    body::Body,
    response::{IntoResponse, Response},
};
use http::StatusCode;
use serde::Deserialize;
use utoipa::IntoParams;
use wcdn_core::auth::Operation;
use wcdn_json::{
    Page,
    purge::{
        Blocked, Changed,
        blocks::{Block, NewBlock},
        denylist::{Denylist, Imported},
    },
};
use wcdn_proto::pb::admin::v1 as admin;

use crate::server::{
    accepted::{accepted_change_response, accepted_with},
    error::Problem,
    id::Id,
    read,
    read::{Cursor, LARGE_BODY},
    request::ApiCall,
};

/// List blocked content
#[utoipa::path(get, path = "/blocks", tag = "blocks", operation_id = "listBlocks", params(Cursor),
    responses((status = 200, body = Page<Block>)))]
pub(crate) async fn list(call: ApiCall) -> Result<Json<Page<Block>>, Problem> {
    let (caller, Cursor { cursor, limit }) = call.admit_asking(Operation::ListBlocks).await?;
    let request = admin::ListBlocksRequest { page_size: limit.0, page_token: cursor };
    let list = call.services.run(&caller, request).await?;
    Ok(Json(Page::new(list.blocks, list.next_page_token)))
}

/// Block content on every edge
///
/// Edges return HTTP 451 for blocked content, and abort any downloads of it that are in progress.
#[utoipa::path(put, path = "/blocks/{id}", tag = "blocks", operation_id = "block",
    params(("id" = String, Path, description = "The content's Walrus ID, IPFS CID or percent-encoded URL. \
        You can also identify content by a signed URL, or by a URL that contains the file's name (`/cdn/n/…`).")),
    request_body(content = Option<NewBlock>),
    responses((status = 202, body = Blocked, headers(("location" = String)))))]
pub(crate) async fn block(call: ApiCall, id: Id, body: Body) -> Result<Response, Problem> {
    let caller = call.admit(Operation::Block).await?;
    let id = id.read()?;
    let NewBlock { reason } = read::json_or_nothing(&call.head, body).await?;
    let idempotency_token = read::idempotency_key(&call.head.headers)?;
    let request = admin::BlockRequest { ids: vec![id], reason, idempotency_token };
    let admin::BlockResponse { change, other_owners } = call.services.run(&caller, request).await?;
    Ok(accepted_with(change, |change| Blocked { change, other_owners }))
}

/// Unblock content
#[utoipa::path(delete, path = "/blocks/{id}", tag = "blocks", operation_id = "unblock",
    params(("id" = String, Path, description = "The content's Walrus ID, IPFS CID or percent-encoded URL. \
        You can also identify content by a signed URL, or by a URL that contains the file's name (`/cdn/n/…`).")),
    responses((status = 202, body = Changed, headers(("location" = String)))))]
pub(crate) async fn unblock(call: ApiCall, id: Id) -> Result<Response, Problem> {
    let caller = call.admit(Operation::Unblock).await?;
    let id = id.read()?;
    let idempotency_token = read::idempotency_key(&call.head.headers)?;
    let request = admin::UnblockRequest { ids: vec![id], idempotency_token };
    let response = call.services.run(&caller, request).await?;
    Ok(accepted_change_response(response.change))
}

/// Query parameters for a denylist import.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[into_params(parameter_in = Query)]
pub(crate) struct ImportBlocksQuery {
    /// Default reason for blocking, used for denylist lines that do not give their own.
    #[serde(default)]
    #[param(required = false, max_length = 500)]
    reason: String,
    /// Preview the import without blocking anything.
    #[serde(default)]
    #[param(required = false)]
    dry_run: bool,
    /// Skip invalid lines. By default, the import fails and blocks nothing if any line of the denylist is invalid.
    #[serde(default)]
    #[param(required = false)]
    lenient: bool,
}

/// Import a denylist
///
/// Accepts a plain-text list with one Walrus ID or IPFS CID per line, or the IPFS compact denylist format (IPIP-383).
/// Any text after the ID on a line is recorded as the reason for blocking that ID. IDs that are already blocked are
/// unchanged, so importing a list twice is safe. Returns 202 if the import blocked new IDs, or 200 if nothing changed.
/// New blocks are sent to the edges in batches, as one change per 10,000 IDs.
#[utoipa::path(post, path = "/blocks/import", tag = "blocks", operation_id = "importBlocks",
    params(ImportBlocksQuery),
    request_body(content = Denylist, content_type = "text/plain"),
    responses((status = 200, body = Imported), (status = 202, body = Imported)))]
pub(crate) async fn import(call: ApiCall, body: Body) -> Result<Response, Problem> {
    let (caller, query) = call.admit_asking::<ImportBlocksQuery>(Operation::ImportBlocks).await?;
    let ImportBlocksQuery { reason, dry_run, lenient } = query;
    let list = read::text(&call.head.headers, body, LARGE_BODY).await?;
    let request = admin::ImportBlocksRequest { list, reason, dry_run, lenient };
    let imported = call.services.run(&caller, request).await?;
    let status = if imported.changes.is_empty() { StatusCode::OK } else { StatusCode::ACCEPTED };
    Ok((status, Json(Imported::from(imported))).into_response())
}
