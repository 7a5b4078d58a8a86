//! Errors from the Tusky API.

use std::{
    borrow::Cow,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use http::{HeaderMap, StatusCode};
use serde_json::Value;
use wcdn_types::parse_retry_after;
use wcdn_walrus::{Outage, Unanswered};

/// An error from a Tusky request.
#[derive(Debug, thiserror::Error)]
pub enum TuskyError {
    /// The connection failed, or dropped before the response headers arrived.
    #[error("cannot connect to Tusky")]
    Connect {
        /// The underlying error.
        #[source]
        cause: Unanswered,
    },
    /// 400, 405 or 422: the request is malformed or not allowed.
    #[error("Tusky rejected the request: {message}")]
    BadRequest {
        /// Tusky's error message.
        message: String,
    },
    /// 401: the key is unknown, revoked, or has expired.
    #[error("Tusky rejected the API key: {message}")]
    Key {
        /// Tusky's error message.
        message: String,
    },
    /// 402: the account is out of storage or funds.
    #[error("the Tusky account has reached its quota: {message}")]
    Quota {
        /// Tusky's error message.
        message: String,
    },
    /// 403: the key does not permit this.
    #[error("the Tusky API key does not have permission for this request: {message}")]
    Forbidden {
        /// Tusky's error message.
        message: String,
    },
    /// 404 or 410.
    #[error("Tusky could not find the requested resource")]
    NotFound,
    /// 409 or 423: the resource is in a conflicting state, or locked by another request.
    #[error("Tusky reported a conflict: {message}")]
    Conflict {
        /// Tusky's error message.
        message: String,
    },
    /// 413, or detected before sending: the file exceeds Tusky's size limit.
    #[error("the file exceeds Tusky's size limit")]
    TooLarge,
    /// Detected before sending: Tusky does not accept empty files.
    #[error("Tusky does not accept empty files")]
    Empty,
    /// 429: the rate limit or the plan's request quota was exceeded.
    #[error("Tusky's rate limit was exceeded")]
    TooManyRequests {
        /// Time to wait before retrying, if the response states it.
        retry_after: Option<Duration>,
    },
    /// 500 to 599: Tusky, or a proxy in front of it, failed.
    #[error("Tusky failed with {status}: {message}")]
    Failing {
        /// The status.
        status: StatusCode,
        /// Tusky's error message.
        message: String,
    },
    /// Any other status.
    #[error("Tusky returned {status}")]
    Unexpected {
        /// The status.
        status: StatusCode,
    },
    /// The request timed out.
    #[error("Tusky did not respond within {} s", waited.as_secs())]
    Silent {
        /// The timeout that elapsed.
        waited: Duration,
    },
    /// Tusky lost the upload and its data. A new upload must start from the first byte.
    #[error("Tusky lost the upload session")]
    SessionLost,
    /// The response is invalid.
    #[error("invalid response from Tusky: {why}")]
    Answer {
        /// Description of the problem.
        why: &'static str,
    },
}

/// Maximum number of characters kept from an error message.
const MAX_MESSAGE_LEN: usize = 200;

impl TuskyError {
    /// Converts an unsuccessful response to an error.
    pub(crate) fn from_parts(status: StatusCode, headers: &HeaderMap, body: &[u8]) -> Self {
        let message = extract_message(body);
        match status.as_u16() {
            400 | 405 | 422 => Self::BadRequest { message },
            401 => Self::Key { message },
            402 => Self::Quota { message },
            403 => Self::Forbidden { message },
            404 | 410 => Self::NotFound,
            409 | 423 => Self::Conflict { message },
            413 => Self::TooLarge,
            429 => {
                Self::TooManyRequests { retry_after: parse_retry_delay(headers, SystemTime::now()) }
            }
            500..=599 => Self::Failing { status, message },
            _ => Self::Unexpected { status },
        }
    }

    /// Returns whether an upload can resume after this error, from the offset that Tusky reports.
    pub(crate) fn is_resumable(&self) -> bool {
        matches!(
            self,
            Self::Connect { .. }
                | Self::Conflict { .. }
                | Self::Failing { .. }
                | Self::NotFound
                | Self::Answer { .. }
        )
    }

    /// Returns whether a retry may succeed without intervention.
    pub fn may_succeed_later(&self) -> bool {
        matches!(
            self,
            Self::Connect { .. }
                | Self::Silent { .. }
                | Self::Conflict { .. }
                | Self::TooManyRequests { .. }
                | Self::Failing { .. }
                | Self::SessionLost
        )
    }

    /// Returns the retry delay that Tusky requested.
    pub fn retry_after(&self) -> Option<Duration> {
        match self {
            Self::TooManyRequests { retry_after } => *retry_after,
            _ => None,
        }
    }

    /// Returns the kind of connection failure, if this is one.
    pub fn outage(&self) -> Option<Outage> {
        match self {
            Self::Connect { cause } => Some(Outage::of(cause)),
            _ => None,
        }
    }
}

/// Extracts the error message: `msg` in v1, `message` at the v1 CDN, `error.message` in v2, or else the raw body.
/// Replaces control characters, including newlines and NUL, which databases reject.
fn extract_message(body: &[u8]) -> String {
    let json: Value = serde_json::from_slice(body).unwrap_or_default();
    let field = ["/msg", "/message", "/error/message"].into_iter().find_map(|at| json.pointer(at));
    let text = match field.and_then(Value::as_str) {
        Some(field) => Cow::Borrowed(field),
        None => String::from_utf8_lossy(body),
    };
    let sanitized = text.trim().chars().map(|it| if it.is_control() { ' ' } else { it });
    sanitized.take(MAX_MESSAGE_LEN).collect()
}

/// Reads the retry delay from `Retry-After`, or else from the Unix time at which the rate limit resets.
fn parse_retry_delay(headers: &HeaderMap, now: SystemTime) -> Option<Duration> {
    parse_retry_after(headers, now).or_else(|| {
        let reset = headers.get("x-ratelimit-reset")?.to_str().ok()?.trim().parse().ok()?;
        let now = now.duration_since(UNIX_EPOCH).ok()?;
        Some(Duration::from_secs(reset).saturating_sub(now))
    })
}

#[cfg(test)]
mod tests {
    use http::{HeaderValue, header};

    use super::*;

    fn told(status: u16, body: &str) -> TuskyError {
        let status = StatusCode::from_u16(status).unwrap();
        TuskyError::from_parts(status, &HeaderMap::new(), body.as_bytes())
    }

    #[test]
    fn message_is_extracted_from_all_three_error_formats() {
        for body in [
            r#"{"msg":"no room"}"#,
            r#"{"message":"no room"}"#,
            r#"{"error":{"code":"INSUFFICIENT_BALANCE","message":"no room"}}"#,
            "no room\n",
        ] {
            assert_eq!(extract_message(body.as_bytes()), "no room", "{body}");
            let is_quota =
                matches!(told(402, body), TuskyError::Quota { message } if message == "no room");
            assert!(is_quota, "{body}");
        }
        assert_eq!(extract_message("é".repeat(300).as_bytes()).chars().count(), MAX_MESSAGE_LEN);
        assert_eq!(extract_message(br#"{"msg":"no\u0000room\nleft"}"#), "no room left");
    }

    #[test]
    fn errors_that_need_an_operator_are_not_transient() {
        for status in [400, 401, 402, 403, 404, 405, 413, 422] {
            assert!(!told(status, "").may_succeed_later(), "{status}");
        }
        for status in [409, 423, 429, 500, 502, 503, 504] {
            assert!(told(status, "").may_succeed_later(), "{status}");
        }
    }

    #[test]
    fn retry_delay_comes_from_retry_after_or_the_rate_limit_reset() {
        let now = UNIX_EPOCH + Duration::from_secs(1_000);
        let mut headers = HeaderMap::new();
        assert_eq!(parse_retry_delay(&headers, now), None);
        headers.insert("x-ratelimit-reset", HeaderValue::from_static("1030"));
        assert_eq!(parse_retry_delay(&headers, now), Some(Duration::from_secs(30)));
        headers.insert(header::RETRY_AFTER, HeaderValue::from_static("7"));
        assert_eq!(parse_retry_delay(&headers, now), Some(Duration::from_secs(7)));
    }
}
