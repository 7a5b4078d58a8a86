//! A timeout that does not expire while bytes arrive.

use std::{pin::pin, sync::Arc, time::Duration};

use parking_lot::Mutex;
use tokio::time::{Instant, timeout_at};

/// The time at which any read last received bytes from a control plane. Clones share it.
#[derive(Debug, Clone, Default)]
pub(crate) struct Progress(Arc<Mutex<Option<Instant>>>);

impl Progress {
    /// Records that bytes have arrived.
    pub(crate) fn record(&self) {
        *self.0.lock() = Some(Instant::now());
    }

    /// Runs `work`, and returns `None` once no bytes have arrived for `limit`.
    pub(super) async fn unless_stalled<T>(
        &self,
        limit: Duration,
        work: impl Future<Output = T>,
    ) -> Option<T> {
        let mut work = pin!(work);
        let mut since = Instant::now();
        loop {
            if let Ok(output) = timeout_at(since + limit, work.as_mut()).await {
                return Some(output);
            }
            since = self.latest().filter(|latest| *latest > since)?;
        }
    }

    fn latest(&self) -> Option<Instant> {
        *self.0.lock()
    }
}
