//! JWTs (RFC 7519) for publisher requests. Tokens are single-use, so each request gets a new one.

use std::{
    fmt,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use aws_lc_rs::hmac;
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use data_encoding::HEXLOWER_PERMISSIVE;
use http::HeaderValue;
use serde::Serialize;

/// The secret shared with a publisher, as set by its `--jwt-decode-secret`.
///
/// `Debug` output omits the secret.
#[derive(Clone)]
pub struct TokenSecret {
    key: hmac::Key,
    lifetime: Duration,
}

/// An error for a string that is not a valid [`TokenSecret`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "a token secret that starts with 0x must continue with an even number of hexadecimal digits"
)]
pub struct InvalidTokenSecret;

/// The claims of a token, which restrict the upload.
#[derive(Debug, Clone, Default, Serialize)]
pub(super) struct Claims {
    /// Exact number of epochs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) epochs: Option<u32>,
    /// Exact size in bytes. Publishers reject a token that also sets `max_size`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) size: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) max_size: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) send_object_to: Option<String>,
}

#[derive(Serialize)]
struct JwtPayload<'a> {
    /// Issue time in Unix seconds.
    iat: u64,
    exp: u64,
    /// Unique token ID.
    jti: String,
    #[serde(flatten)]
    claims: &'a Claims,
}

/// `{"alg":"HS256","typ":"JWT"}`.
const HEADER: &str = "eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9";

impl TokenSecret {
    /// Parses a secret given as text, or as hexadecimal bytes after `0x`. `lifetime` is the validity of each token, and
    /// must equal the publisher's `--jwt-expiring-sec` if that is set.
    ///
    /// # Errors
    /// [`InvalidTokenSecret`].
    pub fn parse(text: &str, lifetime: Duration) -> Result<Self, InvalidTokenSecret> {
        let bytes = match text.strip_prefix("0x") {
            Some(digits) => decode_hex(digits).ok_or(InvalidTokenSecret)?,
            None => text.as_bytes().to_vec(),
        };
        Ok(Self { key: hmac::Key::new(hmac::HMAC_SHA256, &bytes), lifetime })
    }

    /// Builds an `Authorization` header value with a new token.
    pub(super) fn authorization_header(&self, claims: &Claims) -> HeaderValue {
        let iat = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
        let exp = iat.saturating_add(self.lifetime.as_secs());
        let mut random = [0; 16];
        aws_lc_rs::rand::fill(&mut random).expect("the system has random bytes");
        let token = JwtPayload { iat, exp, jti: URL_SAFE_NO_PAD.encode(random), claims };
        let token = serde_json::to_vec(&token).expect("claims are numbers and texts");
        let text = format!("{HEADER}.{}", URL_SAFE_NO_PAD.encode(token));
        let signed = format!("Bearer {text}.{}", sign_hs256(&self.key, &text));
        let mut value = HeaderValue::try_from(signed).expect("base64url is visible ASCII");
        value.set_sensitive(true);
        value
    }
}

/// Computes the HS256 signature (RFC 7518 §3.2).
fn sign_hs256(key: &hmac::Key, text: &str) -> String {
    URL_SAFE_NO_PAD.encode(hmac::sign(key, text.as_bytes()))
}

fn decode_hex(digits: &str) -> Option<Vec<u8>> {
    HEXLOWER_PERMISSIVE.decode(digits.as_bytes()).ok().filter(|bytes| !bytes.is_empty())
}

impl fmt::Debug for TokenSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TokenSecret(…)")
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    fn secret(text: &str) -> TokenSecret {
        TokenSecret::parse(text, Duration::from_secs(60)).unwrap()
    }

    fn decoded(part: &str) -> Value {
        serde_json::from_slice(&URL_SAFE_NO_PAD.decode(part).unwrap()).unwrap()
    }

    #[test]
    fn the_example_of_the_standard_has_its_signature() {
        // RFC 7515 §A.1.
        let key = "AyM1SysPpbyDfgZld3umj1qzKObwVMkoqQ-EstJQLr_T-1qS0gZH75aKtMN3Yj0iPS4hcgUuTwjAzZr1Z9CAow";
        let key = hmac::Key::new(hmac::HMAC_SHA256, &URL_SAFE_NO_PAD.decode(key).unwrap());
        let text = "eyJ0eXAiOiJKV1QiLA0KICJhbGciOiJIUzI1NiJ9.eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkz\
                    ODAsDQogImh0dHA6Ly9leGFtcGxlLmNvbS9pc19yb290Ijp0cnVlfQ";
        assert_eq!(sign_hs256(&key, text), "dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk");
    }

    #[test]
    fn token_carries_its_claims_and_is_unique() {
        let claims = Claims { epochs: Some(5), size: Some(1 << 33), ..Claims::default() };
        let [one, other] = [0, 1].map(|_| {
            let value = secret("secret").authorization_header(&claims);
            assert!(value.is_sensitive());
            let text = value.to_str().unwrap().strip_prefix("Bearer ").unwrap().to_owned();
            let parts: Vec<&str> = text.split('.').collect();
            assert_eq!(decoded(parts[0]), serde_json::json!({"alg": "HS256", "typ": "JWT"}));
            decoded(parts[1])
        });
        assert_eq!((&one["epochs"], &one["size"]), (&Value::from(5), &Value::from(1_u64 << 33)));
        assert_eq!(one["exp"].as_u64().unwrap() - one["iat"].as_u64().unwrap(), 60);
        assert!(one.get("max_size").is_none() && one.get("send_object_to").is_none());
        assert_ne!(one["jti"], other["jti"]);
    }

    #[test]
    fn a_secret_is_text_or_hexadecimal_digits() {
        let signed = |text: &str| sign_hs256(&secret(text).key, "x");
        assert_eq!(signed("secret"), signed("0x736563726574"));
        for text in ["0x", "0x1", "0xzz", "0x736"] {
            assert!(TokenSecret::parse(text, Duration::ZERO).is_err(), "{text}");
        }
        assert_eq!(format!("{:?}", secret("secret")), "TokenSecret(…)");
    }
}
