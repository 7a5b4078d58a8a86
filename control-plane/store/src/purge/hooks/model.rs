//! Webhooks that purge: what a hook is, and whether what comes through it is from whom it should be.
//!
//! A hook has a token, which is part of its URL, and a secret, by which each call is signed in the manner
//! of Standard Webhooks: `webhook-signature` is `v1,` and the base64 of HMAC-SHA-256 over
//! `{webhook-id}.{webhook-timestamp}.{body}`. A call that is older or younger than five minutes is refused,
//! and one whose id was seen does nothing again: its change is the one that it made then.

use std::fmt;

use aws_lc_rs::{constant_time::verify_slices_are_equal, hmac};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use http::HeaderMap;
use ipnet::IpNet;
use wcdn_proto::{KeyId, Scope, Scopes};

use crate::{
    base32,
    keys::{
        api_key::{ApiKeyHash, Pepper},
        model::{Key, Settings},
    },
};

/// A hook as it is stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Hook {
    /// As that of a key.
    pub id: KeyId,
    /// Unique.
    pub name: String,
    /// Whether it may purge everything.
    pub all: bool,
    /// Whether it may purge what is pinned.
    pub force: bool,
    /// Unix time in milliseconds; 0 for never.
    pub created_at_ms: u64,
    pub created_by: String,
    pub used_at_ms: u64,
    /// From where, how often, and until when it may be called, as the key that made it.
    pub bounds: Bounds,
}

/// What a hook has of the key that made it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Bounds {
    pub networks: Vec<IpNet>,
    pub per_minute: u32,
    pub expires_at_ms: u64,
}

impl Bounds {
    pub fn of(settings: &Settings) -> Self {
        let Settings { networks, per_minute, expires_at_ms, .. } = settings.clone();
        Self { networks, per_minute, expires_at_ms }
    }
}

/// What is at the end of a hook's URL. `Debug` does not show it.
#[derive(Clone, PartialEq, Eq)]
pub struct Token(String);

/// What secrets of hooks follow from.
#[derive(Clone)]
pub struct Root([u8; 32]);

/// What calls of a hook are signed with.
pub struct Secret([u8; 32]);

/// Digits of a token: 240 bits.
const TOKEN_DIGITS: usize = 48;

/// How far the sender's clock may be off, and how long a call may take, in seconds.
const TOLERANCE: u64 = 5 * 60;

/// Characters of the sender's own id of a call.
const MAX_ID: usize = 100;

/// Signatures that are looked at: more than one while a secret is changed.
const MAX_SIGNATURES: usize = 8;

/// Why a call through a hook is not believed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NotSigned {
    /// A header is not there.
    #[error("the {0} header is missing or is not valid text")]
    Missing(&'static str),
    /// It is too long, or has characters that nobody needs.
    #[error("the webhook-id header must have 1 to {MAX_ID} visible characters")]
    Id,
    /// It is no number.
    #[error("the webhook-timestamp header must be Unix time in seconds")]
    Timestamp,
    /// It is too far from now.
    #[error(
        "the webhook-timestamp header differs from the server's time by {off} s; the maximum is {TOLERANCE} \
         s; check the sender's clock"
    )]
    Stale {
        /// Seconds.
        off: u64,
    },
    /// None fits.
    #[error(
        "no valid signature found; sign \"{{id}}.{{timestamp}}.{{body}}\" with the purge hook's secret"
    )]
    Signature,
}

impl Token {
    /// A new one.
    pub fn generate() -> Self {
        Self(base32::encode(&rand::random::<[u8; 30]>()))
    }

    /// One that came with a call, if it may be one.
    pub fn parse(text: &str) -> Option<Self> {
        let is_one = text.len() == TOKEN_DIGITS && text.bytes().all(|c| c.is_ascii_alphanumeric());
        is_one.then(|| Self(text.to_owned()))
    }

    /// What is stored of it.
    pub fn hash(&self, pepper: &Pepper) -> ApiKeyHash {
        pepper.hash(&format!("hook {}", self.0))
    }

    /// For its owner.
    pub fn expose(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Token(…)")
    }
}

impl Root {
    pub fn new(bytes: [u8; 32]) -> Self {
        Self(bytes)
    }

    /// The secret of a hook.
    pub fn secret(&self, id: &KeyId) -> Secret {
        self.named(id.as_str())
    }

    /// The secret of whatever is called so.
    pub fn named(&self, name: &str) -> Secret {
        Secret(*blake3::keyed_hash(&self.0, name.as_bytes()).as_bytes())
    }
}

impl fmt::Debug for Root {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Root(…)")
    }
}

impl Secret {
    /// For its owner, as Standard Webhooks write it.
    pub fn expose(&self) -> String {
        format!("whsec_{}", STANDARD.encode(self.0))
    }

    /// What a message that is signed with it has for `webhook-signature`.
    pub fn sign(&self, id: &str, timestamp: &str, body: &[u8]) -> String {
        format!("v1,{}", STANDARD.encode(self.tag(id, timestamp, body)))
    }

    fn tag(&self, id: &str, timestamp: &str, body: &[u8]) -> hmac::Tag {
        let mut signing = hmac::Context::with_key(&hmac::Key::new(hmac::HMAC_SHA256, &self.0));
        for part in [id.as_bytes(), b".", timestamp.as_bytes(), b".", body] {
            signing.update(part);
        }
        signing.sign()
    }

