//! The spool backend that stores uploads as rows in the shared database.

use std::{fs::File, ops::Range, os::unix::fs::FileExt as _, sync::Arc, time::Duration};

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::{sync::Semaphore, time::Instant};
use wcdn_store::{Store, uploads::UploadLease};

use super::{SpoolError, run_blocking};

/// Interval between refreshes of the total usage of all control planes.
const USAGE_REFRESH_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(super) struct TableSpool {
    store: Store,
    max_bytes: u64,
    usage: Mutex<CachedUsage>,
    /// Limits concurrent chunk writes to half of the connections, leaving the rest for purges and other writes.
    write_permits: Semaphore,
}

/// A cached estimate of the spool usage of all control planes.
#[derive(Debug, Default)]
struct CachedUsage {
    bytes: u64,
    /// Time of the last refresh.
    refreshed_at: Option<Instant>,
}

impl TableSpool {
    pub(super) fn new(store: Store, max_bytes: u64) -> Self {
        let half = usize::try_from(store.writer_pool_size() / 2).unwrap_or(1).max(1);
        Self { store, max_bytes, usage: Mutex::default(), write_permits: Semaphore::new(half) }
    }

    pub(super) async fn append(
        &self,
        name: &str,
        offset: u64,
        bytes: &[u8],
        lease: Option<&UploadLease>,
    ) -> Result<(), SpoolError> {
        if !bytes.is_empty() && self.free_bytes().await? < bytes.len() as u64 {
            return Err(SpoolError::Full);
        }
        self.insert(name, offset, bytes, lease).await
    }

    /// Adds a chunk, regardless of the size limit.
    pub(super) async fn insert(
        &self,
        name: &str,
        offset: u64,
        bytes: &[u8],
        lease: Option<&UploadLease>,
    ) -> Result<(), SpoolError> {
        let count = bytes.len() as u64;
        if count == 0 {
            return Ok(());
        }
        let _permit = self.write_permits.acquire().await.expect("nobody closes it");
        if !self.store.add_spool_chunk(name, offset, bytes, lease).await? {
            return Err(SpoolError::Superseded);
        }
        self.usage.lock().bytes += count;
        Ok(())
    }

    pub(super) async fn read(
        &self,
        name: &str,
        offset: u64,
        max_len: usize,
    ) -> Result<Bytes, SpoolError> {
        let mut bytes = self.store.in_time(self.store.read_spool_chunk(name, offset)).await?;
        bytes.truncate(max_len);
        Ok(bytes)
    }

    pub(super) async fn truncate(
        &self,
        name: &str,
        offset: u64,
        lease: Option<&UploadLease>,
    ) -> Result<u64, SpoolError> {
        let length = self.store.truncate_spool_chunks(name, offset, lease).await?;
        length.ok_or(SpoolError::Superseded)
    }

    pub(super) async fn list_names_before(&self, before: &str) -> Result<Vec<String>, SpoolError> {
        Ok(self.store.in_time(self.store.spooled_names(before)).await?)
    }

    /// Copies a byte range to the same offsets in a file, stopping at the end of the entry.
    pub(super) async fn copy_range_to_file(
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
            run_blocking(move || Ok(to.write_all_at(&bytes, at)?)).await?;
            at += count;
        }
        Ok(())
    }

    /// Makes the next write read the usage from the database.
    pub(super) fn invalidate_usage(&self) {
        self.usage.lock().refreshed_at = None;
    }

    pub(super) async fn free_bytes(&self) -> Result<u64, SpoolError> {
        let is_fresh =
            self.usage.lock().refreshed_at.is_some_and(|at| at.elapsed() < USAGE_REFRESH_INTERVAL);
        if !is_fresh {
            let bytes = self.store.in_time(self.store.spool_size_bytes()).await?;
            *self.usage.lock() = CachedUsage { bytes, refreshed_at: Some(Instant::now()) };
        }
        Ok(self.max_bytes.saturating_sub(self.usage.lock().bytes))
    }
}
