//! What is pinned.

use axum::{Json, body::Body, response::Response};
use wcdn_core::{auth::Operation, fleet::ops::pins, refusal::Refusal};
use wcdn_json::{
    Page,
    fleet::pins::{NewPin, Pin},
    purge::Changed,
};
use wcdn_proto::pb::admin::v1::{self as admin, PinState};

use crate::server::{
    accepted::accepted_change_response, error::Problem, id::Id, read, read::list_query,
    request::ApiCall,
};

list_query! {
    /// Which pins.
    pub(crate) struct PinsQuery {
        /// Filter by pin state: "requested" (not started), "filling" (being fetched), "held" (cached), "degraded" (copies
        /// missing) or `over_budget` (not enough memory).
        #[serde(default)]
        #[param(required = false)]
        state: String,
    }
}

/// List pins
#[utoipa::path(get, path = "/pins", tag = "pins", operation_id = "listPins", params(PinsQuery),
    responses((status = 200, body = Page<Pin>)))]
pub(crate) async fn list(call: ApiCall) -> Result<Json<Page<Pin>>, Problem> {
    let (caller, query) = call.admit_asking::<PinsQuery>(Operation::ListPins).await?;
    let name = format!("PIN_STATE_{}", query.state.to_ascii_uppercase());
    let state = match query.state.is_empty() {
        true => PinState::Unspecified,
        false => PinState::from_str_name(&name)
            .filter(|it| *it != PinState::Unspecified)
            .ok_or_else(|| {
                let shown: String = query.state.chars().take(40).collect();
                let problem =
                    format!("is {shown:?}; use requested, filling, held, degraded or over_budget");
                Refusal::invalid("state", problem)
            })?,
    };
    let request = admin::ListPinsRequest {
        page_size: query.limit.0,
        page_token: query.cursor,
        state: state.into(),
    };
    let list = call.services.run(&caller, request).await?;
    Ok(Json(Page::new(list.pins, list.next_page_token)))
}

/// Pin a blob
///
/// Keeps the blob cached in every region.
#[utoipa::path(put, path = "/pins/{id}", tag = "pins", operation_id = "pin",
    params(("id" = String, Path, description = "The content's Walrus ID or percent-encoded URL. \
        You can also identify content by a signed URL, or by a URL that contains the file's name (`/cdn/n/…`).")),
    request_body(content = Option<NewPin>),
    responses((status = 202, body = Changed, headers(("location" = String)))))]
pub(crate) async fn pin(call: ApiCall, id: Id, body: Body) -> Result<Response, Problem> {
    let caller = call.admit(Operation::Pin).await?;
    let id = id.read()?;
    let NewPin { note } = read::json_or_nothing(&call.head, body).await?;
    let idempotency_token = read::idempotency_key(&call.head.headers)?;
    let request = admin::PinRequest { ids: vec![id], note, idempotency_token };
    let done = call.services.run(&caller, request).await?;
    Ok(accepted_change_response(done.change))
}

/// Get the status of a pin
#[utoipa::path(get, path = "/pins/{id}", tag = "pins", operation_id = "getPin",
    params(("id" = String, Path, description = "The content's Walrus ID or percent-encoded URL. \
        You can also identify content by a signed URL, or by a URL that contains the file's name (`/cdn/n/…`).")),
    responses((status = 200, body = Pin)))]
pub(crate) async fn get(call: ApiCall, id: Id) -> Result<Json<Pin>, Problem> {
    let caller = call.admit(Operation::ListPins).await?;
    let id = id.read()?;
    let pin =
        pins::get(&call.services.records, &call.services.nodes, &call.services.urls, &caller, &id)
            .await?;
    Ok(Json(pin.into()))
}

/// Unpin a blob
///
/// An unpinned blob can be evicted from the cache like any other content.
#[utoipa::path(delete, path = "/pins/{id}", tag = "pins", operation_id = "unpin",
    params(("id" = String, Path, description = "The content's Walrus ID or percent-encoded URL. \
        You can also identify content by a signed URL, or by a URL that contains the file's name (`/cdn/n/…`).")),
    responses((status = 202, body = Changed, headers(("location" = String)))))]
pub(crate) async fn unpin(call: ApiCall, id: Id) -> Result<Response, Problem> {
    let caller = call.admit(Operation::Unpin).await?;
    let id = id.read()?;
    let idempotency_token = read::idempotency_key(&call.head.headers)?;
    let request = admin::UnpinRequest { ids: vec![id], idempotency_token };
    let done = call.services.run(&caller, request).await?;
    Ok(accepted_change_response(done.change))
}
