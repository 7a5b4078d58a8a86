//! Batched writes of custom events. Concurrent events share a transaction, which costs as much as hundreds of events.

use std::sync::Arc;

use futures_util::FutureExt as _;
use tokio::sync::{Mutex, mpsc, oneshot};
use wcdn_store::{Store, StoreError, webhooks::model::Event};

use crate::jobs::{Job, Jobs, record_item};

/// A queue of custom events. Clones share one writer.
#[derive(Debug, Clone)]
pub(super) struct CustomEventQueue {
    sender: mpsc::Sender<PendingEvent>,
    receiver: Arc<Mutex<mpsc::Receiver<PendingEvent>>>,
}

/// An event that is not written yet.
#[derive(Debug)]
struct PendingEvent {
    event: Event,
    /// Receives the number of subscribed webhooks. Dropped if the write fails.
    reply: oneshot::Sender<u32>,
}

/// Queue capacity before senders wait, and the maximum number of events per transaction.
const QUEUE_CAPACITY: usize = 4_096;
const MAX_BATCH_EVENTS: usize = 1_000;

impl CustomEventQueue {
    pub(super) fn new() -> Self {
        let (sender, receiver) = mpsc::channel(QUEUE_CAPACITY);
        Self { sender, receiver: Arc::new(Mutex::new(receiver)) }
    }

    pub(super) fn add_writer(&self, store: &Store, jobs: &Jobs) {
        let job =
            Job::new("save-custom-events", (self.clone(), store.clone()), |(queue, store)| {
                queue.write_next_batch(store).boxed()
            });
        jobs.add(job.continuous());
    }

    /// Waits until the event is written, and returns the number of webhooks that will receive it.
    ///
    /// # Errors
    /// [`StoreError::Overdue`] if the write was not confirmed.
    pub(super) async fn enqueue(&self, event: Event) -> Result<u32, StoreError> {
        let (reply, response) = oneshot::channel();
        let sent = self.sender.send(PendingEvent { event, reply }).await;
        sent.map_err(|_| StoreError::Overdue)?;
        response.await.map_err(|_| StoreError::Overdue)
    }

    async fn write_next_batch(&self, store: &Store) {
        let mut batch = Vec::new();
        self.receiver.lock().await.recv_many(&mut batch, MAX_BATCH_EVENTS).await;
        // A caller that stopped waiting has already been given an error.
        let live = batch.into_iter().filter(|it| !it.reply.is_closed());
        let (events, callers): (Vec<Event>, Vec<_>) = live.map(|it| (it.event, it.reply)).unzip();
        // The next callers must not wait for a backoff, so a failure does not fail the pass.
        let counts = record_item("latest batch", store.enqueue_unaudited_events(events).await);
        for (caller, count) in callers.into_iter().zip(counts.unwrap_or_default()) {
            let _is_closed = caller.send(count).is_err();
        }
    }
}
