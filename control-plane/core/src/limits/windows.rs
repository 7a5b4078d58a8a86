//! The memory budget for HTTP/2 receive windows, which all ports share.
//!
//! A client uploads one window per round trip. If it is faster than the spool, the whole window
//! waits in memory, so only some connections get one that fits a long link. A window is fixed when
//! its connection opens, and browsers and SDKs keep idle connections open for hours. The budget
//! therefore counts only active connections, and a limit per client bounds the idle ones.

use std::{
    net::IpAddr,
    sync::{Arc, Weak},
    time::Duration,
};

use parking_lot::Mutex;
use tokio::time::Instant;
use wcdn_daemon::proxy::Customer;

/// The window of a connection within the budget. It exceeds Linux's default limit of 4 MiB on the
/// sender's socket buffer.
pub const LARGE_WINDOW_BYTES: u32 = 5 << 20;

/// The window of every other connection.
pub const SMALL_WINDOW_BYTES: u32 = 1 << 20;

/// Number of active large windows at which new connections get small ones.
const MAX_ACTIVE: usize = 32;

/// Large windows of one client, including idle ones.
const MAX_PER_CLIENT: usize = 32;

/// Time for which a new connection is active even without a request. Otherwise a burst of
/// connections would all get large windows before their uploads start.
const NEW_CONNECTION_TIME: Duration = Duration::from_secs(10);

/// The large windows of open connections.
#[derive(Debug, Default)]
pub struct WindowBudget(Mutex<Vec<Grant>>);

#[derive(Debug)]
struct Grant {
    client: Customer,
    opened_at: Instant,
    /// The connection holds one reference, and so does each [`ActiveRequest`].
    holders: Weak<()>,
}

/// One connection's window. It returns to the budget when the last clone is dropped.
#[derive(Debug, Clone)]
pub struct ReceiveWindow {
    /// The size for each stream, and for all streams together.
    pub bytes: u32,
    holder: Arc<Mutex<Option<Arc<()>>>>,
}

/// A guard that keeps a window active while a request may be uploading.
#[derive(Debug)]
pub struct ActiveRequest {
    _holder: Option<Arc<()>>,
}

impl WindowBudget {
    /// Returns the window for a new connection from `peer`.
    pub fn grant(&self, peer: IpAddr) -> ReceiveWindow {
        let client: Customer = peer.into();
        let now = Instant::now();
        let mut grants = self.0.lock();
        grants.retain(|grant| grant.holders.strong_count() > 0);
        let active = grants.iter().filter(|grant| grant.is_active(now)).count();
        let of_client = grants.iter().filter(|grant| grant.client == client).count();
        if active >= MAX_ACTIVE || of_client >= MAX_PER_CLIENT {
            return ReceiveWindow { bytes: SMALL_WINDOW_BYTES, holder: Arc::default() };
        }
        let holder = Arc::new(());
        grants.push(Grant { client, opened_at: now, holders: Arc::downgrade(&holder) });
        ReceiveWindow { bytes: LARGE_WINDOW_BYTES, holder: Arc::new(Mutex::new(Some(holder))) }
    }
}

impl Grant {
    fn is_active(&self, now: Instant) -> bool {
        self.holders.strong_count() > 1 || now < self.opened_at + NEW_CONNECTION_TIME
    }
}

impl ReceiveWindow {
    /// Returns a guard to hold until the response headers are ready.
    pub fn begin_request(&self) -> ActiveRequest {
        ActiveRequest { _holder: self.holder.lock().clone() }
    }

    /// Returns the window to the budget early, for a connection that will not fill it.
    pub fn release(&self) {
        *self.holder.lock() = None;
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    const FIRST: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1));
    const SECOND: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 2, 2));

    #[tokio::test(start_paused = true)]
    async fn windows_are_small_while_the_budget_is_used_up() {
        let budget = WindowBudget::default();
        let held: Vec<_> = (0..MAX_ACTIVE).map(|_| budget.grant(FIRST)).collect();
        assert!(held.iter().all(|window| window.bytes == LARGE_WINDOW_BYTES));
        assert_eq!(budget.grant(SECOND).bytes, SMALL_WINDOW_BYTES);
        held[0].release();
        assert_eq!(budget.grant(SECOND).bytes, LARGE_WINDOW_BYTES);
        assert_eq!(budget.grant(SECOND).bytes, LARGE_WINDOW_BYTES, "a dropped window returns");
    }

    #[tokio::test(start_paused = true)]
    async fn idle_connections_count_only_against_their_own_client() {
        let budget = WindowBudget::default();
        let held: Vec<_> = (0..MAX_PER_CLIENT).map(|_| budget.grant(FIRST)).collect();
        let uploads: Vec<_> = held.iter().map(ReceiveWindow::begin_request).collect();
        tokio::time::advance(NEW_CONNECTION_TIME).await;
        assert_eq!(budget.grant(SECOND).bytes, SMALL_WINDOW_BYTES);
        drop(uploads);
        assert_eq!(budget.grant(SECOND).bytes, LARGE_WINDOW_BYTES);
        assert_eq!(budget.grant(FIRST).bytes, SMALL_WINDOW_BYTES);
    }
}
