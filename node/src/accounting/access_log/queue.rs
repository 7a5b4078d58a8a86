//! The buffer of formatted lines between requests and the writer thread.

use std::{mem, ops::ControlFlow, time::Duration};

use parking_lot::{Condvar, Mutex};

/// Number of queued bytes at which the writer is woken. A wakeup costs far more than a line.
pub(super) const BATCH_BYTES: usize = 64 << 10;

/// Maximum bytes that wait for the writer.
pub(super) const MAX_QUEUED_BYTES: usize = 4 << 20;

/// A bounded queue of complete lines. Its lock is never held during I/O.
#[derive(Debug, Default)]
pub(super) struct LineQueue {
    state: Mutex<State>,
    batch_ready: Condvar,
}

#[derive(Debug, Default)]
struct State {
    lines: Vec<u8>,
    is_closed: bool,
}

impl LineQueue {
    /// Appends a line. Returns false if the queue is full or closed.
    pub(super) fn try_push(&self, line: &[u8]) -> bool {
        let mut state = self.state.lock();
        let length = state.lines.len() + line.len();
        if state.is_closed || length > MAX_QUEUED_BYTES {
            return false;
        }
        state.lines.extend_from_slice(line);
        drop(state);
        if length >= BATCH_BYTES {
            self.batch_ready.notify_one();
        }
        true
    }

    /// Rejects further lines, and wakes the writer.
    pub(super) fn close(&self) {
        self.state.lock().is_closed = true;
        self.batch_ready.notify_one();
    }

    /// Waits up to `timeout` for a full batch, then appends all queued lines to `batch`. Breaks if they are the last.
    pub(super) fn drain_into(&self, batch: &mut Vec<u8>, timeout: Duration) -> ControlFlow<()> {
        let mut state = self.state.lock();
        if !state.is_closed && state.lines.len() < BATCH_BYTES {
            self.batch_ready.wait_for(&mut state, timeout);
        }
        if batch.is_empty() {
            mem::swap(batch, &mut state.lines);
        } else {
            batch.append(&mut state.lines);
        }
        if state.is_closed { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    }
}
