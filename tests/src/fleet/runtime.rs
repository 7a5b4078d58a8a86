//! Worker threads for the cluster under test, so that a busy test cannot delay its keepalives.

use std::future::poll_fn;

use tokio::runtime::{Builder, Handle, Runtime, RuntimeFlavor};

/// With several workers, one long computation does not block the other tasks.
const WORKER_THREADS: usize = 3;

/// The runtime of a cluster. It is `None` if the cluster uses the caller's runtime.
#[derive(Debug)]
pub(super) struct ClusterRuntime(Option<Runtime>);

impl ClusterRuntime {
    /// The caller's runtime, and therefore its clock.
    pub(super) const CALLER: Self = Self(None);

    /// Starts worker threads, unless the caller's runtime has some.
    pub(super) fn new() -> Self {
        let is_single_threaded = Handle::current().runtime_flavor() == RuntimeFlavor::CurrentThread;
        Self(is_single_threaded.then(|| {
            let runtime =
                Builder::new_multi_thread().worker_threads(WORKER_THREADS).enable_all().build();
            runtime.expect("the runtime starts")
        }))
    }

    /// Runs `work` so that the tasks, sockets and timers that it creates belong to this runtime.
    pub(super) fn run<T>(&self, work: impl Future<Output = T>) -> impl Future<Output = T> {
        let mut work = Box::pin(work);
        poll_fn(move |context| {
            let _entered = self.0.as_ref().map(Runtime::enter);
            work.as_mut().poll(context)
        })
    }
}

impl Drop for ClusterRuntime {
    fn drop(&mut self) {
        // An asynchronous caller must not block.
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}
