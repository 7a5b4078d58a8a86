//! Error response formats of each API version.

use axum::{
    Json,
    response::{IntoResponse, Response},
};
use http::StatusCode;
use serde_json::{Value, json};

/// An error response. A middleware renders it in the format of the API version.
#[derive(Debug, Clone, Copy)]
pub(super) struct ApiError(pub(super) StatusCode, pub(super) &'static str);

/// The result of a JSON handler.
pub(super) type JsonResult = Result<Json<Value>, ApiError>;

impl ApiError {
    pub(super) const NOT_FOUND: Self = Self(StatusCode::NOT_FOUND, "not found");
    pub(super) const QUOTA_EXCEEDED: Self =
        Self(StatusCode::PAYMENT_REQUIRED, "not enough storage");

    pub(super) fn bad_request(message: &'static str) -> Self {
        Self(StatusCode::BAD_REQUEST, message)
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let mut response = self.0.into_response();
        response.extensions_mut().insert(self);
        response
    }
}

/// Renders errors in the v1 API format.
pub(super) async fn render_v1_error(response: Response) -> Response {
    render_error(response, |_, message| json!({"msg": message}))
}

/// Renders errors in the v1 CDN format.
pub(super) async fn render_cdn_error(response: Response) -> Response {
    render_error(response, |_, message| json!({"message": message}))
}

/// Renders errors in the v2 format, and adds rate limit headers to every response.
pub(super) async fn render_v2_error(response: Response) -> Response {
    let mut response = render_error(response, |status, message| {
        let code = match status.as_u16() {
            401 => "UNAUTHORIZED",
            402 => "INSUFFICIENT_BALANCE",
            403 => "FORBIDDEN",
            404 => "NOT_FOUND",
            409 => "CONFLICT",
            429 => "RATE_LIMIT_EXCEEDED",
            _ => "VALIDATION_ERROR",
        };
        json!({"error": {"code": code, "message": message}})
    });
    let reset = std::time::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs() + 60;
    let limits = [("x-ratelimit-limit", 1_000), ("x-ratelimit-remaining", 999)];
    for (name, value) in limits.into_iter().chain([("x-ratelimit-reset", reset)]) {
        response.headers_mut().insert(name, value.into());
    }
    response
}

fn render_error(response: Response, to_json: fn(StatusCode, &str) -> Value) -> Response {
    match response.extensions().get::<ApiError>() {
        Some(ApiError(status, message)) => {
            (*status, Json(to_json(*status, message))).into_response()
        }
        None => response,
    }
}
