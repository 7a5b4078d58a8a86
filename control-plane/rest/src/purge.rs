//! Purges, receipts, and what is known of a blob.

pub(crate) mod blocks;
pub(crate) mod hook_calls;
pub(crate) mod hooks;

use axum::{
    Json,
    body::Body,
    response::{IntoResponse, Response},
};
use http::{StatusCode, header::LOCATION};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, timeout_at};
use tokio_stream::StreamExt as _;
use utoipa::{IntoParams, ToSchema};
use wcdn_core::{
    auth::{Caller, Operation},
    purge::ops,
};
use wcdn_json::purge::{
    Purged, Receipt,
    explain::{Blob, Explanation},
    spared_warning,
};
use wcdn_proto::{Span, pb::admin::v1 as admin};

use crate::server::{
    error::Problem, id::Id, paths::HOME, read, read::LARGE_BODY, request::ApiCall,
    wait::capped_wait,
};

/// Content to purge from every edge. Select the content with `ids`, with `all`, or with file filters such as `vault`
/// and `prefix`. If you set several file filters, a file must match all of them. File filters purge every version of
/// each matching file.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase", default)]
pub(crate) struct Invalidation {
    /// Content to purge, as up to 100,000 Walrus IDs, IPFS CIDs or URLs. You can also identify content by a signed URL,
    /// or by a URL that contains the file's name (`/cdn/n/…`). If several small files are stored together in one blob,
    /// purging one of them purges them all.
    #[schema(example = json!(["AGWKSVxMdoyCHdYpfXRyCPHoE2zdwqTE5-_h4FxKKlc"]))]
    ids: Option<Vec<String>>,
    /// Purge all cached content. Fails with `LAST_COPY_AT_RISK` while edges may hold the last copy of expired files of a
    /// renewing vault. Other purges skip such files.
    all: Option<bool>,
    /// Also purge pinned content. A forced purge does not remove pins, so edges fetch the pinned content again.
    force: bool,
    /// Purge files in this vault (ID or name).
    vault: Option<String>,
    /// Purge files in the vaults of this owner (tenant).
    owner: Option<String>,
    /// Purge files that have this tag, or whose vault has this tag.
    tag: Option<String>,
    /// Purge files whose names start with this prefix.
    prefix: Option<String>,
    /// Purge files whose names match this pattern. "*" matches any characters, and "?" matches one character.
    pattern: Option<String>,
    /// Count the matching blobs without purging them.
    dry_run: bool,
    /// Has no effect. File filters without `vault` or `owner` need no confirmation.
    all_vaults: bool,
    /// Has no effect. A `vault` or `owner` without `tag`, `prefix` or `pattern` needs no confirmation.
    all_files: bool,
}

/// The result of a purge dry run.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Matched {
    /// Number of blobs that would be purged.
    matched: u64,
}

/// How long to wait for a receipt.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct Wait {
    /// How long to wait for the change or file to reach all edges before responding, such as `2s`. The server limits
    /// `wait` to 25 seconds. `wait` is also limited to the server's request timeout (`limits.call_timeout`) minus one
    /// second.
    #[param(value_type = Option<String>, example = "2s")]
    pub(crate) wait: Option<Span>,
}

/// Purge content from every edge
///
/// Responds as soon as the purge is recorded, without waiting for edges to apply it. To see which edges have applied
/// the purge, get its receipt from `GET /purges/{id}`. If purging many files takes longer than 20 seconds, the response
/// has `running: true` and the purge continues in the background.
#[utoipa::path(post, path = "/invalidate", tag = "cache", operation_id = "purge",
    request_body = Invalidation,
    responses((status = 200, body = Matched, description = "Dry run: the number of blobs that would be purged."),
        (status = 202, body = Purged, headers(("location" = String)))))]
pub(crate) async fn invalidate(call: ApiCall, body: Body) -> Result<Response, Problem> {
    let caller = call.admit(Operation::Purge).await?;
    let asked: Invalidation = read::json(&call.head, body, LARGE_BODY).await?;
    let (ids, all) = (asked.ids.unwrap_or_default(), asked.all.unwrap_or(false));
    let of_files = [asked.vault, asked.owner, asked.tag, asked.prefix, asked.pattern];
    let files = ops::selector_from_fields(&ids, all, of_files)?;
    let request = admin::PurgeRequest {
        ids,
        all,
        force: asked.force,
        files,
        dry_run: asked.dry_run,
        all_vaults: asked.all_vaults,
        all_files: asked.all_files,
        ..admin::PurgeRequest::default()
    };
    purge_these(&call, &caller, request).await
}

/// Purge one blob from every edge
#[utoipa::path(delete, path = "/cache/{id}", tag = "cache", operation_id = "purgeOne",
    params(("id" = String, Path, description = "The content's Walrus ID, IPFS CID or percent-encoded URL. \
        You can also identify content by a signed URL, or by a URL that contains the file's name (`/cdn/n/…`)."), Force),
    responses((status = 202, body = Purged, headers(("location" = String)))))]
