//! The 202 response of requests that append a change to the event log.

use axum::{
    Json,
    response::{IntoResponse, Response},
};
use http::{StatusCode, header::LOCATION};
use serde::Serialize;
use wcdn_json::purge::{Change, Changed};
use wcdn_proto::pb::admin::v1 as admin;

use super::paths::HOME;

/// A change that was made, and where its receipt is.
pub(crate) fn accepted_change_response(change: Option<admin::Change>) -> Response {
    accepted_with(change, |change| Changed { change })
}

/// Returns 202 with the location of a change, and the body that `wrap` builds around it.
pub(crate) fn accepted_with<T: Serialize>(
    change: Option<admin::Change>,
    wrap: impl FnOnce(Change) -> T,
) -> Response {
    let change = change.unwrap_or_default();
    let location = format!("{HOME}/changes/{}", change.id);
    let response = wrap(change.into());
    (StatusCode::ACCEPTED, [(LOCATION, location)], Json(response)).into_response()
}