    /// Whether a call is signed with it, and recent. Its id, if so.
    ///
    /// # Errors
    /// [`NotSigned`].
    pub fn verify(
        &self,
        headers: &HeaderMap,
        body: &[u8],
        now_s: u64,
    ) -> Result<String, NotSigned> {
        let id = header(headers, "webhook-id")?;
        let timestamp = header(headers, "webhook-timestamp")?;
        let signatures = header(headers, "webhook-signature")?;
        if id.is_empty() || id.len() > MAX_ID || !id.bytes().all(|c| c.is_ascii_graphic()) {
            return Err(NotSigned::Id);
        }
        let is_number = timestamp.bytes().all(|c| c.is_ascii_digit());
        let at = timestamp.parse::<u64>().ok().filter(|_| is_number).ok_or(NotSigned::Timestamp)?;
        let off = at.abs_diff(now_s);
        if off > TOLERANCE {
            return Err(NotSigned::Stale { off });
        }
        let right = self.tag(id, timestamp, body);
        let fits = |text: &str| {
            let tag = text.strip_prefix("v1,").and_then(|text| STANDARD.decode(text).ok());
            tag.is_some_and(|tag| verify_slices_are_equal(right.as_ref(), &tag).is_ok())
        };
        let mut signatures = signatures.split(' ').take(MAX_SIGNATURES);
        if signatures.any(fits) { Ok(id.to_owned()) } else { Err(NotSigned::Signature) }
    }
}

fn header<'a>(headers: &'a HeaderMap, name: &'static str) -> Result<&'a str, NotSigned> {
    let value = headers.get(name).and_then(|value| value.to_str().ok());
    value.ok_or(NotSigned::Missing(name))
}

impl Hook {
    /// What it may do, as a key would.
    pub fn key(&self) -> Key {
        let mut scopes: Scopes = [Scope::CachePurge].into_iter().collect();
        if self.all {
            scopes = [Scope::CachePurge, Scope::CachePurgeAll].into_iter().collect();
        }
        let Bounds { networks, per_minute, expires_at_ms } = self.bounds.clone();
        let settings =
            Settings { scopes, networks, per_minute, expires_at_ms, ..Settings::unrestricted() };
        Key::of_hook(self.id.clone(), &self.name, settings)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const NOW: u64 = 1_700_000_000;

    fn secret() -> Secret {
        Root::new([7; 32]).secret(&"0123456789".parse().unwrap())
    }

    fn signed(secret: &Secret, id: &str, at: &str, body: &[u8]) -> HeaderMap {
        let key = hmac::Key::new(hmac::HMAC_SHA256, &secret.0);
        let tag = hmac::sign(&key, &[id.as_bytes(), b".", at.as_bytes(), b".", body].concat());
        let mut headers = HeaderMap::new();
        headers.insert("webhook-id", id.parse().unwrap());
        headers.insert("webhook-timestamp", at.parse().unwrap());
        let signature = format!("v0,x v1,{}", STANDARD.encode(tag));
        headers.insert("webhook-signature", signature.parse().unwrap());
        headers
    }

    #[test]
    fn the_example_of_standard_webhooks_is_verified() {
        // https://github.com/standard-webhooks/standard-webhooks: secret, message and signature.
        let bytes = STANDARD.decode("MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw").unwrap();
        let key = hmac::Key::new(hmac::HMAC_SHA256, &bytes);
        let message = b"msg_p5jXN8AQM9LWM0D4loKWxJek.1614265330.{\"test\": 2432232314}";
        let tag = STANDARD.decode("g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=").unwrap();
        assert!(hmac::verify(&key, message, &tag).is_ok());
    }

    #[test]
    fn only_signed_and_recent_calls_are_accepted() {
        let secret = secret();
        let verify = |headers: &HeaderMap, body: &[u8]| secret.verify(headers, body, NOW);
        let good = signed(&secret, "msg_1", "1700000299", b"{}");
        assert_eq!(verify(&good, b"{}"), Ok("msg_1".to_owned()));
        assert_eq!(verify(&good, b"{} "), Err(NotSigned::Signature));
        for (at, off) in [("1700000301", 301), ("1699999699", 301)] {
            let stale = signed(&secret, "msg_1", at, b"{}");
            assert_eq!(verify(&stale, b"{}"), Err(NotSigned::Stale { off }));
        }
        let other = Root::new([8; 32]).secret(&"0123456789".parse().unwrap());
        let foreign = signed(&other, "msg_1", "1700000000", b"{}");
        assert_eq!(verify(&foreign, b"{}"), Err(NotSigned::Signature));
        let mut none = good.clone();
        none.remove("webhook-id");
        assert_eq!(verify(&none, b"{}"), Err(NotSigned::Missing("webhook-id")));
        let signs = signed(&secret, "msg_1", "+1700000000", b"{}");
        assert_eq!(verify(&signs, b"{}"), Err(NotSigned::Timestamp));
    }

    proptest! {
        #[test]
        fn arbitrary_headers_never_verify(
            id in "[ -~]{0,120}", at: String, signatures in "[ -~]{0,80}",
        ) {
            let mut headers = HeaderMap::new();
            for (name, value) in
                [("webhook-id", &id), ("webhook-timestamp", &at), ("webhook-signature", &signatures)]
            {
                if let Ok(value) = value.parse() {
                    headers.insert(name, value);
                }
            }
            prop_assert!(secret().verify(&headers, b"", NOW).is_err());
        }

        #[test]
        fn any_accepted_token_round_trips(text: String) {
            prop_assert!(Token::parse(&text).is_none_or(|token| token.expose() == text));
        }
    }
}
