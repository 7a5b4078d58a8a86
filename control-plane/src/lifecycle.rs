//! Stages of a control plane's graceful shutdown.

use tokio_util::{sync::CancellationToken, task::TaskTracker};

/// Shutdown signals for running tasks. Clones share the same state.
#[derive(Debug, Clone)]
pub(crate) struct Lifecycle {
    /// Streams and sessions.
    pub(crate) tasks: TaskTracker,
    /// Cancelled when shutdown begins.
    pub(crate) leaving: CancellationToken,
    /// Cancelled when streams and sessions must end.
    pub(crate) ending: CancellationToken,
    /// Cancelled when remaining connections must be closed.
    pub(crate) cut: CancellationToken,
}

impl Lifecycle {
    /// Creates a lifecycle whose shutdown begins when `leaving` is cancelled.
    pub(crate) fn new(leaving: CancellationToken) -> Self {
        let (ending, cut) = Default::default();
        Self { tasks: TaskTracker::new(), leaving, ending, cut }
    }
}
