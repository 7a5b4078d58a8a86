//! The clock that schedules jobs.

use std::time::Duration;

use tokio::{
    sync::watch,
    time::{Instant, sleep},
};

/// Real time, plus whatever a test has skipped. Clones share the skipped time.
///
/// Tokio's paused time cannot serve here: it advances whenever a task waits for the database, which then times out.
#[derive(Debug, Clone, Default)]
pub struct Clock {
    skipped: watch::Sender<Duration>,
}

impl Clock {
    /// Skips time, so that jobs become due without a wait. Leases and stored timestamps are not affected.
    pub fn advance(&self, time: Duration) {
        self.skipped.send_modify(|skipped| *skipped += time);
    }

    pub(crate) fn now(&self) -> Instant {
        Instant::now() + *self.skipped.borrow()
    }

    /// Returns the Unix time in milliseconds.
    pub(super) fn now_ms(&self) -> u64 {
        wcdn_store::now_ms().saturating_add(millis(*self.skipped.borrow()))
    }

    /// Waits until `time` has passed since `start`.
    pub(super) async fn sleep_since(&self, start: Instant, time: Duration) {
        let mut skips = self.skipped.subscribe();
        loop {
            let remaining = time.saturating_sub(self.now().saturating_duration_since(start));
            if remaining.is_zero() {
                return;
            }
            tokio::select! {
                () = sleep(remaining) => {}
                _ = skips.changed() => {}
            }
        }
    }
}

pub(super) fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}
