//! Cordoning: a control plane's instruction that this node should receive no new traffic.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use parking_lot::Mutex;
use tokio::time::Instant;
use wcdn_types::pb::edge::v1 as wire;

/// Cordon state, shared between clones. A cordoned node serves its connected viewers, asks them to reconnect elsewhere,
/// and reports not ready. The cordon outlasts sessions. It ends when a control plane lifts it, when it expires, or when
/// the process exits.
#[derive(Debug, Clone, Default)]
pub(crate) struct Cordon {
    state: Arc<CordonState>,
}

#[derive(Debug, Default)]
struct CordonState {
    is_set: AtomicBool,
    reason: Mutex<String>,
    /// Expiry time, if any.
    expires_at: Mutex<Option<Instant>>,
}

impl Cordon {
    /// Applies a cordon update from a control plane.
    pub(crate) fn apply(&self, wire::Cordon { cordoned, reason, for_ms }: wire::Cordon) {
        let reason = reason.lines().next().unwrap_or_default().to_owned();
        self.state.reason.lock().clone_from(&reason);
        let ends = (for_ms > 0).then(|| Instant::now().checked_add(Duration::from_millis(for_ms)));
        *self.state.expires_at.lock() = ends.flatten();
        if self.state.is_set.swap(cordoned, Relaxed) != cordoned {
            tracing::info!(cordoned, reason, "the control plane changed this edge's cordon state");
        }
    }

    /// Returns whether the node is cordoned.
    pub(crate) fn is_set(&self) -> bool {
        self.state.is_set.load(Relaxed)
            && self.state.expires_at.lock().is_none_or(|expires_at| Instant::now() < expires_at)
    }

    /// Returns the reason if the node is cordoned.
    pub(crate) fn reason(&self) -> Option<String> {
        self.is_set().then(|| self.state.reason.lock().clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn latest_cordon_applies_and_its_reason_is_one_line() {
        let cordon = Cordon::default();
        assert_eq!(cordon.reason(), None);
        let reason = "disk is failing\nready".to_owned();
        cordon.clone().apply(wire::Cordon { cordoned: true, reason, for_ms: 0 });
        assert_eq!(cordon.reason().as_deref(), Some("disk is failing"));
        cordon.apply(wire::Cordon::default());
        assert!(!cordon.is_set());
    }
}
