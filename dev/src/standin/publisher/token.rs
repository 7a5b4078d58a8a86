//! Publisher authentication: either open access, or JWTs signed with the publisher's secret.

use std::{
    collections::HashSet,
    time::{SystemTime, UNIX_EPOCH},
};

use aws_lc_rs::hmac;
use axum::response::{IntoResponse, Response};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use http::{HeaderMap, StatusCode, header};
use parking_lot::Mutex;
use serde::{Deserialize, de::DeserializeOwned};

use super::Parameters;
use crate::standin::{
    Daemon,
    answer::{Aip, Refusal, internal},
};

/// IDs of used tokens. Each token is single-use for the life of the process.
#[derive(Debug, Default)]
pub(super) struct UsedTokens {
    used: Mutex<HashSet<String>>,
}

/// The claims of a JWT, which restrict the upload.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Claims {
    exp: Option<u64>,
    jti: Option<String>,
    epochs: Option<u32>,
    max_epochs: Option<u32>,
    size: Option<u64>,
    max_size: Option<u64>,
    send_object_to: Option<String>,
    /// Whether the claims are checked against the request.
    #[serde(skip)]
    is_compared: bool,
}

#[derive(Deserialize)]
struct JwtHeader {
    alg: String,
}

const INVALID_TOKEN: Aip = precondition_error("INVALID_TOKEN", "the token cannot be read");
const INCONSISTENT_CLAIMS_ERROR: Aip =
    precondition_error("INCONSISTENT_TOKEN", "the token has both an exact value and a maximum");
const INVALID_EPOCHS: Aip = precondition_error("INVALID_EPOCHS", "the token is for other epochs");
const INVALID_SIZE: Aip = precondition_error("INVALID_SIZE", "the token is for another size");
const INVALID_OWNER: Aip =
    precondition_error("INVALID_SEND_OBJECT_TO", "the token is for another owner of the object");
const INVALID_SIGNATURE: Aip = Aip {
    status: StatusCode::UNAUTHORIZED,
    word: "UNAUTHENTICATED",
    ..precondition_error("INVALID_SIGNATURE", "the signature of the token is invalid")
};
const TOKEN_EXPIRED_ERROR: Aip = Aip {
    status: StatusCode::GATEWAY_TIMEOUT,
    word: "DEADLINE_EXCEEDED",
    ..precondition_error("EXPIRED_SIGNATURE", "the token has expired")
};
const TOKEN_REUSED_ERROR: Aip = Aip {
    status: StatusCode::TOO_MANY_REQUESTS,
    word: "RESOURCE_EXHAUSTED",
    ..precondition_error("TOKEN_ALREADY_USED", "the token was used before")
};

const fn precondition_error(reason: &'static str, message: &'static str) -> Aip {
    Aip {
        status: StatusCode::BAD_REQUEST,
        word: "FAILED_PRECONDITION",
        reason,
        domain: "auth.publisher.walrus.space",
        message,
    }
}

impl Daemon {
    /// Validates a request's token. The token is consumed even if the request is later rejected.
    ///
    /// # Errors
    /// Returns the error response for a missing or invalid token.
    pub(super) fn authenticate(&self, headers: &HeaderMap) -> Result<Claims, Refusal> {
        let faults = self.faults.lock().clone();
        let value = headers.get(header::AUTHORIZATION).and_then(|value| value.to_str().ok());
        let token = value.and_then(|value| value.strip_prefix("Bearer "));
        let Some(secret) = &faults.jwt_secret else {
            // The token is parsed even without a secret, and a malformed one is an error.
            return match token.map(parse_claims) {
                Some(None) => Err(internal().into()),
                Some(Some(_)) | None => Ok(Claims::default()),
            };
        };
        let Some(token) = token else { return Err(missing_token_error().into()) };
        let (text, signature) = token.rsplit_once('.').ok_or(INVALID_TOKEN)?;
        let claims = parse_claims(token).ok_or(INVALID_TOKEN)?;
        let key = hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes());
        let signature = URL_SAFE_NO_PAD.decode(signature).map_err(|_| INVALID_SIGNATURE)?;
        hmac::verify(&key, text.as_bytes(), &signature).map_err(|_| INVALID_SIGNATURE)?;
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
        if claims.exp.ok_or(INVALID_TOKEN)? < now {
            return Err(TOKEN_EXPIRED_ERROR.into());
        }
        let token_id = claims.jti.clone().ok_or(INVALID_TOKEN)?;
        if !self.memory.tokens.used.lock().insert(token_id) {
            return Err(TOKEN_REUSED_ERROR.into());
        }
        Ok(Claims { is_compared: faults.jwt_verify, ..claims })
    }
}

impl Claims {
    /// Checks a request against the claims, if that check is enabled.
    ///
    /// # Errors
    /// Returns the error response for the first claim that does not match.
    pub(super) fn check_request(
        &self,
        parameters: &Parameters,
        length: usize,
    ) -> Result<(), Refusal> {
        if !self.is_compared {
            return Ok(());
        }
        let Self { epochs, max_epochs, size, max_size, send_object_to, .. } = self;
        let (requested_epochs, length) = (parameters.epochs, length as u64);
        if (epochs.is_some() && max_epochs.is_some()) || (size.is_some() && max_size.is_some()) {
            return Err(INCONSISTENT_CLAIMS_ERROR.into());
        }
        if epochs.is_some_and(|it| requested_epochs != it)
            || max_epochs.is_some_and(|max| requested_epochs > max)
        {
            return Err(INVALID_EPOCHS.into());
        }
        if size.is_some_and(|it| length != it) || max_size.is_some_and(|max| length > max) {
            return Err(INVALID_SIZE.into());
        }
        if send_object_to.is_some() && *send_object_to != parameters.send_object_to {
            return Err(INVALID_OWNER.into());
        }
        Ok(())
    }
}

/// Parses a token's claims without verifying its signature.
fn parse_claims(token: &str) -> Option<Claims> {
    let mut parts = token.split('.');
    let header: JwtHeader = decode_segment(parts.next()?)?;
    let claims = decode_segment(parts.next()?)?;
    let has_three_parts = parts.next().is_some() && parts.next().is_none();
    (has_three_parts && header.alg == "HS256").then_some(claims)
}

fn decode_segment<T: DeserializeOwned>(text: &str) -> Option<T> {
    serde_json::from_slice(&URL_SAFE_NO_PAD.decode(text).ok()?).ok()
}

/// Returns the error that the real publisher's header library gives for a missing token.
fn missing_token_error() -> Response {
    let text = "Header of type `authorization` was missing";
    (StatusCode::BAD_REQUEST, text).into_response()
}
