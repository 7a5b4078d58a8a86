//! Whether a process still does its work, or only a new start helps.
//!
//! Load is no hang: a thread that has much to do goes from task to task, and one that hangs stays in the same.

use std::{mem, time::Duration};

use tokio::{runtime::RuntimeMetrics, time::Instant};

/// Why only a new start helps.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Hang {
    /// Threads of the runtime do not come out of a task; what waits for that task waits for ever.
    #[error("{count} of {all} worker threads are stuck")]
    Threads {
        /// Those that hang.
        count: usize,
        /// All that there are.
        all: usize,
    },
    /// A part that the process cannot do without has ended.
    #[error("{0} stopped unexpectedly")]
    Part(&'static str),
}

/// What is known of that.
#[derive(Debug, Default)]
pub(crate) struct Liveness {
    /// The first needed part that ended before its time.
    pub(crate) ended: Option<&'static str>,
    /// Each thread as it was found, and for how long it has been so.
    threads: Vec<(Progress, Duration)>,
    looked_at: Option<Instant>,
}

/// How far a thread of the runtime is. While it has work, it notes after every few dozen tasks how long they took.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Progress {
    /// How often it went to sleep and woke up: odd while it sleeps.
    turns: u64,
    /// How long it has worked.
    busy: Duration,
}

/// How long a thread may be in the same tasks. Those of ours take milliseconds.
const STUCK: Duration = Duration::from_secs(30);

/// What counts between two looks at most: of a process that was stopped, or a machine that stood still, nobody knows
/// whether it hangs.
const LOOK: Duration = Duration::from_secs(15);

impl Liveness {
    /// What is wrong now. Whoever wants to know must ask again and again: it is found by comparing.
    pub(crate) fn hang(
        &mut self,
        now: Instant,
        threads: impl Iterator<Item = Progress>,
    ) -> Option<Hang> {
        let last = self.looked_at.replace(now);
        let passed = last.map_or(Duration::ZERO, |last| now.saturating_duration_since(last));
        let before = mem::take(&mut self.threads);
        let for_how_long = |n: usize, progress: Progress| match before.get(n) {
            Some((same, so_far)) if progress == *same && !progress.sleeps() => {
                *so_far + passed.min(LOOK)
            }
            _ => Duration::ZERO,
        };
        self.threads = threads.enumerate().map(|(n, it)| (it, for_how_long(n, it))).collect();
        let count = self.threads.iter().filter(|(_, stuck)| *stuck >= STUCK).count();
        let hang = (count > 0).then_some(Hang::Threads { count, all: self.threads.len() });
        self.ended.map(Hang::Part).or(hang)
    }
}

impl Progress {
    /// That of each thread.
    pub(crate) fn of(runtime: &RuntimeMetrics) -> impl Iterator<Item = Self> {
        (0..runtime.num_workers()).map(move |worker| Self {
            turns: runtime.worker_park_unpark_count(worker),
            busy: runtime.worker_total_busy_duration(worker),
        })
    }

    fn sleeps(self) -> bool {
        self.turns % 2 == 1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What is found at the last of some looks, each so long after the one before, at threads of which one gets no further.
    fn found(looks: u32, apart: Duration, stuck: Progress) -> Option<Hang> {
        let (mut liveness, start) = (Liveness::default(), Instant::now());
        (0..looks).fold(None, |_, n| {
            let busy = Progress { turns: 4, busy: apart * n };
            liveness.hang(start + apart * n, [busy, stuck].into_iter())
        })
    }

    const STUCK_THREAD: Progress = Progress { turns: 2, busy: Duration::from_secs(1) };

    #[test]
    fn a_thread_that_stays_in_a_task_hangs_and_one_with_much_to_do_does_not() {
        assert_eq!(found(30, Duration::from_secs(1), STUCK_THREAD), None);
        let hang = Some(Hang::Threads { count: 1, all: 2 });
        assert_eq!(found(31, Duration::from_secs(1), STUCK_THREAD), hang);
        assert_eq!(found(3, Duration::from_secs(15), STUCK_THREAD), hang);
    }

    #[test]
    fn a_thread_without_work_does_not_hang() {
        let sleeps = Progress { turns: 3, ..STUCK_THREAD };
        assert_eq!(found(1_000, Duration::from_secs(1), sleeps), None);
    }

    #[test]
    fn a_machine_that_slept_did_not_hang() {
        assert_eq!(found(2, Duration::from_secs(3_600), STUCK_THREAD), None);
    }
}
