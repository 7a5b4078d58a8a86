//! The memory budget for HTTP/2 receive windows, which all ports share.
//!
//! A client uploads one window per round trip. If it is faster than the spool, the whole window
//! waits in memory, so only some connections get one that fits a long link.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The window of a connection within the budget. It exceeds Linux's default limit of 4 MiB on the
/// sender's socket buffer.
pub const LARGE_WINDOW_BYTES: u32 = 5 << 20;

/// The window of every other connection.
pub const SMALL_WINDOW_BYTES: u32 = 1 << 20;

const MAX_LARGE_WINDOWS: usize = 32;

/// The large windows that are not in use.
#[derive(Debug)]
pub struct WindowBudget(Arc<Semaphore>);

/// One connection's window. It returns to the budget when the last clone is dropped.
#[derive(Debug, Clone)]
pub struct ReceiveWindow {
    /// The size for each stream, and for all streams together.
    pub bytes: u32,
    permit: Arc<Mutex<Option<OwnedSemaphorePermit>>>,
}

impl Default for WindowBudget {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(MAX_LARGE_WINDOWS)))
    }
}

impl WindowBudget {
    /// Returns the window for a new connection.
    pub fn grant(&self) -> ReceiveWindow {
        let permit = Arc::clone(&self.0).try_acquire_owned().ok();
        let bytes = if permit.is_some() { LARGE_WINDOW_BYTES } else { SMALL_WINDOW_BYTES };
        ReceiveWindow { bytes, permit: Arc::new(Mutex::new(permit)) }
    }
}

impl ReceiveWindow {
    /// Returns the window to the budget early, for a connection that will not fill it.
    pub fn release(&self) {
        *self.permit.lock() = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn windows_are_small_while_the_budget_is_used_up() {
        let budget = WindowBudget::default();
        let held: Vec<_> = (0..MAX_LARGE_WINDOWS).map(|_| budget.grant()).collect();
        assert!(held.iter().all(|window| window.bytes == LARGE_WINDOW_BYTES));
        assert_eq!(budget.grant().bytes, SMALL_WINDOW_BYTES);
        held[0].release();
        assert_eq!(budget.grant().bytes, LARGE_WINDOW_BYTES);
        assert_eq!(budget.grant().bytes, LARGE_WINDOW_BYTES, "a dropped window returns");
    }
}
