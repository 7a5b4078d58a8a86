//! Pacing of bulk work: one batch at a time, with a pause after each.
//!
//! A purge, block or key revocation therefore waits for at most one small batch, in the log writer and on its way to the edges.
//! The pause is proportional to the duration of the batch, so bulk work slows down on a loaded database or host.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, sleep_until};
use wcdn_store::log::model::CommittedChange;

/// Length of the pause as a multiple of the batch's duration.
const IDLE_PAUSE_FACTOR: u32 = 1;

/// Length of the pause, as a multiple of the batch's duration, while urgent changes are being committed.
const BUSY_PAUSE_FACTOR: u32 = 4;

/// How long an urgent change keeps the longer pauses in force.
const BUSY_PERIOD_AFTER_URGENT_CHANGE: Duration = Duration::from_secs(2);

/// How long no batch starts after an urgent change, so that its delivery has the CPUs to itself.
const PAUSE_AFTER_URGENT_CHANGE: Duration = Duration::from_millis(5);

/// Upper limit of a pause: a batch that waited for a lock did not use the time.
const MAX_PAUSE: Duration = Duration::from_millis(250);

/// The queue that all bulk work of one control plane passes through.
#[derive(Debug, Default)]
pub(super) struct BulkWorkPacer {
    /// When the next batch may start. The lock is fair, and held for the duration of a batch.
    next: tokio::sync::Mutex<Option<Instant>>,
    last_urgent: Mutex<Option<Instant>>,
}

impl BulkWorkPacer {
    /// Takes note of changes that any control plane has committed.
    pub(super) fn observe_changes(&self, changes: &[CommittedChange]) {
        let is_routine = |kind: &str| {
            matches!(kind, "certify" | "names" | "file.delete" | "file.delete_version")
        };
        if changes.iter().any(|change| !is_routine(&change.kind)) {
            *self.last_urgent.lock() = Some(Instant::now());
        }
    }

    /// Runs one batch when its turn comes.
    pub(super) async fn run_batch<T>(&self, batch: impl Future<Output = T>) -> T {
        let mut next = self.next.lock().await;
        wait_until(*next).await;
        let urgent = *self.last_urgent.lock();
        wait_until(urgent.map(|at| at + PAUSE_AFTER_URGENT_CHANGE)).await;
        let started = Instant::now();
        let output = batch.await;
        let is_busy = self
            .last_urgent
            .lock()
            .is_some_and(|at| at.elapsed() < BUSY_PERIOD_AFTER_URGENT_CHANGE);
        let pause = started.elapsed() * if is_busy { BUSY_PAUSE_FACTOR } else { IDLE_PAUSE_FACTOR };
        *next = Some(Instant::now() + pause.min(MAX_PAUSE));
        output
    }
}

async fn wait_until(time: Option<Instant>) {
    if let Some(time) = time.filter(|time| *time > Instant::now()) {
        sleep_until(time).await;
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;
    use wcdn_proto::Position;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn batches_pause_longer_while_urgent_changes_arrive() {
        let pacer = BulkWorkPacer::default();
        let change = |kind: &str| CommittedChange {
            id: String::new(),
            kind: kind.to_owned(),
            first: Position::ORIGIN,
            last: Position::ORIGIN,
            committed_at_ms: 0,
            ids: 1,
            spared: 0,
            by: String::new(),
        };
        let pause = async || {
            pacer.run_batch(async { sleep(Duration::from_millis(10)).await }).await;
            let ended = Instant::now();
            pacer.run_batch(async { ended.elapsed().as_millis() }).await
        };
        pacer.observe_changes(&[change("certify")]);
        assert_eq!(pause().await, 10);
        pacer.observe_changes(&[change("key.revoke")]);
        assert_eq!(pause().await, 40);
        sleep(BUSY_PERIOD_AFTER_URGENT_CHANGE).await;
        assert_eq!(pause().await, 10);
    }
}
