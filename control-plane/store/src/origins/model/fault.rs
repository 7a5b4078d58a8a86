//! What can be wrong with an answer, by who must do something about it.

use std::time::Duration;

pub use wcdn_daemon::with_causes;
use wcdn_walrus::{AggregatorError, Outage, PublisherError};

/// What was wrong with an answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fault {
    pub kind: FaultKind,
    /// For people.
    pub reason: String,
}

/// The kinds of what can be wrong.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FaultKind {
    /// Its host has no address.
    Dns,
    /// It accepts no connection.
    Connect,
    /// It does not speak TLS, or shows a wrong certificate.
    Tls,
    /// The connection broke.
    Broken,
    /// No answer in time.
    Timeout,
    /// It has no room.
    Throttled,
    /// It answers an error.
    Error,
    /// It answers what makes no sense.
    Wrong,
    /// It does not have a blob that others have.
    Missing,
    /// Its bytes are not the blob.
    Lied,
    /// Nobody knows whether the answer is right.
    Unknown,
    /// It may not be asked.
    Skipped,
}

/// Characters of a reason.
const MAX_REASON: usize = 200;

impl FaultKind {
    const ALL: [Self; 12] = [
        Self::Dns,
        Self::Connect,
        Self::Tls,
        Self::Broken,
        Self::Timeout,
        Self::Throttled,
        Self::Error,
        Self::Wrong,
        Self::Missing,
        Self::Lied,
        Self::Unknown,
        Self::Skipped,
    ];

    /// As it is stored, told and counted.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Dns => "dns",
            Self::Connect => "connect",
            Self::Tls => "tls",
            Self::Broken => "broken",
            Self::Timeout => "timeout",
            Self::Throttled => "throttled",
            Self::Error => "error",
            Self::Wrong => "wrong",
            Self::Missing => "missing",
            Self::Lied => "lied",
            Self::Unknown => "unknown",
            Self::Skipped => "skipped",
        }
    }

    /// Reads what [`as_str`](Self::as_str) says.
    pub fn read(text: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.as_str() == text)
    }

    /// How much it counts against the origin; none if it says nothing about it. Who has no room is
    /// there, and will have some.
    pub fn weight(self) -> Option<f64> {
        match self {
            Self::Unknown | Self::Skipped => None,
            Self::Throttled => Some(0.5),
            _ => Some(1.0),
        }
    }

    /// Whether it could not be had at all.
    pub fn is_outage(self) -> bool {
        matches!(self, Self::Dns | Self::Connect | Self::Tls | Self::Broken | Self::Timeout)
    }
}

impl Fault {
    pub fn new(kind: FaultKind, reason: impl Into<String>) -> Self {
        // Part of it may be what somebody out there said.
        let reason = reason.into().chars().filter(|c| !c.is_control()).take(MAX_REASON).collect();
        Self { kind, reason }
    }

    /// No answer in time.
    pub fn timeout(after: Duration) -> Self {
        Self::new(FaultKind::Timeout, format!("no response within {after:?}"))
    }

    /// What an aggregator answered instead of a blob that it should have.
    pub fn of_read(error: &AggregatorError) -> Self {
        use AggregatorError as E;
        let kind = match (error.outage(), error) {
            (Some(outage), _) => of_outage(outage),
            (None, E::TooManyRequests { .. } | E::Unavailable { .. } | E::BlobUnavailable) => {
                FaultKind::Throttled
            }
            (None, E::BlobNotFound) => FaultKind::Missing,
            (None, E::Invalid(_) | E::UnknownPath) => FaultKind::Wrong,
            // Its operator's choice.
            (None, E::TooLarge | E::Blocked) => FaultKind::Unknown,
            (None, _) => FaultKind::Error,
        };
        Self::new(kind, with_causes(error))
    }

    /// Why a publisher did not answer.
    pub fn of_publisher(error: &PublisherError) -> Self {
        let kind = error.outage().map_or(FaultKind::Error, of_outage);
        Self::new(kind, with_causes(error))
    }

    /// An answer of a Tusky endpoint that fails.
    pub fn of_tusky(status: u16) -> Self {
        let kind = if status == 503 { FaultKind::Throttled } else { FaultKind::Error };
        Self::new(kind, format!("returned HTTP {status}"))
    }

    /// The status by which a blob was answered that does not exist; none if it is the right one.
    pub fn of_presence(status: u16) -> Option<Self> {
        let kind = match status {
            404 => return None,
            200..=299 => FaultKind::Wrong,
            429 | 503 => FaultKind::Throttled,
            _ => FaultKind::Error,
        };
        Some(Self::new(
            kind,
            format!("returned HTTP {status} instead of 404 for a blob that does not exist"),
        ))
    }
}

fn of_outage(outage: Outage) -> FaultKind {
    match outage {
        Outage::Name => FaultKind::Dns,
        Outage::Connect => FaultKind::Connect,
        Outage::Tls => FaultKind::Tls,
        Outage::Broken => FaultKind::Broken,
        Outage::Private => FaultKind::Skipped,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_is_read_as_it_is_written() {
        for kind in FaultKind::ALL {
            assert_eq!(FaultKind::read(kind.as_str()), Some(kind));
        }
        assert_eq!(FaultKind::read("ok"), None);
    }

    #[test]
    fn only_404_is_healthy_for_a_nonexistent_blob() {
        let kind = |status| Fault::of_presence(status).map(|fault| fault.kind);
        assert_eq!(kind(404), None);
        assert_eq!(kind(200), Some(FaultKind::Wrong));
        assert_eq!(kind(429), Some(FaultKind::Throttled));
        assert_eq!(kind(502), Some(FaultKind::Error));
    }
}
