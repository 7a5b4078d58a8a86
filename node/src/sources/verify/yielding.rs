//! Yielding the core to those who serve viewers.

use std::{thread, time::Duration};

use rustix::time::{ClockId, clock_gettime};
use tokio::time::Instant;

/// How a thread with long work shares its core.
///
/// A low priority alone does not help whoever has to answer now: the kernel lets a thread go on for some
/// milliseconds once it runs. So it offers its core again and again. But each time that somebody takes it, the
/// kernel (seen with Linux 6.18) forgets what the thread was owed: on a core that is never idle it would get next to
/// nothing, and blobs would stay unchecked. Then it stops offering until there is room, and has what its priority
/// gives it.
#[derive(Debug)]
pub(super) struct Yielding {
    is_enabled: bool,
    since: Instant,
    /// Processor time of the thread by then.
    used: Duration,
    offers: bool,
}

/// How long it takes to see what the thread gets.
const WINDOW: Duration = Duration::from_millis(50);

/// The least share of a core with which it goes on offering, one in so many: half of what the priority gives beside
/// one busy thread.
const LEAST: u32 = 20;

/// The share from which on it offers again: more than the priority gives, so that there is room.
const ROOM: u32 = 6;

impl Yielding {
    /// For a thread that begins to work now.
    pub(super) fn new(is_enabled: bool) -> Self {
        Self { is_enabled, since: Instant::now(), used: used(), offers: true }
    }

    /// Leaves out a time in which the thread wanted no core: what it did not use, nobody took from it.
    pub(super) fn slept(&mut self, time: Duration) {
        self.since += time;
    }

    /// Lets others have the core, if any want it.
    pub(super) fn yield_core(&mut self) {
        if self.is_enabled && self.offers {
            thread::yield_now();
        }
        let passed = self.since.elapsed();
        if passed >= WINDOW {
            let used = used();
            self.offers = may_offer(self.offers, used.saturating_sub(self.used), passed);
            (self.since, self.used) = (Instant::now(), used);
        }
    }
}

/// Whether a thread that used so much of its core offers it from now on.
fn may_offer(offers: bool, used: Duration, of: Duration) -> bool {
    used * if offers { LEAST } else { ROOM } >= of
}

/// Processor time of this thread.
fn used() -> Duration {
    clock_gettime(ClockId::ThreadCPUTime).try_into().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_with_almost_no_throughput_stops_offering_until_capacity_frees() {
        let after = |offers, millis| may_offer(offers, Duration::from_millis(millis), WINDOW);
        assert!(after(true, 50) && after(true, 5));
        assert!(!after(true, 1));
        assert!(!after(false, 5), "what its priority gives it");
        assert!(after(false, 25));
    }
}
