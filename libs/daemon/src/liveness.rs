//! Detects a hung process that needs a restart.
//!
//! Load is not a hang: a busy thread moves from task to task, while a hung thread stays in one.

use std::{mem, time::Duration};

use tokio::{runtime::RuntimeMetrics, time::Instant};

/// The reason why a process needs a restart.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Hang {
    /// Runtime threads are blocked in a task, so anything that awaits that task waits forever.
    #[error("{count} of {all} worker threads are stuck")]
    Threads {
        /// Number of stuck threads.
        count: usize,
        /// Total number of worker threads.
        all: usize,
    },
    /// An essential component has stopped.
    #[error("{0} stopped unexpectedly")]
    Part(&'static str),
}

/// State of the hang detector.
#[derive(Debug, Default)]
pub(crate) struct HangDetector {
    /// The first essential component that stopped unexpectedly.
    pub(crate) stopped_component: Option<&'static str>,
    /// Each thread's last observed progress, and how long it has been unchanged.
    threads: Vec<(WorkerProgress, Duration)>,
    checked_at: Option<Instant>,
}

/// Progress counters of a runtime thread. A busy thread updates its busy time every few dozen tasks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct WorkerProgress {
    /// Number of parks and unparks. Odd while the thread is parked.
    park_unpark_count: u64,
    /// Total busy time.
    busy: Duration,
}

/// Time without progress after which a thread counts as stuck. WCDN's tasks take milliseconds.
const STUCK_THREAD_TIMEOUT: Duration = Duration::from_secs(30);

/// Maximum time counted between two checks. A suspended process or paused host is not evidence of a hang.
const MAX_CHECK_INTERVAL: Duration = Duration::from_secs(15);

impl HangDetector {
    /// Returns the current hang, if any. Call it periodically: it compares progress between calls.
    pub(crate) fn detect_hang(
        &mut self,
        now: Instant,
        threads: impl Iterator<Item = WorkerProgress>,
    ) -> Option<Hang> {
        let last = self.checked_at.replace(now);
        let elapsed = last.map_or(Duration::ZERO, |last| now.saturating_duration_since(last));
        let before = mem::take(&mut self.threads);
        let stalled_for = |n: usize, progress: WorkerProgress| match before.get(n) {
            Some((previous, stalled)) if progress == *previous && !progress.is_parked() => {
                *stalled + elapsed.min(MAX_CHECK_INTERVAL)
            }
            _ => Duration::ZERO,
        };
        self.threads = threads.enumerate().map(|(n, it)| (it, stalled_for(n, it))).collect();
        let count = self.threads.iter().filter(|(_, stuck)| *stuck >= STUCK_THREAD_TIMEOUT).count();
        let hang = (count > 0).then_some(Hang::Threads { count, all: self.threads.len() });
        self.stopped_component.map(Hang::Part).or(hang)
    }
}

impl WorkerProgress {
    /// Samples the progress of each worker thread.
    pub(crate) fn sample_workers(runtime: &RuntimeMetrics) -> impl Iterator<Item = Self> {
        (0..runtime.num_workers()).map(move |worker| Self {
            park_unpark_count: runtime.worker_park_unpark_count(worker),
            busy: runtime.worker_total_busy_duration(worker),
        })
    }

    fn is_parked(self) -> bool {
        self.park_unpark_count % 2 == 1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What is found at the last of some looks, each so long after the one before, at threads of which one gets no further.
    fn found(looks: u32, apart: Duration, stuck: WorkerProgress) -> Option<Hang> {
        let (mut liveness, start) = (HangDetector::default(), Instant::now());
        (0..looks).fold(None, |_, n| {
            let busy = WorkerProgress { park_unpark_count: 4, busy: apart * n };
            liveness.detect_hang(start + apart * n, [busy, stuck].into_iter())
        })
    }

    const STUCK_THREAD: WorkerProgress =
        WorkerProgress { park_unpark_count: 2, busy: Duration::from_secs(1) };

    #[test]
    fn blocked_thread_is_detected_as_hung_and_a_busy_one_is_not() {
        assert_eq!(found(30, Duration::from_secs(1), STUCK_THREAD), None);
        let hang = Some(Hang::Threads { count: 1, all: 2 });
        assert_eq!(found(31, Duration::from_secs(1), STUCK_THREAD), hang);
        assert_eq!(found(3, Duration::from_secs(15), STUCK_THREAD), hang);
    }

    #[test]
    fn a_thread_without_work_does_not_hang() {
        let sleeps = WorkerProgress { park_unpark_count: 3, ..STUCK_THREAD };
        assert_eq!(found(1_000, Duration::from_secs(1), sleeps), None);
    }

    #[test]
    fn a_machine_that_slept_did_not_hang() {
        assert_eq!(found(2, Duration::from_secs(3_600), STUCK_THREAD), None);
    }
}
