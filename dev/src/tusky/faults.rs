//! How a Tusky can be made to misbehave.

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

use super::{account::Account, answer::Trouble};
use crate::standin::faults::Refused;

/// The faults of one account; all of them together, if several are set.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Faults {
    /// Close every connection without an answer.
    pub refuse: bool,
    /// Wait so long before the head.
    pub latency_ms: u64,
    /// Answer everything with this status.
    pub status: Option<u16>,
    /// Have no room left: uploads are 402.
    pub full: bool,
    /// Take files, tell their blob ids, and never bring them to Walrus.
    pub uncertified: bool,
    /// Take so long for each step of a file on its way to Walrus; 300 ms if not given.
    pub step_ms: Option<u64>,
}

/// What no fault touches.
pub(super) fn routes() -> Router<Arc<Account>> {
    let faults = get(shown).put(set).delete(cleared);
    Router::new().route("/_faults", faults).route("/_uploads", delete(forget_uploads))
}

async fn shown(State(account): State<Arc<Account>>) -> Json<Faults> {
    Json(account.faults.lock().clone())
}

/// Takes JSON whatever its `Content-Type`: curl's default is a form's.
async fn set(State(account): State<Arc<Account>>, body: Bytes) -> Response {
    match serde_json::from_slice::<Faults>(&body) {
        Ok(faults) => {
            account.faults.lock().clone_from(&faults);
            Json(faults).into_response()
        }
        Err(error) => (StatusCode::BAD_REQUEST, format!("{error}\n")).into_response(),
    }
}

async fn cleared(State(account): State<Arc<Account>>) -> Json<Faults> {
    *account.faults.lock() = Faults::default();
    Json(Faults::default())
}

/// Loses the sessions of all uploads.
async fn forget_uploads(State(account): State<Arc<Account>>) {
    account.uploads.lock().clear();
}

/// Lets a request misbehave as it should.
pub(super) async fn before(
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
        Some(Ok(status)) => Trouble(status, "injected fault").into_response(),
        Some(Err(_)) => StatusCode::BAD_GATEWAY.into_response(),
        None => next.run(request).await,
    }
}

impl Faults {
    /// How long a file stays as it is on its way to Walrus.
    pub(super) fn step(&self) -> Duration {
        Duration::from_millis(self.step_ms.unwrap_or(300))
    }
}
