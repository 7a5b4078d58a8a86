//! Response streams, each produced by a task that ends when the client disconnects.

use std::{future::Future, sync::Arc, time::Duration};

use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore, mpsc},
    time::{Instant, sleep_until, timeout},
};
use tokio_stream::wrappers::ReceiverStream;
use wcdn_config::Limits;
use wcdn_proto::KeyId;

use crate::{
    auth,
    auth::{AccessControl, Caller},
    lifecycle::Lifecycle,
    limits::concurrency::{ConcurrencyLimits, Permit},
    metrics::Metrics,
    records::Records,
    refusal::Refusal,
};

/// Maximum concurrent replays and snapshots. Each holds a few megabytes.
const MAX_CONCURRENT_LOG_READS: usize = 16;

/// Number of messages buffered for the client.
const MAX_BUFFERED_MESSAGES: usize = 16;

/// Timeout for sending the error that ends a stream.
const FINAL_ERROR_SEND_TIMEOUT: Duration = Duration::from_secs(1);

/// The receiving end of a response stream.
pub type ResponseReceiver<T> = ReceiverStream<Result<T, Refusal>>;

/// Factory for response streams that enforces their concurrency limits.
#[derive(Debug)]
pub struct StreamFactory {
    records: Records,
    access: Arc<AccessControl>,
    metrics: Arc<Metrics>,
    lifecycle: Lifecycle,
    /// How long a client may go without reading a message.
    stall_timeout: Duration,
    watch_permits: Arc<Semaphore>,
    /// Limit on open streams per API key.
    watches_per_key: Arc<ConcurrencyLimits<KeyId>>,
    read_permits: Arc<Semaphore>,
}

/// Permit for one operator stream, released on drop.
#[derive(Debug)]
pub struct StreamPermit {
    _global: OwnedSemaphorePermit,
    _per_key: Permit<KeyId>,
}

/// The sending end of a response stream.
#[derive(Debug)]
pub struct ResponseSender<T> {
    sender: mpsc::Sender<Result<T, Refusal>>,
    stall_timeout: Duration,
    metrics: Arc<Metrics>,
}

impl StreamFactory {
    /// Creates a factory with no open streams.
    pub fn new(
        records: Records,
        access: Arc<AccessControl>,
        metrics: Arc<Metrics>,
        lifecycle: Lifecycle,
        limits: &Limits,
    ) -> Self {
        Self {
            records,
            access,
            metrics,
            lifecycle,
            stall_timeout: limits.stall_timeout.duration(),
            watch_permits: Arc::new(Semaphore::new(limits.max_watches)),
            watches_per_key: ConcurrencyLimits::new(limits.max_watches_per_key),
            read_permits: Arc::new(Semaphore::new(MAX_CONCURRENT_LOG_READS)),
        }
    }

    /// Acquires a permit for an event, receipt, pin or preload stream.
    pub fn acquire_permit(&self, caller: &Caller) -> Result<StreamPermit, Refusal> {
        let key_permit = self.watches_per_key.acquire(caller.key.id.clone());
        let key_permit =
            key_permit.ok_or(Refusal::Full { what: "open streams for this API key" })?;
        let permit = Arc::clone(&self.watch_permits).try_acquire_owned();
        let what = "open event, receipt, pin and preload streams";
        let permit = permit.map_err(|_| Refusal::Full { what })?;
        Ok(StreamPermit { _global: permit, _per_key: key_permit })
    }

    /// Acquires a permit for a replay or snapshot.
    pub fn acquire_read_permit(&self) -> Result<OwnedSemaphorePermit, Refusal> {
        let permit = Arc::clone(&self.read_permits).try_acquire_owned();
        permit.map_err(|_| Refusal::Full { what: "concurrent replays and snapshots" })
    }

    /// Creates both ends of a stream.
    pub fn channel<T>(&self) -> (ResponseSender<T>, ResponseReceiver<T>) {
        let (sender, receiver) = mpsc::channel(MAX_BUFFERED_MESSAGES);
        let sender = ResponseSender {
            sender,
            stall_timeout: self.stall_timeout,
            metrics: Arc::clone(&self.metrics),
        };
        (sender, ReceiverStream::new(receiver))
    }

    /// Starts an operator stream. Besides the usual conditions, it ends when the caller is no longer authorized.
    pub fn spawn_operator_stream<T, W>(
        &self,
        permit: StreamPermit,
        caller: &Caller,
        work: impl FnOnce(Arc<ResponseSender<T>>) -> W,
    ) -> ResponseReceiver<T>
    where
        T: Send + 'static,
        W: Future<Output = Result<(), Refusal>> + Send + 'static,
    {
        let (access, records) = (Arc::clone(&self.access), self.records.clone());
        let expired = auth::expired(access, records, caller.clone());
        self.spawn_with_deadline(permit, caller.deadline, expired, work)
    }

    /// Starts a stream that `work` writes. It ends when `work` finishes, the client disconnects, `deadline` passes,
    /// `reason` resolves or the process shuts down.
    pub fn spawn_with_deadline<T, W>(
        &self,
        permit: impl Send + 'static,
        deadline: Option<Instant>,
        reason: impl Future<Output = Refusal> + Send + 'static,
        work: impl FnOnce(Arc<ResponseSender<T>>) -> W,
    ) -> ResponseReceiver<T>
    where
        T: Send + 'static,
        W: Future<Output = Result<(), Refusal>> + Send + 'static,
    {
        let (sender, responses) = self.channel();
        let sender = Arc::new(sender);
        let work = work(Arc::clone(&sender));
        let shutdown = self.lifecycle.end_streams.clone();
        self.lifecycle.tasks.spawn(async move {
            let result = tokio::select! {
                biased;
                () = shutdown.cancelled() => Err(Refusal::Draining),
                () = wait_for_deadline(deadline) => Err(Refusal::Deadline),
                () = sender.closed() => Ok(()),
                refusal = reason => Err(refusal),
                result = work => result,
            };
            if let (Err(refusal), Some(sender)) = (result, Arc::into_inner(sender)) {
                sender.end_with_error(refusal).await;
            }
            drop(permit);
        });
        responses
    }
}

impl<T> ResponseSender<T> {
    /// Sends a message, waiting for buffer space.
    ///
    /// # Errors
    /// [`Refusal::Stalled`] if the client has disconnected or stopped reading.
    pub async fn send(&self, message: T) -> Result<(), Refusal> {
        match timeout(self.stall_timeout, self.sender.send(Ok(message))).await {
            Ok(Ok(())) => Ok(()),
            Ok(Err(_)) | Err(_) => Err(Refusal::Stalled),
        }
    }

    /// Ends the stream with an error.
    pub async fn end_with_error(self, refusal: Refusal) {
        self.metrics.refused(refusal.reason());
        let last = self.sender.send(Err(refusal));
        // A client that does not read it in time is treated as gone.
        drop(timeout(FINAL_ERROR_SEND_TIMEOUT, last).await);
    }

    /// Waits until the client disconnects.
    pub(crate) async fn closed(&self) {
        self.sender.closed().await;
    }
}

async fn wait_for_deadline(deadline: Option<Instant>) {
    match deadline {
        Some(deadline) => sleep_until(deadline).await,
        None => std::future::pending().await,
    }
}
