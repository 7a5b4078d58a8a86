//! The passing of epochs.
//!
//! Epochs advance when the state is next read, not on a timer: under a paused Tokio clock, a timer would make every
//! idle test jump to the next epoch.

use parking_lot::MutexGuard;
use tokio::time::Instant;

use super::{Chain, State, millis};

impl Chain {
    /// Returns the current epoch.
    pub fn epoch(&self) -> u32 {
        self.current().epoch
    }

    /// Enters `epoch`, and reports `started_ms` as its start in Unix milliseconds.
    ///
    /// The start is only reported, so it can follow the faked clock of another process. The epoch ends by itself one
    /// [`State::epoch_duration`] after this call.
    pub fn set_epoch(&self, epoch: u32, started_ms: u64) {
        let mut state = self.state.lock();
        state.epoch = epoch;
        state.started_ms = started_ms;
        state.started = Instant::now();
        self.commit(&mut state);
    }

    /// Locks the state, after entering any epochs that are due.
    pub(super) fn current(&self) -> MutexGuard<'_, State> {
        let mut state = self.state.lock();
        let count = state.epochs_due();
        if count > 0 {
            let span = state.epoch_duration.saturating_mul(count);
            state.epoch = state.epoch.saturating_add(count);
            state.started_ms = state.started_ms.saturating_add(millis(span));
            state.started += span;
            self.commit(&mut state);
        }
        state
    }
}

impl State {
    /// Returns the number of whole epochs that have passed since the current one started.
    fn epochs_due(&self) -> u32 {
        // As on Walrus, the next epoch cannot start before the change to this one is complete.
        if self.is_changing {
            return 0;
        }
        let due = self.started.elapsed().as_nanos().checked_div(self.epoch_duration.as_nanos());
        u32::try_from(due.unwrap_or(0)).unwrap_or(u32::MAX)
    }
}
