//! The gateway's error responses.

use axum::response::{IntoResponse, Response};
use http::StatusCode;

/// An error response: a status and a message.
#[derive(Debug)]
pub(super) struct GatewayError(pub(super) StatusCode, pub(super) String);

impl IntoResponse for GatewayError {
    fn into_response(self) -> Response {
        (self.0, format!("{}\n", self.1)).into_response()
    }
}
