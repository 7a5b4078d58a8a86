//! Asking an origin, and another one too when the first lets us wait longer than is usual.

use std::{future::ready, sync::Arc};

use futures_util::{FutureExt as _, future::BoxFuture};
use tokio::time::{Instant, timeout_at};

use super::{failover::Failover, in_place::pin_in_place, task::Task};
use crate::origin::{
    Origin, Permit,
    attempt::{AttemptError, ByteRange, Download},
};

/// A download whose head has come, or who failed to give one and why.
type Opened = Result<Download, (Arc<Origin>, AttemptError)>;

/// A request to an origin whose response has not been read yet. It can move to another download.
pub(super) struct PendingRequest {
    pub(super) origin: Arc<Origin>,
    pub(super) sent_at: Instant,
    pub(super) is_whole_blob: bool,
    pub(super) response: BoxFuture<'static, Result<Download, AttemptError>>,
}

impl PendingRequest {
    /// Wraps a request whose head has arrived.
    pub(super) fn opened(download: Download, sent_at: Instant, is_whole_blob: bool) -> Self {
        let origin = Arc::clone(download.origin());
        Self { origin, sent_at, is_whole_blob, response: ready(Ok(download)).boxed() }
    }
}

impl Task {
    /// Opens a download at the origin of `permit`, or at the next of the course if that one's head
    /// comes sooner. Who is overtaken may be asked again later on: it did nothing wrong. If one
    /// fails, that is noted, and the other is waited for.
    ///
    /// # Cancel safety
    /// Cancel safe: the course asks whoever was asked again.
    pub(super) async fn open(
        &self,
        permit: Permit,
        failover: &mut Failover,
        wanted: Option<ByteRange>,
    ) -> Opened {
        self.await_head(&mut Some(self.send(permit, wanted.clone())), failover, wanted).await
    }

    /// Creates a request for `wanted`, or for the whole blob.
    pub(super) fn send(&self, permit: Permit, wanted: Option<ByteRange>) -> PendingRequest {
        let (pool, id) = (self.shared.pool.clone(), self.fill.key.id);
        let (origin, hashes) = (Arc::clone(permit.origin()), self.proof.get().cloned().flatten());
        let is_whole_blob = wanted.is_none();
        let response = pin_in_place(move || async move {
            Download::open_part(permit, &id, wanted, pool.fetch(), hashes).await
        });
        PendingRequest { origin, sent_at: Instant::now(), is_whole_blob, response }
    }

    /// Like [`Self::open`] for a request that exists already.
    ///
    /// # Cancel safety
    /// Cancel safe: the request stays in `first` unless it has completed.
    pub(super) async fn await_head(
        &self,
        first: &mut Option<PendingRequest>,
        failover: &mut Failover,
        wanted: Option<ByteRange>,
    ) -> Opened {
        let opened = self.race(first, failover, wanted).await;
        if let Ok(download) = &opened {
            failover.heard_of(download.origin());
        }
        opened
    }

    async fn race(
        &self,
        first: &mut Option<PendingRequest>,
        failover: &mut Failover,
        wanted: Option<ByteRange>,
    ) -> Opened {
        let pool = &self.shared.pool;
        if !failover.may_hedge() {
            return head(first).await;
        }
        // From then on it may be reading a large blob, or be silent: another is asked, as if it had failed.
        let late = pool.fetch().head_timeout.duration();
        let patience = pool.patience().unwrap_or(late).min(late);
        let late_at = Instant::now() + late;
        let early = Box::pin(self.until_hedge_is_due(patience, head(first)));
        if let Ok(Some(opened)) = timeout_at(late_at, early).await {
            return opened;
        }
        if Instant::now() < late_at
            && !pool.may_hedge()
            && let Ok(opened) = timeout_at(late_at, head(first)).await
        {
            return opened;
        }
        let Some(permit) = failover.spare() else {
            return head(first).await;
        };
        let other = Arc::clone(permit.origin());
        let hedged = Instant::now();
        let mut second = Some(self.send(permit, wanted));
        let (won, opened) = tokio::select! {
            biased;
            opened = head(first) => (false, opened),
            opened = head(&mut second) => (true, opened),
        };
        pool.metrics().hedge(if won == opened.is_ok() { "won" } else { "lost" });
        match (won, opened) {
            (false, Ok(download)) => {
                other.kept_waiting(hedged.elapsed());
                failover.put_back(other);
                Ok(download)
            }
            (true, Ok(download)) => {
                if let Some(overtaken) = first.take() {
                    overtaken.origin.overtaken(overtaken.sent_at.elapsed());
                    failover.put_back(Arc::clone(&overtaken.origin));
                    self.see_out(overtaken);
                }
                Ok(download)
            }
            (false, Err((origin, error))) => {
                failover.failed(&origin, &error);
                head(&mut second).await
            }
            (true, Err((origin, error))) => {
                failover.failed(&origin, &error);
                head(first).await
            }
        }
    }

    /// Waits, on the side, for the head that was overtaken, under its deadline and permit: how
    /// slow an origin is, and that it has fallen silent, would never be known if whoever lets us
    /// wait were let off each time.
    fn see_out(&self, PendingRequest { origin, response, .. }: PendingRequest) {
        let shutdown = self.shared.shutdown.clone();
        self.shared.tasks.spawn(async move {
            if let Some(Err(error)) = shutdown.run_until_cancelled(response).await {
                origin.failed(&error);
            }
        });
    }
}

/// Waits for the head of the request in `slot`, and then empties the slot.
///
/// # Cancel safety
/// Cancel safe.
async fn head(slot: &mut Option<PendingRequest>) -> Opened {
    let request = slot.as_mut().expect("a request is awaited only until it completes");
    let opened =
        (&mut request.response).await.map_err(|error| (Arc::clone(&request.origin), error));
    *slot = None;
    opened
}
