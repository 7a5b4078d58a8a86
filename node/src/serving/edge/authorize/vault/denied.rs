//! The reasons for which a vault denies a request.

use jiff::Timestamp;
use wcdn_types::link::{LinkRefused, LinkToken};

use crate::edge::error::{Code, ServeError};

/// Reason that access was denied.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(in crate::edge) enum AccessDenied {
    /// The request has no credentials.
    #[error(
        "this vault requires authentication; send an API key with read access in the x-api-key header, or use a \
        signed URL"
    )]
    NoKey,
    /// The request has no signed URL, and the vault does not accept API keys.
    #[error(
        "this vault is private and requires a signed URL; request one from the vault's owner, or create one with \
        `wcdn links create VAULT/NAME`"
    )]
    NoLink,
    /// The request has no credentials, and the path is one that a public website vault locks.
    #[error(
        "a Basic-Auth rule in _headers covers this path, and website vaults check no passwords; \
         use a signed URL or an API key, or ask the owner to deploy the files as a site"
    )]
    Locked,
    /// The key may not read the vault.
    #[error("this API key does not have read access to the vault")]
    Key,
    /// The signed URL was rejected.
    #[error(transparent)]
    Link(LinkRefused),
    /// The signed URL has a valid signature, but expired at this time.
    #[error("the signed URL expired at {0}; request a new one")]
    Expired(Timestamp),
    /// The embedding page is not on the vault's referrer list.
    #[error(
        "the page in the Referer header may not embed this file; the file's owner can add the page's host to the \
        allowed referrers"
    )]
    Referrer,
    /// The vault has an access mode that this version does not support.
    #[error(
        "this edge does not support the vault's access mode; the operator must upgrade the edge"
    )]
    Nobody,
}

impl AccessDenied {
    /// Returns the kind of credential presented, as a metric label.
    pub(super) fn credential_label(self) -> &'static str {
        match self {
            Self::NoKey | Self::NoLink | Self::Locked | Self::Nobody => "nothing",
            Self::Key => "key",
            Self::Referrer => "referrer",
            Self::Link(_) | Self::Expired(_) => "link",
        }
    }

    /// Adds the expiry time if the request was rejected because its signed URL, `link`, has expired.
    pub(super) fn with_expiry(self, link: Option<&str>) -> Self {
        let expiry = || {
            let until_s = LinkToken::unverified(link?)?.link.until_s;
            Timestamp::from_second(until_s.try_into().ok()?).ok()
        };
        match self {
            Self::Link(LinkRefused::Ended) => expiry().map_or(self, Self::Expired),
            _ => self,
        }
    }
}

impl From<AccessDenied> for ServeError {
    fn from(denial: AccessDenied) -> Self {
        let code = match denial {
            AccessDenied::NoKey => Code::Unauthenticated,
            AccessDenied::NoLink
            | AccessDenied::Locked
            | AccessDenied::Key
            | AccessDenied::Link(_)
            | AccessDenied::Expired(_)
            | AccessDenied::Referrer
            | AccessDenied::Nobody => Code::AccessDenied,
        };
        Self::new(code, denial.to_string())
    }
}
