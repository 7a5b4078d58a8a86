//! Executor for the tasks of peer connections.

use hyper::rt::Executor;
use tokio_util::task::TaskTracker;

/// An executor that spawns each request as a tracked task, which shutdown waits for.
#[derive(Debug, Clone)]
pub(crate) struct TrackedExecutor(TaskTracker);

impl TrackedExecutor {
    /// Creates an executor that spawns on `tasks`.
    pub(crate) fn new(tasks: &TaskTracker) -> Self {
        Self(tasks.clone())
    }
}

impl<F: Future<Output = ()> + Send + 'static> Executor<F> for TrackedExecutor {
    fn execute(&self, request: F) {
        self.0.spawn(request);
    }
}
