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

pub use super::fault_settings::Faults;
use super::{account::Account, error::ApiError};
use crate::standin::faults::Refused;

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
