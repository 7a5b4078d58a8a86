//! Tracking of each upload's writer in this process, so that a new writer starts only after the previous one has
//! stopped.

use std::{collections::HashMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

/// The active writer of each upload.
#[derive(Debug, Default)]
pub(super) struct ActiveWriters(Mutex<HashMap<String, ActiveWriter>>);

#[derive(Debug, Clone, Default)]
struct ActiveWriter {
    /// Cancelled to ask the writer to stop.
    stop: CancellationToken,
    /// Cancelled once the writer has stopped.
    stopped: CancellationToken,
}

/// Exclusive write access to an upload, released on drop.
#[derive(Debug)]
pub(super) struct WriterGuard {
    writers: Arc<ActiveWriters>,
    upload: String,
    writer: ActiveWriter,
}

/// How long to wait for the previous writer to stop. It first finishes any write in progress.
const TAKEOVER_TIMEOUT: Duration = Duration::from_secs(5);

impl ActiveWriters {
    /// Stops the upload's current writer and takes over. Returns `None` if it does not stop in time.
    pub(super) async fn take_over(self: &Arc<Self>, upload: &str) -> Option<WriterGuard> {
        let writer = ActiveWriter::default();
        let previous = self.0.lock().insert(upload.to_owned(), writer.clone());
        let guard = WriterGuard { writers: Arc::clone(self), upload: upload.to_owned(), writer };
        if let Some(previous) = previous {
            previous.stop.cancel();
            if timeout(TAKEOVER_TIMEOUT, previous.stopped.cancelled()).await.is_err() {
                self.0.lock().insert(upload.to_owned(), previous);
                return None;
            }
        }
        Some(guard)
    }
}

impl WriterGuard {
    /// Waits until another writer wants to take over.
    pub(super) async fn preempted(&self) {
        self.writer.stop.cancelled().await;
    }
}

impl Drop for WriterGuard {
    fn drop(&mut self) {
        self.writer.stopped.cancel();
        let mut writers = self.writers.0.lock();
        // The next writer may already have replaced this entry.
        if writers.get(&self.upload).is_some_and(|writer| writer.stopped.is_cancelled()) {
            writers.remove(&self.upload);
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::{FutureExt as _, poll};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn later_writer_waits_for_the_previous_one() {
        let writers = Arc::new(ActiveWriters::default());
        let first = writers.take_over("a").await.unwrap();
        let _other = writers.take_over("b").await.unwrap();
        assert!(first.preempted().now_or_never().is_none());
        let mut next = Box::pin(writers.take_over("a"));
        assert!(poll!(next.as_mut()).is_pending());
        first.preempted().await;
        drop(first);
        let second = next.await.unwrap();
        assert!(writers.take_over("a").await.is_none(), "the second one does not leave");
        drop(second);
        assert_eq!(writers.0.lock().len(), 1);
    }
}
