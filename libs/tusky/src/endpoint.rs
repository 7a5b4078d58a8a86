//! Tusky endpoint URLs, API versions and credentials.

use std::{fmt, str::FromStr};

use http::{HeaderName, HeaderValue, header};
use wcdn_walrus::BaseUrl;

/// The URLs and credentials of a Tusky account. The key grants the owner's access.
#[derive(Debug, Clone)]
pub struct Endpoint {
    /// Base URL of the API: without a path for v1, and with `/v2` for v2.
    pub api: BaseUrl,
    /// Base URL for v1 downloads. Unused by v2, which serves downloads from its API.
    pub cdn: BaseUrl,
    /// API version.
    pub dialect: Dialect,
    /// Credential for the account.
    pub key: Key,
}

/// A Tusky API version. The versions differ in paths, pagination and errors, but share the upload protocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Dialect {
    /// The API based on vaults, served at `api.tusky.io` until March 2026.
    V1,
    /// The API based on volumes, as documented since March 2026.
    V2,
}

/// An error for a string that does not name a [`Dialect`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{text:?} is not a supported Tusky API version; use tusky-v1 or tusky-v2")]
pub struct InvalidDialect {
    text: String,
}

/// An API key or session token.
///
/// `Debug` output omits the secret.
#[derive(Clone)]
pub struct Key {
    name: HeaderName,
    value: HeaderValue,
}

/// An error for a string that is not a valid [`Key`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a Tusky API key must be one line of printable characters")]
pub struct InvalidKey;

const API_KEY_HEADER: HeaderName = HeaderName::from_static("api-key");

impl Key {
    /// Parses an API key. A value that starts with `Bearer ` is a session token, as issued to wallets, and is sent in
    /// the `Authorization` header.
    ///
    /// # Errors
    /// [`InvalidKey`].
    pub fn new(text: &str) -> Result<Self, InvalidKey> {
        let text = text.trim();
        if text.is_empty() || text.contains(|it: char| !it.is_ascii_graphic() && it != ' ') {
            return Err(InvalidKey);
        }
        let name = if text.starts_with("Bearer ") { header::AUTHORIZATION } else { API_KEY_HEADER };
        let mut value = HeaderValue::from_str(text).map_err(|_| InvalidKey)?;
        value.set_sensitive(true);
        Ok(Self { name, value })
    }

    /// Returns the header that authenticates a request.
    pub fn header(&self) -> (HeaderName, HeaderValue) {
        (self.name.clone(), self.value.clone())
    }
}

impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Key(…)")
    }
}

impl Dialect {
    /// Returns the name used in configuration files.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::V1 => "tusky-v1",
            Self::V2 => "tusky-v2",
        }
    }
}

impl FromStr for Dialect {
    type Err = InvalidDialect;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let matched = [Self::V1, Self::V2].into_iter().find(|dialect| dialect.as_str() == text);
        matched.ok_or_else(|| InvalidDialect { text: text.chars().take(60).collect() })
    }
}

impl fmt::Display for Dialect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_goes_into_its_own_header_and_a_session_into_that_of_sessions() {
        for (text, expected, shown) in [
            (" 991f70ab\n", "api-key", "991f70ab"),
            ("Bearer eyJ.x.y", "authorization", "Bearer eyJ.x.y"),
        ] {
            let (name, value) = Key::new(text).unwrap().header();
            assert_eq!((name.as_str(), value.to_str().unwrap()), (expected, shown));
            assert!(value.is_sensitive());
        }
        for text in ["", " ", "two\nlines", "ключ"] {
            assert!(Key::new(text).is_err(), "{text:?}");
        }
    }

    #[test]
    fn key_is_redacted_in_logs() {
        let key = Key::new("tsk_live_secret").unwrap();
        let api: BaseUrl = "https://api.tusky.io/v2".parse().unwrap();
        let endpoint = Endpoint { cdn: api.clone(), api, dialect: Dialect::V2, key };
        assert!(!format!("{endpoint:?}").contains("secret"), "{endpoint:?}");
    }

    #[test]
    fn dialects_have_names() {
        for dialect in [Dialect::V1, Dialect::V2] {
            assert_eq!(dialect.to_string().parse(), Ok(dialect));
        }
        assert!("walrus".parse::<Dialect>().is_err());
    }
}
