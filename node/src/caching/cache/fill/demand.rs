//! Counts the readers of a fill, and decides when a fill without readers is abandoned.

use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use tokio::{
    sync::Notify,
    time::{Instant, timeout_at},
};

/// How long a fill continues after a range was read. Players and slicing caches request a blob one range at a time.
const GRACE_PERIOD: Duration = Duration::from_secs(2);

/// The readers of one fill.
#[derive(Debug, Default)]
pub(super) struct Demand {
    readers: Mutex<Readers>,
    changed: Notify,
}

#[derive(Debug, Default, Clone, Copy)]
struct Readers {
    count: usize,
    grace_until: Option<Instant>,
    /// Number of notifications so far. It reveals a reader that joined and left between two checks.
    version: u64,
}

impl Demand {
    /// Adds a reader. The caller holds the lock of the fill table.
    pub(super) fn join(&self) {
        let mut readers = self.readers.lock();
        readers.count += 1;
        if readers.count == 1 {
            self.notify(readers);
        }
    }

    /// Removes a reader, and restarts the grace period if its client is likely to request another range.
    pub(super) fn leave(&self, may_return: bool) {
        let mut readers = self.readers.lock();
        readers.count -= 1;
        if may_return {
            readers.grace_until = Some(Instant::now() + GRACE_PERIOD);
        }
        if readers.count == 0 {
            self.notify(readers);
        }
    }

    /// Makes [`Self::abandoned`] call its closures again, because their results may have changed.
    pub(super) fn recheck(&self) {
        self.notify(self.readers.lock());
    }

    fn notify(&self, mut readers: MutexGuard<'_, Readers>) {
        readers.version += 1;
        drop(readers);
        self.changed.notify_waiters();
    }

    /// Returns once the fill has no readers, the grace period is over, and `remove` has returned `true`.
    ///
    /// The grace period applies only while `reserve` grants memory for the fill's body. `remove` must call its argument
    /// under the lock of the fill table, to confirm that no reader has joined since.
    pub(super) async fn abandoned<R>(
        &self,
        reserve: impl Fn() -> Option<R>,
        remove: impl Fn(&dyn Fn() -> bool) -> bool,
    ) {
        loop {
            // Created first, so that it receives every change after the read below.
            let changed = self.changed.notified();
            let Readers { count, grace_until, version } = *self.readers.lock();
            if count == 0 {
                if let Some(deadline) = grace_until.filter(|it| *it > Instant::now())
                    && let Some(_reservation) = reserve()
                {
                    let _changed_or_expired = timeout_at(deadline, changed).await;
                    continue;
                }
                if remove(&|| self.readers.lock().version == version) {
                    return;
                }
            }
            changed.await;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::{cell::Cell, pin::pin};

    use futures_util::FutureExt as _;
    use tokio::time::timeout;

    use super::*;

    fn read(demand: &Demand, may_return: bool) {
        demand.join();
        demand.leave(may_return);
    }

    #[tokio::test(start_paused = true)]
    async fn grace_period_runs_from_the_last_range_however_late_the_fill_is_polled() {
        let demand = Demand::default();
        let mut abandoned = pin!(demand.abandoned(|| Some(()), |is_idle| is_idle()));
        for ranges_between_polls in 1..=3 {
            (0..ranges_between_polls).for_each(|_| read(&demand, true));
            demand.recheck();
            assert!(timeout(GRACE_PERIOD * 3 / 4, &mut abandoned).await.is_err());
        }
        let start = Instant::now();
        abandoned.await;
        assert_eq!(start.elapsed(), GRACE_PERIOD / 4);
    }

    #[tokio::test(start_paused = true)]
    async fn no_grace_period_without_a_range_or_without_memory() {
        for (may_return, memory) in [(false, Some(())), (true, None)] {
            let demand = Demand::default();
            demand.join();
            let mut abandoned = pin!(demand.abandoned(|| memory, |is_idle| is_idle()));
            assert!(timeout(GRACE_PERIOD * 10, &mut abandoned).await.is_err());
            demand.leave(may_return);
            assert!(abandoned.now_or_never().is_some());
        }
    }

    #[tokio::test(start_paused = true)]
    async fn range_read_just_before_the_removal_keeps_the_fill() {
        let (demand, is_first, start) = (Demand::default(), Cell::new(true), Instant::now());
        let remove = |is_idle: &dyn Fn() -> bool| {
            if is_first.take() {
                read(&demand, true);
            }
            is_idle()
        };
        demand.abandoned(|| Some(()), remove).await;
        assert_eq!(start.elapsed(), GRACE_PERIOD);
    }
}
