//! The control plane's time, by which signed URLs expire.
//!
//! After the first sync, only the monotonic clock is read, so a wrong or adjusted system clock has no effect. After a
//! start without a control plane, the system clock is used with the last saved offset.

use std::{
    sync::atomic::{
        AtomicI64, AtomicU64,
        Ordering::{Acquire, Release},
    },
    time::{Duration, SystemTime},
};

use crate::event_log::positions::since_boot;

/// A clock synchronized to the control plane.
#[derive(Debug, Default)]
pub(crate) struct SyncedClock {
    /// Boot time of this host by the control plane's clock, in Unix milliseconds; 0 before the first sync.
    boot_ms: AtomicU64,
    /// Saved offset of the control plane's clock from the system clock.
    saved_offset_ms: AtomicI64,
}

impl SyncedClock {
    /// Synchronizes to a control plane's Unix time in milliseconds. Ignores 0, which means that none was sent.
    pub(crate) fn sync(&self, now_ms: u64) {
        if now_ms > 0 {
            let boot_ms = now_ms.saturating_sub(millis(since_boot()));
            self.boot_ms.store(boot_ms.max(1), Release);
        }
    }

    /// Returns the Unix time in milliseconds.
    pub(crate) fn now_ms(&self) -> u64 {
        match self.boot_ms.load(Acquire) {
            0 => system_time_ms().saturating_add_signed(self.saved_offset_ms.load(Acquire)),
            boot_ms => boot_ms.saturating_add(millis(since_boot())),
        }
    }

    /// Returns how far the control plane's clock is ahead of the system clock.
    pub(super) fn offset_ms(&self) -> i64 {
        self.now_ms().wrapping_sub(system_time_ms()).cast_signed()
    }

    /// Restores the saved offset.
    pub(super) fn restore_offset(&self, offset_ms: i64) {
        self.saved_offset_ms.store(offset_ms, Release);
    }
}

fn system_time_ms() -> u64 {
    millis(SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default())
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether two readings are of the same time, on a machine that is busy.
    fn is_near(one: i64, other: i64) -> bool {
        (one - other).abs() < 60_000
    }

    #[test]
    fn clock_follows_the_control_plane_and_survives_a_restart() {
        const AHEAD: i64 = 300_000;
        let clock = SyncedClock::default();
        clock.sync(0);
        assert!(is_near(clock.offset_ms(), 0), "nobody has told");
        clock.sync(system_time_ms() + AHEAD.unsigned_abs());
        assert!(is_near(clock.offset_ms(), AHEAD));
        let again = SyncedClock::default();
        again.restore_offset(clock.offset_ms());
        assert!(is_near(again.offset_ms(), AHEAD));
        again.sync(system_time_ms() - AHEAD.unsigned_abs());
        assert!(is_near(again.offset_ms(), -AHEAD));
    }
}
