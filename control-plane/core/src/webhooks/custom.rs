//! Batched writes of custom events. Concurrent events share a transaction, which costs as much as hundreds of events.

use tokio::sync::{mpsc, oneshot};
use wcdn_store::{Store, StoreError, webhooks::model::Event};

/// A queue of custom events. Clones share one writer task.
#[derive(Debug, Clone)]
pub(super) struct CustomEventQueue(mpsc::Sender<PendingEvent>);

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
    /// Returns the queue and its writer task, which the caller must spawn.
    pub(super) fn new(store: Store) -> (Self, impl Future<Output = ()> + Send + 'static) {
        let (sender, receiver) = mpsc::channel(QUEUE_CAPACITY);
        (Self(sender), run_event_writer(store, receiver))
    }

    /// Waits until the event is written, and returns the number of webhooks that will receive it.
    ///
    /// # Errors
    /// [`StoreError::Overdue`] if the write was not confirmed.
    pub(super) async fn enqueue(&self, event: Event) -> Result<u32, StoreError> {
        let (reply, response) = oneshot::channel();
        let sent = self.0.send(PendingEvent { event, reply }).await;
        sent.map_err(|_| StoreError::Overdue)?;
        response.await.map_err(|_| StoreError::Overdue)
    }
}

async fn run_event_writer(store: Store, mut receiver: mpsc::Receiver<PendingEvent>) {
    let mut batch = Vec::new();
    while receiver.recv_many(&mut batch, MAX_BATCH_EVENTS).await > 0 {
        // A caller that stopped waiting has already been given an error.
        let live = batch.drain(..).filter(|it| !it.reply.is_closed());
        let (events, callers): (Vec<Event>, Vec<_>) = live.map(|it| (it.event, it.reply)).unzip();
        match store.enqueue_unaudited_events(events).await {
            Ok(counts) => {
                for (caller, count) in callers.into_iter().zip(counts) {
                    let _is_closed = caller.send(count).is_err();
                }
            }
            Err(error) => {
                let error = &error as &dyn std::error::Error;
                tracing::warn!(events = callers.len(), error, "cannot save custom events");
            }
        }
    }
}
