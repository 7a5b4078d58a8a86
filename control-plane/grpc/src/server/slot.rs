//! The limit that a connection counts against.
//!
//! Edges open many bulk connections, often from one NAT address. Those have a limit of their own,
//! so that they cannot keep sessions and operators out.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use wcdn_core::limits::connections::ConnectionPermit;

/// The permits of one connection.
#[derive(Debug)]
pub(crate) struct Slot {
    permits: Mutex<Permits>,
    bulk_limit: Arc<Semaphore>,
}

#[derive(Debug)]
enum Permits {
    Ordinary { _port: OwnedSemaphorePermit, _client: ConnectionPermit },
    Bulk { _permit: OwnedSemaphorePermit },
}

impl Slot {
    pub(super) fn new(
        port: OwnedSemaphorePermit,
        client: ConnectionPermit,
        bulk_limit: Arc<Semaphore>,
    ) -> Self {
        Self { permits: Mutex::new(Permits::Ordinary { _port: port, _client: client }), bulk_limit }
    }

    /// Counts the connection as a bulk connection from now on. Returns `false` at that limit.
    pub(super) fn move_to_bulk(&self) -> bool {
        let mut permits = self.permits.lock();
        if matches!(*permits, Permits::Ordinary { .. }) {
            let Ok(permit) = Arc::clone(&self.bulk_limit).try_acquire_owned() else { return false };
            *permits = Permits::Bulk { _permit: permit };
        }
        true
    }

    pub(super) fn is_bulk(&self) -> bool {
        matches!(*self.permits.lock(), Permits::Bulk { .. })
    }
}
