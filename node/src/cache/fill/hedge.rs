//! Asking an origin, and another one too when the first lets us wait longer than is usual.

use std::sync::Arc;

use tokio::time::{Instant, timeout};
use wcdn_types::BlobId;

use super::{failover::Failover, task::Task};
use crate::{
    origin::{
        Origin, Permit, Pool,
        attempt::{AttemptError, ByteRange, Download},
    },
    storage_nodes::PendingHashes,
};

/// A download whose head has come, or who failed to give one and why.
type Opened = Result<Download, (Arc<Origin>, AttemptError)>;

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
        let opened = self.race(permit, failover, wanted).await;
        if let Ok(download) = &opened {
            failover.heard_of(download.origin());
        }
        opened
    }

    async fn race(
        &self,
        permit: Permit,
        failover: &mut Failover,
        wanted: Option<ByteRange>,
    ) -> Opened {
        let (pool, id) = (&self.shared.pool, self.fill.key.id);
        let hashes = || self.proof.get().cloned().flatten();
        let one = Arc::clone(permit.origin());
        let asked = Instant::now();
        let mut first = Box::pin(ask(pool.clone(), id, permit, wanted.clone(), hashes()));
        if !failover.may_hedge() {
            return first.await;
        }
        // From then on it may be reading a large blob, or be silent: another is asked, as if it had failed.
        let late = pool.fetch().head_timeout.duration();
        let patience = pool.patience().unwrap_or(late).min(late);
        if let Ok(opened) = timeout(patience, first.as_mut()).await {
            return opened;
        }
        if patience < late
            && !pool.may_hedge()
            && let Ok(opened) = timeout(late - patience, first.as_mut()).await
        {
            return opened;
        }
        let Some(permit) = failover.spare() else {
            return first.await;
        };
        let other = Arc::clone(permit.origin());
        let hedged = Instant::now();
        let mut second = Box::pin(ask(pool.clone(), id, permit, wanted, hashes()));
        let (won, opened) = tokio::select! {
            biased;
            opened = first.as_mut() => (false, opened),
            opened = second.as_mut() => (true, opened),
        };
        pool.metrics().hedge(if won == opened.is_ok() { "won" } else { "lost" });
        match (won, opened) {
            (false, Ok(download)) => {
                other.kept_waiting(hedged.elapsed());
                failover.put_back(other);
                Ok(download)
            }
            (true, Ok(download)) => {
                one.overtaken(asked.elapsed());
                failover.put_back(one);
                self.see_out(first);
                Ok(download)
            }
            (false, Err((origin, error))) => {
                failover.failed(&origin, &error);
                second.await
            }
            (true, Err((origin, error))) => {
                failover.failed(&origin, &error);
                first.await
            }
        }
    }

    /// Waits, on the side, for the head that was overtaken, under its deadline and permit: how
    /// slow an origin is, and that it has fallen silent, would never be known if whoever lets us
    /// wait were let off each time.
    fn see_out(&self, overtaken: impl Future<Output = Opened> + Send + 'static) {
        let shutdown = self.shared.shutdown.clone();
        self.shared.tasks.spawn(async move {
            let opened = shutdown.run_until_cancelled(overtaken).await;
            if let Some(Err((origin, error))) = opened {
                origin.failed(&error);
            }
        });
    }
}

async fn ask(
    pool: Pool,
    id: BlobId,
    permit: Permit,
    wanted: Option<ByteRange>,
    hashes: Option<PendingHashes>,
) -> Opened {
    let origin = Arc::clone(permit.origin());
    let opened = Download::open_part(permit, &id, wanted, pool.fetch(), hashes).await;
    opened.map_err(|error| (origin, error))
}
