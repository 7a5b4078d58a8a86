//! Runs the requests of an HTTP/2 connection in the connection's own task.
//!
//! The scheduler sees a response only while it is polled. In a task of its own, an urgent response could wait for a CPU
//! while the connection sends the others.

use std::{
    future::Future,
    mem,
    sync::Arc,
    task::{Context, Poll, Waker, ready},
};

use futures_util::{StreamExt as _, future::BoxFuture, stream::FuturesUnordered};
use hyper::rt::Executor;
use parking_lot::Mutex;
use tokio::task::coop;
use tokio_util::task::{TaskTracker, task_tracker::TrackedFuture};

type Request = BoxFuture<'static, ()>;

/// The unfinished requests of one connection.
pub(super) struct Requests {
    executor: InlineExecutor,
    running: FuturesUnordered<TrackedFuture<Request>>,
    /// Counts the running requests of all connections, for the drain.
    tracker: TaskTracker,
}

/// An executor that polls each request once, and leaves it to [`Requests`] if it is still pending.
///
/// A cache hit therefore costs no more than that poll. Once the connection has used its tokio budget, the remaining
/// requests are left without being polled.
#[derive(Clone, Default)]
pub(super) struct InlineExecutor {
    pending: Arc<Mutex<Vec<Request>>>,
}

impl Requests {
    pub(super) fn new(tracker: TaskTracker) -> Self {
        Self { executor: InlineExecutor::default(), running: FuturesUnordered::new(), tracker }
    }

    pub(super) fn executor(&self) -> InlineExecutor {
        self.executor.clone()
    }

    /// Polls the requests that are new or were woken. Returns `Pending` if the task must yield before all were polled.
    pub(super) fn poll_woken(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        for request in self.executor.pending.lock().drain(..) {
            self.running.push(self.tracker.track_future(request));
        }
        while !self.running.is_empty() {
            let budget = ready!(coop::poll_proceed(cx));
            if self.running.poll_next_unpin(cx).is_pending() {
                break;
            }
            budget.made_progress();
        }
        Poll::Ready(())
    }
}

impl Drop for Requests {
    fn drop(&mut self) {
        // hyper gives each request a clone of the executor, so a request that stays in the list would keep itself alive.
        let pending = mem::take(&mut *self.executor.pending.lock());
        drop(pending);
    }
}

impl<F: Future<Output = ()> + Send + 'static> Executor<F> for InlineExecutor {
    fn execute(&self, request: F) {
        let mut request = Box::pin(request);
        // A pending request registers a real waker when `Requests` first polls it.
        let mut cx = Context::from_waker(Waker::noop());
        if let Poll::Ready(budget) = coop::poll_proceed(&mut cx) {
            budget.made_progress();
            if request.as_mut().poll(&mut cx).is_ready() {
                return;
            }
        }
        self.pending.lock().push(request);
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, poll_fn};

    use super::*;

    #[tokio::test]
    async fn unfinished_requests_are_dropped_with_their_connection() {
        let resource = Arc::new(());
        let tracker = TaskTracker::new();
        let mut requests = Requests::new(tracker.clone());
        let executor = requests.executor();
        let start_request = || {
            let held = (Arc::clone(&resource), executor.clone());
            executor.execute(async move {
                pending::<()>().await;
                drop(held);
            });
        };
        start_request();
        poll_fn(|cx| requests.poll_woken(cx)).await;
        assert_eq!(tracker.len(), 1);
        // The connection accepts this one in its last poll.
        start_request();
        assert_eq!(Arc::strong_count(&resource), 3);
        drop(requests);
        assert_eq!(Arc::strong_count(&resource), 1);
        assert!(tracker.is_empty());
    }
}
