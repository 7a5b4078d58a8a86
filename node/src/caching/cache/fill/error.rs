//! Why a fill gave nothing, told so that the viewer's answer and the operator's log follow from it.

use std::{fmt, time::Duration};

use wcdn_types::OriginName;

use crate::{ipfs::error::IpfsError, overload::ShedReason};

/// Why a fill ended without the bytes.
#[derive(Debug, Clone, thiserror::Error)]
pub enum FillError {
    /// Origins agree that there is no such blob.
    #[error("no origin has the blob")]
    NotFound,
    /// Origins agree that the blob is withheld for legal reasons.
    #[error("the origins block the blob for legal reasons")]
    Blocked,
    /// There was no room to begin or to check.
    #[error("the edge is overloaded: {0:?}")]
    Shed(ShedReason),
    /// The client has begun too many fills.
    #[error("rate limit exceeded: this client has requested too much uncached content")]
    Throttled {
        /// How long to wait.
        retry_after: Duration,
    },
    /// Every origin that might have served failed.
    #[error("no origin served the blob: {tried}")]
    Exhausted {
        /// Who was asked, and what came of it.
        tried: Tried,
        /// What the failures have in common.
        kind: Exhaustion,
    },
    /// The bytes that viewers were being sent turned out not to be the blob.
    #[error("the received data does not match the blob ID: {tried}")]
    Corrupt {
        /// Who was asked, and what came of it.
        tried: Tried,
    },
    /// No answer came in the time a viewer is kept waiting.
    #[error("no origin responded within {waited:.1?}{}", tried.as_suffix())]
    Slow {
        /// How long the viewer waited.
        waited: Duration,
        /// Who had been asked by then.
        tried: Tried,
    },
    /// The viewer's wait has ended, and the edge is still working to verify the blob without storage nodes.
    #[error("the edge is still downloading this content to verify it; try again later")]
    Verifying,
    /// The edge has no way to verify the content.
    #[error("cannot verify the content: {reason}")]
    Unverifiable {
        /// What prevents it.
        reason: &'static str,
    },
    /// An event removed the bytes while they were fetched, again and again.
    #[error("the blob was purged while it was being fetched")]
    Overtaken,
    /// The control plane blocked the id while the response was sent.
    #[error("the content was blocked during the transfer")]
    Withheld,
    /// Nobody reads it any more, or the node stops.
    #[error("the cache fill was cancelled")]
    Abandoned,
}

impl FillError {
    /// The error for a response whose headers have a length that the verified content does not have.
    pub(crate) const OTHER_LENGTH: Self =
        Self::Unverifiable { reason: "its length differs from the one reported earlier" };
}

impl From<IpfsError> for FillError {
    fn from(error: IpfsError) -> Self {
        let refusals = match error {
            IpfsError::NotFound => return Self::NotFound,
            IpfsError::Blocked => return Self::Blocked,
            IpfsError::TooManyLookups => return Self::Shed(ShedReason::Fills),
            IpfsError::Exhausted(refusals) => refusals,
            // It is as it is, whoever gives it.
            error @ (IpfsError::Unreadable { .. } | IpfsError::TooManyBlocks) => {
                let mut tried = Tried::default();
                tried.push("ipfs".parse().expect("it is a name"), &error);
                return Self::Exhausted { tried, kind: Exhaustion::Broken };
            }
        };
        let kind = if refusals.is_busy {
            Exhaustion::Busy(refusals.retry_after)
        } else if refusals.has_timeout {
            Exhaustion::TimedOut
        } else {
            Exhaustion::Broken
        };
        Self::Exhausted { tried: Tried(refusals.tried), kind }
    }
}

/// What the failures of all origins have in common.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Exhaustion {
    /// They are there, but have no room; the longest `Retry-After` they gave.
    Busy(Option<Duration>),
    /// They did not answer in time.
    TimedOut,
    /// Anything else.
    Broken,
}

/// Who was asked, and what came of it.
#[derive(Debug, Clone, Default)]
pub struct Tried(Vec<(OriginName, String)>);

impl Tried {
    /// Adds a failure.
    pub fn push(&mut self, origin: OriginName, error: &dyn fmt::Display) {
        self.0.push((origin, error.to_string()));
    }

    /// Formats the failures and the server that then supplied the bytes, for a trace.
    pub(crate) fn then_read_from(&self, server: impl fmt::Display) -> String {
        if self.0.is_empty() {
            format!("read from {server}")
        } else {
            format!("{self}; read from {server}")
        }
    }

    /// Formats the failures for the end of a message. A request that is still waiting is not among them.
    fn as_suffix(&self) -> String {
        if self.0.is_empty() { String::new() } else { format!(": {self}") }
    }
}

impl fmt::Display for Tried {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.is_empty() {
            return f.write_str("no origin was tried");
        }
        self.0.iter().enumerate().try_for_each(|(n, (origin, error))| {
            write!(f, "{}{origin}: {error}", if n == 0 { "" } else { "; " })
        })
    }
}
