//! Events of somebody's own. Those that come at the same time are written together: a transaction costs as much as hundreds of them.

use tokio::sync::{mpsc, oneshot};

use crate::{
    model::webhook::Event,
    store::{Store, StoreError},
};

/// Takes events. Clones share what writes them.
#[derive(Debug, Clone)]
pub(super) struct Custom(mpsc::Sender<Waiting>);

/// An event that is not written yet.
#[derive(Debug)]
struct Waiting {
    event: Event,
    /// Is told how many webhooks will hear of it; nothing if it could not be written.
    written: oneshot::Sender<u32>,
}

/// Events that wait before others are held up, and that one transaction takes.
const WAITING: usize = 4_096;
const TOGETHER: usize = 1_000;

impl Custom {
    /// Takes them, and what is to run meanwhile.
    pub(super) fn new(store: Store) -> (Self, impl Future<Output = ()> + Send + 'static) {
        let (sender, waiting) = mpsc::channel(WAITING);
        (Self(sender), write(store, waiting))
    }

    /// Returns once an event is written, with how many webhooks will hear of it.
    ///
    /// # Errors
    /// [`StoreError::Overdue`], if it may not be.
    pub(super) async fn take(&self, event: Event) -> Result<u32, StoreError> {
        let (written, told) = oneshot::channel();
        let is_taken = self.0.send(Waiting { event, written }).await;
        is_taken.map_err(|_| StoreError::Overdue)?;
        told.await.map_err(|_| StoreError::Overdue)
    }
}

async fn write(store: Store, mut waiting: mpsc::Receiver<Waiting>) {
    let mut some = Vec::new();
    while waiting.recv_many(&mut some, TOGETHER).await > 0 {
        // Whoever waits no more was told that it failed.
        let wanted = some.drain(..).filter(|it| !it.written.is_closed());
        let (events, callers): (Vec<Event>, Vec<_>) =
            wanted.map(|it| (it.event, it.written)).unzip();
        match store.in_time(store.send_events(events)).await {
            Ok(counts) => {
                for (caller, count) in callers.into_iter().zip(counts) {
                    let _has_left = caller.send(count).is_err();
                }
            }
            Err(error) => {
                let error = &error as &dyn std::error::Error;
                tracing::warn!(events = callers.len(), error, "cannot save custom events");
            }
        }
    }
}
