//! Errors for encrypted files and password-protected sites.

use super::{Code, ServeError};
use crate::{names::ContentKeyError, passwords::PasswordError};

impl ServeError {
    /// No control plane responded to the lookup of a content key.
    pub(in crate::edge) fn content_key_unavailable() -> Self {
        let message = "this file is encrypted, and the edge cannot get its key because its control plane is not responding; \
            try again later";
        Self::new(Code::NameUnresolved, message)
    }

    /// The ciphertext has the wrong length, or a chunk is not authentic.
    pub(in crate::edge) fn decryption_failed() -> Self {
        let message = "the edge cannot decrypt this file because the data that it received is corrupt; try again later";
        Self::new(Code::OriginsFailed, message)
    }

    /// A protected page was requested over HTTP, and the edge cannot redirect to HTTPS.
    pub(in crate::edge) fn password_requires_https() -> Self {
        let message = "this page requires a password, which the edge accepts only over HTTPS; use HTTPS once the domain \
            has a certificate";
        Self::new(Code::AccessDenied, message)
    }
}

impl From<ContentKeyError> for ServeError {
    fn from(error: ContentKeyError) -> Self {
        match error {
            ContentKeyError::Destroyed => Self::nameless(),
            ContentKeyError::MasterKeyUnavailable => Self::new(
                Code::MasterKeyUnavailable,
                "this file is encrypted, and the control plane's master key is missing or wrong; the CDN operator must \
                restore encryption.master_key_file",
            ),
            ContentKeyError::ClusterKeyMismatch => Self::new(
                Code::NameUnresolved,
                "this file is encrypted, and the edge cannot read its key; the CDN operator must give the edge the \
                control plane's current cluster key",
            ),
        }
    }
}

impl From<PasswordError> for ServeError {
    fn from(error: PasswordError) -> Self {
        match error {
            PasswordError::Missing => Self::new(
                Code::PasswordRequired,
                "this page requires a password; send it with HTTP Basic authentication",
            ),
            PasswordError::Wrong => {
                Self::new(Code::PasswordRequired, "the user name or password is incorrect")
            }
            PasswordError::RateLimited(wait) => Self::limited(
                "rate limit exceeded: too many incorrect passwords from this IP address",
                wait,
            ),
            PasswordError::Overloaded => Self::new(
                Code::Overloaded,
                "the edge is checking too many passwords; try again later",
            ),
        }
    }
}
