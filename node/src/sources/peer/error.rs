//! Why a peer gave no (further) bytes.

use std::time::Duration;

use super::{
    connection::ConnectionError,
    wire::{InvalidField, Refusal},
};
use crate::{
    content::UnavailableReason,
    origin::{min_rate::Trickle, outlier_detection::Verdict},
};

/// Why a peer gave no (further) bytes.
#[derive(Debug, thiserror::Error)]
pub enum PeerError {
    /// There is no connection to it.
    #[error("cannot reach the peer")]
    Unreachable(#[source] Box<dyn std::error::Error + Send + Sync>),
    /// As many requests as may be are under way.
    #[error("the peer is at its limit of {0} concurrent requests")]
    Full(usize),
    /// It said nothing, not even that it has no answer.
    #[error("the peer did not respond within {0:?}")]
    Silent(Duration),
    /// It answered that it does not give the blob.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// Its answer makes no sense.
    #[error("the peer sent an invalid response")]
    InvalidField(#[from] InvalidField),
    /// The connection broke, or it broke off the body.
    #[error("the connection to the peer dropped")]
    Lost(#[source] hyper::Error),
    /// It stopped sending.
    #[error("the peer stalled for {0:?}")]
    Stalled(Duration),
    /// It sends, but hardly.
    #[error(transparent)]
    Trickling(#[from] Trickle),
    /// The body is longer or shorter than was said, or the blob is not as long as was known.
    #[error("the peer sent a body with an unexpected length")]
    Length,
    /// Its bytes are older than was asked for, or than those of this body that are here.
    #[error("the peer edge's cached copy of the blob is out of date")]
    Older,
}

impl From<ConnectionError> for PeerError {
    fn from(error: ConnectionError) -> Self {
        Self::Unreachable(error.into())
    }
}

impl PeerError {
    /// What it says about the peer; nothing if it was not asked.
    pub fn verdict(&self) -> Option<Verdict> {
        Some(match self {
            Self::Full(_) => return None,
            Self::Unreachable(_)
            | Self::Silent(_)
            | Self::Stalled(_)
            | Self::Trickling(_)
            | Self::Refused(Refusal::Slow) => Verdict::Outage,
            Self::Lost(error) if is_of_connection(error) => Verdict::Outage,
            Self::Refused(Refusal::Busy(after)) => Verdict::Busy(*after),
            Self::Refused(Refusal::Failed)
            | Self::Lost(_)
            | Self::InvalidField(_)
            | Self::Length => Verdict::Fault,
            Self::Refused(_) | Self::Older => Verdict::Answered,
        })
    }

    /// The label to count it under.
    pub fn outcome(&self) -> &'static str {
        match self {
            Self::Unreachable(_) => "unreachable",
            Self::Full(_) => "full",
            Self::Silent(_) => "silent",
            Self::Refused(Refusal::Malformed) => "not_understood",
            Self::Refused(Refusal::Absent { absence: UnavailableReason::Blocked, .. }) => "blocked",
            Self::Refused(Refusal::Absent { absence: UnavailableReason::NotFound, .. }) => {
                "not_found"
            }
            Self::Refused(Refusal::Behind) | Self::Older => "behind",
            Self::Refused(Refusal::Large { .. }) => "large",
            Self::Refused(Refusal::Withheld) => "withheld",
            Self::Refused(Refusal::Failed) => "failed",
            Self::Refused(Refusal::Busy(_)) => "busy",
            Self::Refused(Refusal::Slow) => "slow",
            Self::InvalidField(_) | Self::Length => "odd",
            Self::Lost(_) => "broken",
            Self::Stalled(_) | Self::Trickling(_) => "stalled",
        }
    }
}

/// Whether the connection broke, rather than the peer one body off.
fn is_of_connection(error: &hyper::Error) -> bool {
    error.is_timeout()
        || error.is_closed()
        || error.is_canceled()
        || has_cause::<std::io::Error>(error)
}

fn has_cause<E: std::error::Error + 'static>(error: &hyper::Error) -> bool {
    let mut cause = std::error::Error::source(error);
    while let Some(error) = cause {
        if error.is::<E>() {
            return true;
        }
        cause = error.source();
    }
    false
}
