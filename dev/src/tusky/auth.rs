//! Authentication by API key or by a wallet's signed challenge.

use std::sync::Arc;

use axum::{
    Json, Router,
    extract::{Request, State},
    middleware::Next,
    response::{IntoResponse, Response},
    routing::post,
};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use http::{HeaderMap, StatusCode, header};
use serde_json::{Value, json};

use super::{
    account::{Account, OWNER_ADDRESS},
    error::{ApiError, JsonResult},
    resources::new_id,
};

/// Returns the sign-in routes for wallets and third-party accounts. Signatures are not verified; every signer is the
/// owner.
pub(super) fn routes() -> Router<Arc<Account>> {
    Router::new()
        .route("/auth/create-challenge", post(create_challenge))
        .route("/auth/verify-challenge", post(verify_challenge))
        .route("/auth/token", post(issue_token))
}

async fn create_challenge() -> Json<Value> {
    Json(json!({"nonce": new_id()}))
}

async fn verify_challenge(
    State(account): State<Arc<Account>>,
    Json(signed): Json<Value>,
) -> JsonResult {
    match signed["signature"].as_str() {
        Some(signature) if !signature.is_empty() => {
            Ok(Json(json!({"idToken": create_session_token(&account)})))
        }
        _ => Err(ApiError(StatusCode::UNAUTHORIZED, "invalid signature")),
    }
}

async fn issue_token(
    State(account): State<Arc<Account>>,
    Json(request): Json<Value>,
) -> JsonResult {
    if !["code", "refreshToken"].iter().any(|grant| request["grantType"] == *grant) {
        return Err(ApiError::bad_request("unknown grant type"));
    }
    let (id, access, refresh) = (create_session_token(&account), new_id(), new_id());
    Ok(Json(json!({"idToken": id, "accessToken": access, "refreshToken": refresh})))
}

/// Creates a session token in JWT form, because clients read the expiry from its claims.
fn create_session_token(account: &Account) -> String {
    let expires_at = std::time::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs() + 3_600;
    let part = |json: Value| URL_SAFE_NO_PAD.encode(json.to_string());
    let (head, claims) = (json!({"alg": "none"}), json!({"sub": OWNER_ADDRESS, "exp": expires_at}));
    let token = format!("{}.{}.{}", part(head), part(claims), new_id());
    account.sessions.lock().insert(token.clone());
    token
}

/// Rejects requests without valid credentials.
pub(super) async fn require_auth(
    State(account): State<Arc<Account>>,
    request: Request,
    next: Next,
) -> Response {
    if is_owner(&account, request.headers()) {
        next.run(request).await
    } else {
        ApiError(StatusCode::UNAUTHORIZED, "invalid API key").into_response()
    }
}

/// Returns whether a request has a valid API key or session token.
pub(super) fn is_owner(account: &Account, headers: &HeaderMap) -> bool {
    let text = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
    let session = text(header::AUTHORIZATION.as_str()).and_then(|it| it.strip_prefix("Bearer "));
    text("api-key").is_some_and(|key| account.has_key(key))
        || session.is_some_and(|token| account.sessions.lock().contains(token))
}
