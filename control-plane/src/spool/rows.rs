//! The spool backend that stores uploads as rows in the shared database.

use std::{fs::File, ops::Range, os::unix::fs::FileExt as _, sync::Arc, time::Duration};

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::{sync::Semaphore, time::Instant};

use super::{SpoolError, blocking};
use crate::store::{Store, uploads::UploadLease};

/// Interval between refreshes of the total usage of all control planes.
const USAGE_REFRESH_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(super) struct TableSpool {
    store: Store,
    most: u64,
    used: Mutex<CachedUsage>,
    /// Limits concurrent chunk writes to half of the connections, leaving the rest for purges and other writes.
    writing: Semaphore,
}

/// A cached estimate of the spool usage of all control planes.
#[derive(Debug, Default)]
struct CachedUsage {
    bytes: u64,
    /// Time of the last refresh.
    at: Option<Instant>,
}

impl TableSpool {
    pub(super) fn new(store: Store, most: u64) -> Self {
        let half = usize::try_from(store.writer_pool_size() / 2).unwrap_or(1).max(1);
        Self { store, most, used: Mutex::default(), writing: Semaphore::new(half) }
    }

    pub(super) async fn append(
        &self,
        name: &str,
        at: u64,
        bytes: &[u8],
        turn: Option<&UploadLease>,
    ) -> Result<(), SpoolError> {
        let count = bytes.len() as u64;
        if count == 0 {
            return Ok(());
        }
        if self.free_bytes().await? < count {
            return Err(SpoolError::Full);
        }
        let _one = self.writing.acquire().await.expect("nobody closes it");
        let adding = self.store.add_spooled(name, at, bytes, turn);
        if !self.store.in_time(adding).await? {
            return Err(SpoolError::Superseded);
        }
        self.used.lock().bytes += count;
        Ok(())
    }

    pub(super) async fn read(&self, name: &str, at: u64, most: usize) -> Result<Bytes, SpoolError> {
        let mut bytes = self.store.in_time(self.store.read_spooled(name, at)).await?;
        bytes.truncate(most);
        Ok(bytes)
    }

    pub(super) async fn truncate(
        &self,
        name: &str,
        at: u64,
        turn: Option<&UploadLease>,
    ) -> Result<u64, SpoolError> {
        let there = self.store.in_time(self.store.truncate_spooled(name, at, turn)).await?;
        there.ok_or(SpoolError::Superseded)
    }

    pub(super) async fn names(&self, before: &str) -> Result<Vec<String>, SpoolError> {
        Ok(self.store.in_time(self.store.spooled_names(before)).await?)
    }

    /// Copies a byte range to the same offsets in a file, stopping at the end of the entry.
    pub(super) async fn copy(
        &self,
        name: &str,
        Range { start: mut at, end }: Range<u64>,
        to: &File,
    ) -> Result<(), SpoolError> {
        let to = Arc::new(to.try_clone()?);
        while at < end {
            let bytes =
                self.read(name, at, usize::try_from(end - at).unwrap_or(usize::MAX)).await?;
            if bytes.is_empty() {
                break;
            }
            let (to, count) = (Arc::clone(&to), bytes.len() as u64);
            blocking(move || Ok(to.write_all_at(&bytes, at)?)).await?;
            at += count;
        }
        Ok(())
    }

    pub(super) async fn free_bytes(&self) -> Result<u64, SpoolError> {
        let is_known = self.used.lock().at.is_some_and(|at| at.elapsed() < USAGE_REFRESH_INTERVAL);
        if !is_known {
            let bytes = self.store.in_time(self.store.spool_size_bytes()).await?;
            *self.used.lock() = CachedUsage { bytes, at: Some(Instant::now()) };
        }
        Ok(self.most.saturating_sub(self.used.lock().bytes))
    }
}
