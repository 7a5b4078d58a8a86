//! File downloads: open to all in public vaults, and as ciphertext for authenticated clients in encrypted vaults.

use std::sync::Arc;

use axum::{
    Router,
    extract::{Path, State},
    middleware::{from_fn_with_state, map_response},
    response::{IntoResponse, Response},
    routing::get,
};
use http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};
use serde_json::Value;

use super::{
    account::Account,
    auth::is_owner,
    error::{ApiError, render_cdn_error},
    faults,
    resources::{ResourceKind, string_field},
};

/// Builds the router of the v1 CDN.
pub(super) fn router(account: Arc<Account>) -> Router {
    Router::new()
        .route("/{id}", get(download))
        .route_layer(from_fn_with_state(Arc::clone(&account), faults::inject_faults))
        .layer(map_response(render_cdn_error))
        .with_state(account)
}

pub(super) async fn download(
    State(account): State<Arc<Account>>,
    Path(id): Path<String>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let file = account.resources.lock().get(ResourceKind::File, &id)?.clone();
    let is_encrypted = file.contains_key("__encrypted__");
    if is_encrypted && !is_owner(&account, &headers) {
        return Err(ApiError(StatusCode::FORBIDDEN, "you have no access to this file"));
    }
    let bytes = account.contents.lock().get(&id).cloned().ok_or(ApiError::NOT_FOUND)?;
    let mut response = bytes.into_response();
    let mut set_header = |name: HeaderName, value: &str| {
        if let Ok(value) = HeaderValue::from_bytes(value.as_bytes()) {
            response.headers_mut().insert(name, value);
        }
    };
    set_header(header::CONTENT_TYPE, string_field(&file, "mimeType"));
    if is_encrypted {
        let json = |key: &str| file.get(key).map(Value::to_string).unwrap_or_default();
        set_header(
            HeaderName::from_static("encrypted-aes-key"),
            string_field(&file, "encryptedAesKey"),
        );
        set_header(HeaderName::from_static("encrypted-vault-keys"), &json("__keys__"));
        set_header(HeaderName::from_static("chunk-size"), &json("chunkSize"));
    }
    Ok(response)
}
