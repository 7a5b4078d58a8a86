//! X25519 age keys, which every age implementation supports.
//!
//! The library prefers post-quantum keys, but most installed versions of the `age` program cannot decrypt files
//! encrypted to those.
#![expect(deprecated, reason = "see above")]

use std::{fmt, str::FromStr};

use age::{secrecy::ExposeSecret as _, x25519};

/// An age private key, which decrypts data sealed to its public key.
#[derive(Clone)]
pub(crate) struct PrivateKey(x25519::Identity);

/// An age public key (recipient).
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct PublicKey(String);

/// The error for text that is not a valid key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("invalid age key: a public key starts with age1, and a private key with AGE-SECRET-KEY-1")]
pub(crate) struct ParseAgeKeyError;

impl PrivateKey {
    /// Generates a random key.
    pub(crate) fn generate() -> Self {
        Self(x25519::Identity::generate())
    }

    /// Returns the secret key in the `age` program's text format.
    pub(crate) fn expose_secret_text(&self) -> String {
        self.0.to_string().expose_secret().to_owned()
    }

    pub(crate) fn to_public_key(&self) -> PublicKey {
        PublicKey(self.0.to_public().to_string())
    }

    /// Decrypts a key that was sealed to this one; `None` on failure.
    pub(crate) fn unseal(&self, sealed: &[u8]) -> Option<Self> {
        let text = age::decrypt(&self.0, sealed).ok()?;
        std::str::from_utf8(&text).ok()?.parse().ok()
    }

    /// Returns this key as an identity for the `age` library.
    pub(crate) fn as_age_identity(&self) -> &dyn age::Identity {
        &self.0
    }
}

impl PublicKey {
    /// Encrypts a private key to this recipient.
    pub(crate) fn seal(&self, key: &PrivateKey) -> Vec<u8> {
        let recipient = self.to_age_recipient();
        let text = format!("{}\n", key.expose_secret_text());
        age::encrypt(&recipient, text.as_bytes()).expect("memory can be written")
    }

    /// Returns this key as a recipient for the `age` library.
    pub(crate) fn to_age_recipient(&self) -> x25519::Recipient {
        self.0.parse().expect("it was read as one")
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the raw X25519 public key.
    pub(crate) fn raw_key_bytes(&self) -> [u8; 32] {
        let (_, bytes) = bech32::decode(&self.0).expect("it was read as one");
        bytes.try_into().expect("the library has looked at its length")
    }
}

impl FromStr for PrivateKey {
    type Err = ParseAgeKeyError;

    /// Parses a key, ignoring whitespace and case.
    fn from_str(text: &str) -> Result<Self, ParseAgeKeyError> {
        let text: String = text.split_whitespace().collect();
        text.to_ascii_uppercase().parse().map(Self).map_err(|_| ParseAgeKeyError)
    }
}

impl FromStr for PublicKey {
    type Err = ParseAgeKeyError;

    fn from_str(text: &str) -> Result<Self, ParseAgeKeyError> {
        let key: x25519::Recipient = text.trim().parse().map_err(|_| ParseAgeKeyError)?;
        Ok(Self(key.to_string()))
    }
}

impl fmt::Display for PublicKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl fmt::Debug for PrivateKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PrivateKey(…)")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Of the library's own tests.
    const PRIVATE: &str =
        "AGE-SECRET-KEY-1GQ9778VQXMMJVE8SK7J6VT8UJ4HDQAJUVSFCWCM02D8GEWQ72PVQ2Y5J33";
    const PUBLIC: &str = "age1t7rxyev2z3rw82stdlrrepyc39nvn86l5078zqkf5uasdy86jp6svpy7pa";

    #[test]
    fn keys_match_the_reference_encoding() {
        let key: PrivateKey = PRIVATE.parse().unwrap();
        assert_eq!(
            (key.to_public_key().as_str(), key.expose_secret_text().as_str()),
            (PUBLIC, PRIVATE)
        );
        let (begin, end) = PRIVATE.split_at(30);
        let written = format!(" {}\n{end} ", begin.to_lowercase());
        assert_eq!(written.parse::<PrivateKey>().unwrap().to_public_key(), key.to_public_key());
        assert!(PUBLIC.parse::<PrivateKey>().is_err() && PRIVATE.parse::<PublicKey>().is_err());
        assert!(PRIVATE.replace("778", "787").parse::<PrivateKey>().is_err(), "a slip is noticed");
        assert!(!format!("{key:?}").contains("GQ97"));
    }

    #[test]
    fn sealed_key_opens_only_for_its_recipient() {
        let [vault, ann, bob] = [(); 3].map(|()| PrivateKey::generate());
        let sealed = ann.to_public_key().seal(&vault);
        assert_eq!(ann.unseal(&sealed).map(|key| key.to_public_key()), Some(vault.to_public_key()));
        assert!(bob.unseal(&sealed).is_none() && ann.unseal(&sealed[1..]).is_none());
    }
}
