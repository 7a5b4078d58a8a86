//! The renewal reserve: space for downloaded blobs, in addition to `uploads.max_spool`. Renewals use it, and so do uploads that
//! must extend or verify a quilt.
//!
//! A reserved entry is an unlinked file, so no control plane counts it as an upload, and a crash leaves nothing behind. Only
//! the control plane that renews reads these entries, so the reserve needs no coordination.

use std::{collections::HashMap, fs::File, os::unix::fs::FileExt as _, sync::Arc};

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use wcdn_config::Uploads;

use super::{Spool, SpoolBackend, SpoolError, folder, run_blocking};

/// Bytes per semaphore permit.
const PERMIT_BYTES: u64 = 1 << 10;

/// An entry in the reserve, which [`Spool`] reads and appends to by name. Dropping it deletes the entry.
#[derive(Debug)]
pub(crate) struct ReservedEntry {
    name: String,
    reserve: Arc<Reserve>,
}

/// The reserve's free space and its entries.
#[derive(Debug)]
pub(super) struct Reserve {
    max_entry_bytes: u64,
    total_permits: u32,
    permits: Arc<Semaphore>,
    files: Mutex<HashMap<String, Arc<ReservedFile>>>,
}

/// The file of a reserved entry.
#[derive(Debug)]
pub(super) struct ReservedFile {
    file: File,
    max_bytes: u64,
    _permit: Option<OwnedSemaphorePermit>,
}

impl Spool {
    /// Creates an empty entry for up to `length` bytes, once the reserve has space. Callers are served in order of arrival. An
    /// entry that is larger than the reserve waits until it is the only one.
    ///
    /// The caller must not hold another reserved entry, or it may wait forever.
    ///
    /// # Errors
    /// [`SpoolError::Full`] if `length` exceeds `uploads.max_spool`.
    pub(crate) async fn reserve_entry(&self, length: u64) -> Result<ReservedEntry, SpoolError> {
        let reserve = &self.reserve;
        if length > reserve.max_entry_bytes {
            return Err(SpoolError::Full);
        }
        let acquire = Arc::clone(&reserve.permits).acquire_many_owned(reserve.permits_for(length));
        let permit = acquire.await.expect("the semaphore is never closed");
        self.create_reserved_entry(length, Some(permit)).await
    }

    /// Creates an empty entry for the ciphertext of a download. It takes no space from the reserve, because its writer could
    /// otherwise wait forever for the space that the download holds.
    pub(crate) async fn reserve_extra_entry(
        &self,
        length: u64,
    ) -> Result<ReservedEntry, SpoolError> {
        self.create_reserved_entry(length, None).await
    }

    async fn create_reserved_entry(
        &self,
        length: u64,
        permit: Option<OwnedSemaphorePermit>,
    ) -> Result<ReservedEntry, SpoolError> {
        let reserve = Arc::clone(&self.reserve);
        let directory = match &self.backend {
            SpoolBackend::Folder(folder) => folder.path().to_owned(),
            SpoolBackend::Table(_) => std::env::temp_dir(),
        };
        let file = run_blocking(move || Ok(folder::temp_file(&directory)?)).await?;
        let file = ReservedFile { file, max_bytes: length, _permit: permit };
        let name = Self::new_entry_name();
        reserve.files.lock().insert(name.clone(), Arc::new(file));
        Ok(ReservedEntry { name, reserve })
    }

    /// Returns whether [`Self::reserve_entry`] would get its space without waiting.
    pub(crate) fn can_reserve_now(&self, length: u64) -> bool {
        self.reserve.permits.available_permits() >= self.reserve.permits_for(length) as usize
    }
}

impl ReservedEntry {
    pub(crate) fn name(&self) -> &str {
        &self.name
    }
}

impl Drop for ReservedEntry {
    fn drop(&mut self) {
        self.reserve.take(&self.name);
    }
}

impl Reserve {
    pub(super) fn new(max_spool_bytes: u64) -> Self {
        let total_permits = to_permits(Uploads::renewal_reserve_bytes(max_spool_bytes)).max(1);
        Self {
            max_entry_bytes: max_spool_bytes,
            total_permits,
            permits: Arc::new(Semaphore::new(total_permits as usize)),
            files: Mutex::default(),
        }
    }

    pub(super) fn get(&self, name: &str) -> Option<Arc<ReservedFile>> {
        self.files.lock().get(name).cloned()
    }

