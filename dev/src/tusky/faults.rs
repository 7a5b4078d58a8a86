//! Fault injection for the Tusky simulator.

use std::{sync::Arc, time::Duration};

use axum::{
    Json, Router,
    body::Body,
    extract::{Request, State},
    middleware::Next,
    response::{IntoResponse, Response},
    routing::{delete, get},
};
use bytes::Bytes;
use http::StatusCode;
use serde::{Deserialize, Serialize};

use super::{account::Account, error::ApiError};
use crate::standin::faults::Refused;

/// The faults of one account. All faults that are set apply together.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Faults {
    /// Close every connection without a response.
    pub refuse: bool,
    /// Delay before the response headers, in milliseconds.
    pub latency_ms: u64,
    /// Return this status for every request.
    pub status: Option<u16>,
    /// Reject uploads with 402, as if the quota were exhausted.
    pub full: bool,
    /// Accept files and report their blob IDs, but never store them on Walrus.
    pub uncertified: bool,
    /// Duration of each step in storing a file on Walrus, in milliseconds. Defaults to 300.
    pub step_ms: Option<u64>,
}

/// Returns the control routes, which faults do not affect.
pub(super) fn routes() -> Router<Arc<Account>> {
    let faults = get(get_faults).put(set_faults).delete(clear_faults);
    Router::new().route("/_faults", faults).route("/_uploads", delete(forget_uploads))
}

async fn get_faults(State(account): State<Arc<Account>>) -> Json<Faults> {
    Json(account.faults.lock().clone())
}

/// Sets the faults. Accepts JSON with any `Content-Type`, because curl defaults to a form type.
async fn set_faults(State(account): State<Arc<Account>>, body: Bytes) -> Response {
    match serde_json::from_slice::<Faults>(&body) {
        Ok(faults) => {
            account.faults.lock().clone_from(&faults);
            Json(faults).into_response()
        }
        Err(error) => (StatusCode::BAD_REQUEST, format!("{error}\n")).into_response(),
    }
}

async fn clear_faults(State(account): State<Arc<Account>>) -> Json<Faults> {
    *account.faults.lock() = Faults::default();
    Json(Faults::default())
}

/// Drops all upload sessions.
async fn forget_uploads(State(account): State<Arc<Account>>) {
    account.uploads.lock().clear();
}

/// Applies the configured faults to a request.
pub(super) async fn inject_faults(
    State(account): State<Arc<Account>>,
    request: Request,
    next: Next,
) -> Response {
    let faults = account.faults.lock().clone();
    tokio::time::sleep(Duration::from_millis(faults.latency_ms)).await;
    if faults.refuse {
        let mut response = Response::new(Body::empty());
        response.extensions_mut().insert(Refused);
        return response;
    }
    match faults.status.map(StatusCode::from_u16) {
        Some(Ok(status)) => ApiError(status, "injected fault").into_response(),
        Some(Err(_)) => StatusCode::BAD_GATEWAY.into_response(),
        None => next.run(request).await,
    }
}

impl Faults {
    /// Returns the duration of each step in storing a file on Walrus.
    pub(super) fn storage_step_delay(&self) -> Duration {
        Duration::from_millis(self.step_ms.unwrap_or(300))
    }
}