pub(crate) async fn forget(call: ApiCall, id: Id) -> Result<Response, Problem> {
    let (caller, Force { force }) = call.admit_asking(Operation::Purge).await?;
    let ids = vec![id.read()?];
    purge_these(&call, &caller, admin::PurgeRequest { ids, force, ..Default::default() }).await
}

/// Whether what is pinned is removed, too.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct Force {
    /// Purge the content even if it is pinned.
    #[serde(default)]
    #[param(required = false)]
    force: bool,
}

async fn purge_these(
    call: &ApiCall,
    caller: &Caller,
    request: admin::PurgeRequest,
) -> Result<Response, Problem> {
    let idempotency_token = read::idempotency_key(&call.head.headers)?;
    let request = admin::PurgeRequest { idempotency_token, ..request };
    Ok(purged(call.services.run(caller, request).await?))
}

/// A purge that was made, and where its receipt is; or how much it would remove.
pub(crate) fn purged(done: admin::PurgeResponse) -> Response {
    purged_with_warning(done, None)
}

pub(crate) fn purged_with_warning(done: admin::PurgeResponse, warning: Option<String>) -> Response {
    let matched = done.matched;
    let Some(purge) = done.change else { return Json(Matched { matched }).into_response() };
    let location = format!("{HOME}/purges/{}", purge.id);
    let running = purge.is_running();
    let warnings = Vec::from_iter(warning.into_iter().chain(spared_warning(&purge)));
    let warning = (!warnings.is_empty()).then(|| warnings.join("; "));
    let response = Purged {
        purge: purge.into(),
        matched: Some(matched).filter(|it| *it > 0),
        running,
        warning,
    };
    (StatusCode::ACCEPTED, [(LOCATION, location)], Json(response)).into_response()
}

/// Get a purge receipt
///
/// Shows which edges have applied the purge.
#[utoipa::path(get, path = "/purges/{id}", tag = "cache", operation_id = "getPurge",
    params(("id" = String, Path, description = "Purge ID."), Wait),
    responses((status = 200, body = Receipt)))]
pub(crate) async fn purge(call: ApiCall, id: Id) -> Result<Json<Receipt>, Problem> {
    receipt(call, id).await
}

/// Get a change receipt
///
/// Shows which edges have applied a change, such as a purge, block, pin, origin update or API key update.
#[utoipa::path(get, path = "/changes/{id}", tag = "cache", operation_id = "getReceipt",
    params(("id" = String, Path, description = "Change ID."), Wait),
    responses((status = 200, body = Receipt)))]
pub(crate) async fn change(call: ApiCall, id: Id) -> Result<Json<Receipt>, Problem> {
    receipt(call, id).await
}

async fn receipt(call: ApiCall, id: Id) -> Result<Json<Receipt>, Problem> {
    let (caller, Wait { wait }) = call.admit_asking(Operation::GetReceipt).await?;
    let change_id = id.read()?;
    let wait = capped_wait(wait, call.services.limits.call_timeout);
    let until = Instant::now() + wait;
    let now = admin::GetReceiptRequest { change_id: change_id.clone() };
    let now = call.services.run(&caller, now).await?;
    let mut receipt = now.receipt.unwrap_or_default();
    if receipt.settled || wait.is_zero() {
        return Ok(Json(receipt.into()));
    }
    let request = admin::WatchReceiptRequest { change_id };
    let mut responses = call.services.run(&caller, request).await?;
    while let Ok(Some(next)) = timeout_at(until, responses.next()).await {
        receipt = next?.receipt.unwrap_or_default();
        if receipt.settled {
            break;
        }
    }
    Ok(Json(receipt.into()))
}

/// Get the cache status of a blob
#[utoipa::path(get, path = "/blobs/{id}", tag = "blobs", operation_id = "getBlob",
    params(("id" = String, Path, description = "The content's Walrus ID, IPFS CID or percent-encoded URL. \
        You can also identify content by a signed URL, or by a URL that contains the file's name (`/cdn/n/…`).")),
    responses((status = 200, body = Blob)))]
pub(crate) async fn blob(call: ApiCall, id: Id) -> Result<Json<Blob>, Problem> {
    Ok(Json(explained(call, id).await?.into()))
}

/// Inspect a blob on every live edge
///
/// Shows whether each edge has the blob cached, blocked or pinned.
#[utoipa::path(get, path = "/blobs/{id}/explain", tag = "blobs", operation_id = "explain",
    params(("id" = String, Path, description = "The content's Walrus ID, IPFS CID or percent-encoded URL. \
        You can also identify content by a signed URL, or by a URL that contains the file's name (`/cdn/n/…`).")),
    responses((status = 200, body = Explanation)))]
pub(crate) async fn explain(call: ApiCall, id: Id) -> Result<Json<Explanation>, Problem> {
    Ok(Json(explained(call, id).await?.into()))
}

async fn explained(call: ApiCall, id: Id) -> Result<admin::ExplainResponse, Problem> {
    let caller = call.admit(Operation::Explain).await?;
    let id = id.read()?;
    Ok(call.services.run(&caller, admin::ExplainRequest { id }).await?)
}