    /// Removes an entry. Its space is free once the result is dropped and running reads have ended.
    pub(super) fn take(&self, name: &str) -> Option<Arc<ReservedFile>> {
        self.files.lock().remove(name)
    }

    fn permits_for(&self, length: u64) -> u32 {
        to_permits(length).min(self.total_permits)
    }
}

impl ReservedFile {
    /// Writes at `offset`. Fails with [`SpoolError::Full`] beyond the reserved length.
    pub(super) async fn append(
        self: Arc<Self>,
        offset: u64,
        bytes: Bytes,
    ) -> Result<(), SpoolError> {
        if offset.saturating_add(bytes.len() as u64) > self.max_bytes {
            return Err(SpoolError::Full);
        }
        run_blocking(move || Ok(self.file.write_all_at(&bytes, offset)?)).await
    }

    pub(super) async fn read(
        self: Arc<Self>,
        offset: u64,
        max_len: usize,
        buffer: Vec<u8>,
    ) -> Result<Bytes, SpoolError> {
        run_blocking(move || folder::read_at(&self.file, offset, max_len, buffer)).await
    }

    /// Returns another handle. All handles share one cursor, so use positional reads.
    pub(super) fn open(&self) -> Result<File, SpoolError> {
        Ok(self.file.try_clone()?)
    }
}

fn to_permits(bytes: u64) -> u32 {
    u32::try_from(bytes.div_ceil(PERMIT_BYTES)).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use std::io;

    use futures_util::FutureExt as _;

    use super::*;
    use crate::{
        testing::{Backend, on_both},
        uploads::spool::{
            directory_tests::two_spools,
            tests::{all, spool},
        },
    };

    on_both!(reserve_and_uploads_do_not_take_each_others_space);

    /// Fills a spool of 100 bytes through `uploader`, while `renewer` uses its reserve.
    async fn assert_independent(renewer: &Spool, uploader: &Spool) {
        let before = renewer.reserve_entry(100).await.unwrap();
        renewer.append(before.name(), 0, vec![1; 100].into()).await.unwrap();
        let upload = Spool::new_entry_name();
        uploader.write_entry(&upload, vec![2; 100].into()).await.unwrap();
        renewer.remove(before.name()).await.unwrap();

        let entry = renewer.reserve_entry(7).await.unwrap();
        renewer.append(entry.name(), 0, "ren".into()).await.unwrap();
        renewer.append(entry.name(), 3, "ewal".into()).await.unwrap();
        assert!(matches!(renewer.append(entry.name(), 7, "!".into()).await, Err(SpoolError::Full)));
        assert_eq!(all(renewer, entry.name()).await, b"renewal");
        let file = renewer.open_entry(entry.name()).await.unwrap();
        assert_eq!(io::read_to_string(file).unwrap(), "renewal");
        assert_eq!(uploader.list_orphans(u64::MAX >> 16).await.unwrap(), [upload]);
        assert_eq!(uploader.free_bytes().await.unwrap(), 0);
    }

    async fn reserve_and_uploads_do_not_take_each_others_space(on: Backend) {
        let (_fresh, spool) = spool(on, 100).await;
        Box::pin(assert_independent(&spool, &spool)).await;
    }

    #[tokio::test]
    #[ignore = "needs PostgreSQL"]
    async fn reserve_takes_no_space_from_another_control_plane() {
        let (_fresh, one, two) = two_spools().await;
        Box::pin(assert_independent(&one, &two)).await;
    }

    #[tokio::test]
    async fn reserve_holds_a_tenth_of_the_spool_or_one_larger_entry() {
        let (_fresh, spool) = spool(Backend::Sqlite, 100 << 10).await;
        let first = spool.reserve_entry(6 << 10).await.unwrap();
        let second = spool.reserve_entry(4 << 10).await.unwrap();
        assert!(!spool.can_reserve_now(1));
        drop(first);
        assert!(spool.can_reserve_now(6 << 10) && !spool.can_reserve_now(7 << 10));

        let mut waiting = Box::pin(spool.reserve_entry(100 << 10));
        assert!(waiting.as_mut().now_or_never().is_none());
        assert!(!spool.can_reserve_now(1), "small entries must not starve a large one");
        drop(second);
        let _large = waiting.await.unwrap();
        assert!(!spool.can_reserve_now(1));
        assert!(matches!(spool.reserve_entry(101 << 10).await, Err(SpoolError::Full)));
    }
}
