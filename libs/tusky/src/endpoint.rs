//! Where Tusky answers, and what it lets in.

use std::{fmt, str::FromStr};

use http::{HeaderName, HeaderValue, header};
use wcdn_walrus::BaseUrl;

/// An account at a Tusky: whoever has its key is its owner.
#[derive(Debug, Clone)]
pub struct Endpoint {
    /// The API, without a path in the first dialect, and with `/v2` in the second.
    pub api: BaseUrl,
    /// Where the first dialect has contents. The second has them at its API, and this is not asked.
    pub cdn: BaseUrl,
    /// How it speaks.
    pub dialect: Dialect,
    /// What the account is opened with.
    pub key: Key,
}

/// How a Tusky speaks. The two have paths, pages and errors of their own, and uploads in common.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Dialect {
    /// Vaults, at `api.tusky.io` until March 2026.
    V1,
    /// Volumes, as documented since then.
    V2,
}

/// A text that names no [`Dialect`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{text:?} is not a supported Tusky API version; use tusky-v1 or tusky-v2")]
pub struct InvalidDialect {
    text: String,
}

/// A key of an account, or the token of a session.
///
/// `Debug` does not show it.
#[derive(Clone)]
pub struct Key {
    name: HeaderName,
    value: HeaderValue,
}

/// A text that is no [`Key`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a Tusky API key must be one line of printable characters")]
pub struct InvalidKey;

const API_KEY: HeaderName = HeaderName::from_static("api-key");

impl Key {
    /// Reads a key as Tusky shows it. What begins with `Bearer ` is the token of a session, as wallets have one, and
    /// goes where those go.
    ///
    /// # Errors
    /// [`InvalidKey`].
    pub fn new(text: &str) -> Result<Self, InvalidKey> {
        let text = text.trim();
        if text.is_empty() || text.contains(|it: char| !it.is_ascii_graphic() && it != ' ') {
            return Err(InvalidKey);
        }
        let name = if text.starts_with("Bearer ") { header::AUTHORIZATION } else { API_KEY };
        let mut value = HeaderValue::from_str(text).map_err(|_| InvalidKey)?;
        value.set_sensitive(true);
        Ok(Self { name, value })
    }

    /// What a request shows it by.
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
    /// Its name in configurations.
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
        let known = [Self::V1, Self::V2].into_iter().find(|dialect| dialect.as_str() == text);
        known.ok_or_else(|| InvalidDialect { text: text.chars().take(60).collect() })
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
    fn nobody_reads_a_key_in_a_log() {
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
