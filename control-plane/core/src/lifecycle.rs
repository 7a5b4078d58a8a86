//! Stages of a control plane's graceful shutdown.

use tokio_util::{sync::CancellationToken, task::TaskTracker};

/// Shutdown signals for running tasks. Clones share the same state.
#[derive(Debug, Clone)]
pub struct Lifecycle {
    /// Streams and sessions.
    pub tasks: TaskTracker,
    /// Cancelled when shutdown begins.
    pub shutdown: CancellationToken,
    /// Cancelled when streams and sessions must end.
    pub end_streams: CancellationToken,
    /// Cancelled when remaining connections must be closed.
    pub close_connections: CancellationToken,
}

impl Lifecycle {
    /// Creates a lifecycle whose shutdown begins when `shutdown` is cancelled.
    pub fn new(shutdown: CancellationToken) -> Self {
        let (end_streams, close_connections) = Default::default();
        Self { tasks: TaskTracker::new(), shutdown, end_streams, close_connections }
    }
}
