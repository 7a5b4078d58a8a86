//! Leases, which let one control plane at a time run a group of jobs.
//!
//! A lease expires by the database's clock. A holder that cannot renew it stops earlier, by its own clock. If the holder was
//! paused and writes anyway, [`FencingToken::hold`] rejects the write.

use std::time::Duration;

use futures_util::future::BoxFuture;
use tokio::time::{Instant, sleep, timeout_at};
use wcdn_daemon::with_causes;
use wcdn_store::{StoreError, jobs::FencingToken};

use super::{Jobs, Next, status::StatusHandle};

#[derive(Debug, Clone, Copy)]
pub(super) struct Timing {
    /// How long a lease lasts without a renewal.
    pub(super) lease: Duration,
    /// Interval between renewals, and between attempts to acquire a lease.
    pub(super) renew: Duration,
    /// How much earlier a holder stops. Clocks differ in speed, and work takes a moment to end.
    pub(super) margin: Duration,
}

pub(super) const TIMING: Timing = Timing {
    lease: Duration::from_secs(15),
    renew: Duration::from_secs(3),
    margin: Duration::from_secs(2),
};

/// The name under which lease errors appear. Without it, jobs that cannot start would have no status at all.
const STATUS_NAME: &str = "hold-leases";

type RunTerm = Box<dyn Fn(FencingToken) -> BoxFuture<'static, ()> + Send + Sync>;

struct Lease {
    name: &'static str,
    jobs: Jobs,
    status: StatusHandle,
}

impl Jobs {
    /// Runs `run_term` whenever this control plane holds the lease, until the shutdown.
    pub(super) async fn compete_for_lease(self, name: &'static str, run_term: RunTerm) {
        let shutdown = self.shutdown.clone();
        let lease = Lease { name, status: self.board.register(STATUS_NAME), jobs: self };
        while let Some((fence, until)) = shutdown.run_until_cancelled(lease.acquire()).await {
            tracing::info!(job = name, "acquired the lease for a background job");
            tokio::select! {
                biased;
                () = shutdown.cancelled() => {}
                () = lease.keep(fence, until) => {
                    tracing::warn!(job = name, "lost the lease for a background job");
                }
                () = run_term(fence) => {}
            }
            // Another control plane can then take over at once.
            lease.record(lease.jobs.store.leave_job(fence).await);
            shutdown.run_until_cancelled(sleep(lease.jobs.timing.renew)).await;
        }
    }
}

impl Lease {
    /// Waits for the lease. Returns its token, and the time until which it may be used.
    async fn acquire(&self) -> (FencingToken, Instant) {
        let Jobs { store, holder, timing, .. } = &self.jobs;
        loop {
            let requested = Instant::now();
            let taken = self.record(store.take_job(self.name, holder, timing.lease).await);
            if let Some(fence) = taken.flatten() {
                return (fence, requested + timing.lease - timing.margin);
            }
            sleep(timing.renew).await;
        }
    }

    /// Renews the lease, and returns once it is lost.
    async fn keep(&self, fence: FencingToken, mut until: Instant) {
        let Jobs { store, timing, .. } = &self.jobs;
        loop {
            sleep(timing.renew.min(until.saturating_duration_since(Instant::now()))).await;
            let requested = Instant::now();
            let Ok(renewed) = timeout_at(until, store.renew_job(fence, timing.lease)).await else {
                self.record::<()>(Err(StoreError::Overdue));
                return;
            };
            match self.record(renewed) {
                Some(true) => until = requested + timing.lease - timing.margin,
                Some(false) => return,
                None => {}
            }
        }
    }

    fn record<T>(&self, result: Result<T, StoreError>) -> Option<T> {
        let describe = |error: &StoreError| {
            format!("cannot update the lease \"{}\": {}", self.name, with_causes(error)).into()
        };
        self.status.finish_pass(&result.as_ref().map(|_| Next::Idle).map_err(describe));
        result.ok()
    }
}

#[cfg(test)]
mod tests;
