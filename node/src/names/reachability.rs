//! Reachability of control planes. While none responds, stale names are served.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// Tracker of the latest control plane response and lookup failure.
#[derive(Debug, Default)]
pub(super) struct ControlPlaneReachability(Mutex<ReachabilityState>);

#[derive(Debug, Default)]
struct ReachabilityState {
    /// Time of the last response.
    last_response_at: Option<Instant>,
    /// Time at which a lookup that started after the last response failed.
    failed_at: Option<Instant>,
}

/// Time after a failed lookup during which cached entries are served without waiting for a control plane.
pub(super) const UNREACHABLE_PERIOD: Duration = Duration::from_secs(5);

impl ControlPlaneReachability {
    /// Records that a control plane responded.
    pub(super) fn record_response(&self) {
        *self.0.lock() =
            ReachabilityState { last_response_at: Some(Instant::now()), failed_at: None };
    }

    /// Records that a lookup begun at `started_at` got no response. Ignored if a control plane has responded since then.
    pub(super) fn record_timeout(&self, started_at: Instant) {
        let mut state = self.0.lock();
        if state.last_response_at.is_none_or(|responded_at| responded_at <= started_at) {
            state.failed_at = Some(Instant::now());
        }
    }

    /// Returns whether a recent lookup got no response.
    pub(super) fn is_unreachable(&self) -> bool {
        self.0.lock().failed_at.is_some_and(|at| at.elapsed() < UNREACHABLE_PERIOD)
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn unreachable_state_expires_or_clears_on_the_first_response() {
        let contact = ControlPlaneReachability::default();
        assert!(!contact.is_unreachable());
        let asked = Instant::now();
        contact.record_timeout(asked);
        assert!(contact.is_unreachable());
        advance(UNREACHABLE_PERIOD).await;
        assert!(!contact.is_unreachable());
        contact.record_timeout(Instant::now());
        contact.record_response();
        assert!(!contact.is_unreachable());
        contact.record_timeout(asked);
        assert!(!contact.is_unreachable(), "one has come since that was asked");
    }
}
