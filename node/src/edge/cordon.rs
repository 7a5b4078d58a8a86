//! Whether a node takes no further viewers, since a control plane says so.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use parking_lot::Mutex;
use tokio::time::Instant;
use wcdn_proto::pb::edge::v1 as wire;

/// A node that is cordoned answers whom it has, tells them to come to another one the next time, and is not ready for others. It lasts
/// until a control plane says otherwise, with or without sessions, or for as long as that one said, and ends with the process. Clones share it.
#[derive(Debug, Clone, Default)]
pub(crate) struct Cordon {
    state: Arc<State>,
}

#[derive(Debug, Default)]
struct State {
    is_set: AtomicBool,
    reason: Mutex<String>,
    /// When it ends without another word.
    ends: Mutex<Option<Instant>>,
}

impl Cordon {
    /// Takes the word of a control plane.
    pub(crate) fn hear(&self, wire::Cordon { cordoned, reason, for_ms }: wire::Cordon) {
        let reason = reason.lines().next().unwrap_or_default().to_owned();
        self.state.reason.lock().clone_from(&reason);
        let ends = (for_ms > 0).then(|| Instant::now().checked_add(Duration::from_millis(for_ms)));
        *self.state.ends.lock() = ends.flatten();
        if self.state.is_set.swap(cordoned, Relaxed) != cordoned {
            tracing::info!(cordoned, reason, "the control plane changed this edge's cordon state");
        }
    }

    /// Whether it is.
    pub(crate) fn is_set(&self) -> bool {
        self.state.is_set.load(Relaxed)
            && self.state.ends.lock().is_none_or(|ends| Instant::now() < ends)
    }

    /// Why, if it is.
    pub(crate) fn reason(&self) -> Option<String> {
        self.is_set().then(|| self.state.reason.lock().clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_latest_word_counts_and_its_reason_is_one_line() {
        let cordon = Cordon::default();
        assert_eq!(cordon.reason(), None);
        let reason = "disk is failing\nready".to_owned();
        cordon.clone().hear(wire::Cordon { cordoned: true, reason, for_ms: 0 });
        assert_eq!(cordon.reason().as_deref(), Some("disk is failing"));
        cordon.hear(wire::Cordon::default());
        assert!(!cordon.is_set());
    }
}
