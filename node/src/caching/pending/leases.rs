//! Leases on the spool entries that responses are reading.
//!
//! Control planes keep a leased entry after its version is overwritten or certified. Reads cannot serve as the lease, because a
//! paused viewer causes none, and neither does one whose chunks come from memory.

use std::{
    collections::HashMap,
    sync::{Arc, OnceLock, atomic::AtomicBool},
    time::Duration,
};

use parking_lot::Mutex;
use tokio::{
    sync::Notify,
    time::{Instant, sleep},
};
use wcdn_types::{
    chunks::{CHUNK_BYTES, LEASE_DELAY, LEASE_RENEWAL_INTERVAL, MAX_LEASES_PER_REQUEST},
    pb::edge::v1::{LeasePendingRequest, PendingLease, ReadPendingRequest},
};

use crate::entry::Entry;

/// Delay after a request that no control plane accepted.
const RETRY_DELAY: Duration = Duration::from_millis(750);

/// State that all readers of one spool entry share. The lease is renewed while one of them holds this.
#[derive(Debug, Default)]
pub(super) struct Lease {
    /// The verified chunk hashes. The cache may evict them, and control planes delete them with the version.
    pub(super) hashes: OnceLock<Arc<Entry>>,
    pub(super) has_prefetched_hashes: AtomicBool,
}

/// The leases of one edge, by entry name.
#[derive(Debug, Default)]
pub(crate) struct Leases {
    entries: Mutex<HashMap<String, Renewal>>,
    added: Notify,
}

#[derive(Debug)]
struct Renewal {
    lease: Arc<Lease>,
    message: PendingLease,
    due: Instant,
}

impl Leases {
    /// Sends the leases that are due, forever. `send` returns whether a control plane has recorded them.
    pub(crate) async fn renew<F: Future<Output = bool>>(
        &self,
        send: impl Fn(LeasePendingRequest) -> F,
    ) {
        loop {
            let is_idle = self.entries.lock().is_empty();
            if is_idle {
                self.added.notified().await;
            }
            sleep(LEASE_DELAY).await;
            let due = self.collect_due();
            for leases in due.chunks(MAX_LEASES_PER_REQUEST) {
                let request = send(LeasePendingRequest { leases: leases.to_vec() });
                if !request.await {
                    sleep(RETRY_DELAY).await;
                    break;
                }
                self.mark_renewed(leases);
            }
        }
    }

    /// Starts or joins the lease on an upload. A certified file needs none, and a file of one chunk is read before its response begins.
    pub(super) fn acquire(&self, request: &ReadPendingRequest) -> Option<Arc<Lease>> {
        let upload = request.upload.as_ref()?;
        if upload.entry.is_empty() || upload.size <= CHUNK_BYTES {
            return None;
        }
        let mut entries = self.entries.lock();
        if let Some(renewal) = entries.get(&upload.entry) {
            return Some(Arc::clone(&renewal.lease));
        }
        let lease = Arc::new(Lease::default());
        let message = PendingLease {
            entry: upload.entry.clone(),
            size: upload.size,
            owner_key: request.owner_key,
        };
        let renewal = Renewal { lease: Arc::clone(&lease), message, due: Instant::now() };
        entries.insert(upload.entry.clone(), renewal);
        self.added.notify_one();
        Some(lease)
    }

    /// Drops the leases that have no reader, and returns those that must be sent.
    fn collect_due(&self) -> Vec<PendingLease> {
        let now = Instant::now();
        let mut entries = self.entries.lock();
        entries.retain(|_, renewal| Arc::strong_count(&renewal.lease) > 1);
        entries.values().filter(|it| it.due <= now).map(|it| it.message.clone()).collect()
    }

    fn mark_renewed(&self, leases: &[PendingLease]) {
        let due = Instant::now() + LEASE_RENEWAL_INTERVAL;
        let mut entries = self.entries.lock();
        for lease in leases {
            if let Some(renewal) = entries.get_mut(&lease.entry) {
                renewal.due = due;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::{future::ready, pin::pin};

    use tokio::time::timeout;
    use wcdn_types::pb::event::v1::UploadedBytes;

    use super::*;

    fn request(entry: &str, size: u64) -> ReadPendingRequest {
        let upload = UploadedBytes { entry: entry.into(), size, ..Default::default() };
        ReadPendingRequest { upload: Some(upload), ..Default::default() }
    }

    #[tokio::test(start_paused = true)]
    async fn lease_is_retried_and_renewed_until_its_last_reader_ends() {
        let leases = Leases::default();
        let sent = Mutex::new(Vec::new());
        let mut renewing = pin!(leases.renew(|request| {
            let mut sent = sent.lock();
            sent.extend(request.leases.into_iter().map(|lease| lease.entry));
            // The first request fails.
            ready(sent.len() > 1)
        }));
        assert!(leases.acquire(&request("small", CHUNK_BYTES)).is_none());
        assert!(leases.acquire(&request("", 2 * CHUNK_BYTES)).is_none());
        drop(leases.acquire(&request("fast", 2 * CHUNK_BYTES)));
        let first = leases.acquire(&request("slow", 2 * CHUNK_BYTES));
        let second = leases.acquire(&request("slow", 2 * CHUNK_BYTES));

        timeout(LEASE_RENEWAL_INTERVAL, renewing.as_mut()).await.unwrap_err();
        assert_eq!(*sent.lock(), ["slow"; 2]);
        drop(first);
        timeout(LEASE_RENEWAL_INTERVAL, renewing.as_mut()).await.unwrap_err();
        assert_eq!(*sent.lock(), ["slow"; 3]);
        drop(second);
        timeout(3 * LEASE_RENEWAL_INTERVAL, renewing.as_mut()).await.unwrap_err();
        assert_eq!(*sent.lock(), ["slow"; 3]);
        assert!(leases.entries.lock().is_empty());
    }
}
