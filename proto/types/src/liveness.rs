//! Scaling of the timeouts that only detect a dead peer, and that have no configuration key.

use std::time::Duration;

/// The factor for liveness timeouts, such as that of an HTTP/2 ping.
#[doc(hidden)]
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Liveness {
    /// The documented timeouts.
    #[default]
    Production,
    /// Ten times as long, so that a test on a busy host does not mistake a slow peer for a dead one. The edge also
    /// verifies blobs at normal thread priority.
    Relaxed,
}

impl Liveness {
    /// Returns the timeout to use in place of a production timeout.
    pub fn scale(self, timeout: Duration) -> Duration {
        match self {
            Self::Production => timeout,
            Self::Relaxed => timeout * 10,
        }
    }
}
