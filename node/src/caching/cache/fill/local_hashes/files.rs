//! The files of locally computed hashes: a temporary copy of each blob, and the saved results.
//!
//! A result is stored in the format of storage nodes, and is verified against the blob ID when it is read. A damaged file
//! is therefore a miss, and no write needs to be atomic or synced.

use std::{
    fs::{self, File},
    io,
    os::unix::fs::FileExt as _,
    path::{Path, PathBuf},
    sync::Arc,
    time::SystemTime,
};

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::task::spawn_blocking;
use wcdn_types::BlobId;
use wcdn_walrus::{Encoding, Place, SliverHashes};

use crate::entry::budget::{Budget, Reservation};

/// The folder `hashes` of the state directory. Without one, nothing is saved, and copies go to the system's temporary folder.
#[derive(Debug)]
pub(super) struct HashDirectory {
    path: Option<PathBuf>,
    /// Counts the disk space that temporary files will use once they are complete.
    promised: Budget,
}

/// An unnamed file with a blob, followed by the scratch space for hashing it. Clones share the file.
#[derive(Debug, Clone)]
pub(super) struct ScratchFile(Arc<OpenFile>);

#[derive(Debug)]
struct OpenFile {
    file: File,
    blob_length: u64,
    /// The first error of [`Place`], whose methods cannot return one.
    error: Mutex<Option<io::Error>>,
    _space: Reservation,
}

/// Maximum number of saved results, of 65 KiB each.
const MAX_SAVED: usize = 1_024;

/// Scratch space beyond half of the blob's length, for the padding of rows.
const SCRATCH_SLACK: u64 = 1 << 20;

impl HashDirectory {
    pub(super) fn new(state_dir: Option<&Path>) -> Self {
        Self { path: state_dir.map(|dir| dir.join("hashes")), promised: Budget::new(u64::MAX) }
    }

    /// Returns the saved hashes of a blob.
    pub(super) async fn load(&self, encoding: Encoding, id: BlobId) -> Option<SliverHashes> {
        let path = self.path.as_ref()?.join(id.to_string());
        let read = spawn_blocking(move || {
            let hashes = SliverHashes::from_bcs(encoding, &id, &fs::read(&path).ok()?).ok()?;
            // The time only decides which file is deleted first.
            let _touched = File::open(&path).and_then(|file| file.set_modified(SystemTime::now()));
            Some(hashes)
        });
        read.await.ok()?
    }

    /// Saves hashes, so that neither a restart nor their eviction from memory costs another download.
    pub(super) async fn save(&self, id: BlobId, hashes: &SliverHashes) {
        let Some(folder) = self.path.clone() else { return };
        let bytes = hashes.to_bcs();
        let write = spawn_blocking(move || {
            fs::create_dir_all(&folder)?;
            delete_least_recently_used(&folder, MAX_SAVED - 1)?;
            fs::write(folder.join(id.to_string()), bytes)
        });
        if let Ok(Err(error)) = write.await {
            tracing::warn!(blob = %id, %error, "cannot save the hashes of a blob");
        }
    }

    /// Creates the file for a blob of `blob_length` bytes.
    ///
    /// # Errors
    /// If temporary files would take more than half of the free space, because the event journal is on the same disk. The
    /// error is [`io::ErrorKind::ResourceBusy`] while other copies exist, and otherwise [`io::ErrorKind::StorageFull`].
    pub(super) async fn create_scratch_file(
        self: &Arc<Self>,
        blob_length: u64,
    ) -> io::Result<ScratchFile> {
        let this = Arc::clone(self);
        spawn_blocking(move || {
            let folder = this.path.clone().unwrap_or_else(std::env::temp_dir);
            fs::create_dir_all(&folder)?;
            let needed = blob_length + blob_length / 2 + SCRATCH_SLACK;
            let disk = rustix::fs::statvfs(&folder)?;
            let limit = disk.f_bavail.saturating_mul(disk.f_frsize) / 2;
            let space = this.promised.reserve(needed).filter(|_| this.promised.used() <= limit);
            let _space = space.ok_or_else(|| match this.promised.used() {
                0 => io::ErrorKind::StorageFull,
                _ => io::ErrorKind::ResourceBusy,
            })?;
            let file = tempfile::tempfile_in(&folder)?;
            let error = Mutex::default();
            Ok(ScratchFile(Arc::new(OpenFile { file, blob_length, error, _space })))
        })
        .await?
    }
}

fn delete_least_recently_used(folder: &Path, keep: usize) -> io::Result<()> {
    let mut files: Vec<_> = fs::read_dir(folder)?
        .filter_map(|entry| {
            let entry = entry.ok()?;
            Some((entry.metadata().ok()?.modified().ok()?, entry.path()))
        })
        .collect();
    files.sort_unstable();
    files.iter().rev().skip(keep).try_for_each(|(_, path)| fs::remove_file(path))
}

impl ScratchFile {
    pub(super) fn blob_length(&self) -> u64 {
        self.0.blob_length
    }

    /// Writes bytes of the blob, and returns the offset after them.
    pub(super) async fn write(&self, offset: u64, bytes: Bytes) -> io::Result<u64> {
        let open = Arc::clone(&self.0);
        let end = offset + bytes.len() as u64;
        spawn_blocking(move || open.file.write_all_at(&bytes, offset)).await??;
        Ok(end)
    }

    /// Returns the first error that hashing has caused.
    pub(super) fn take_error(&self) -> io::Result<()> {
        self.0.error.lock().take().map_or(Ok(()), Err)
    }

    fn record(&self, error: io::Error) {
        self.0.error.lock().get_or_insert(error);
    }

    /// Fills `to` from the file, with zeros past its end.
    fn read_padded(&self, mut offset: u64, mut to: &mut [u8]) {
        while !to.is_empty() {
            match self.0.file.read_at(to, offset) {
                Ok(0) => return to.fill(0),
                Ok(count) => {
                    offset += count as u64;
                    to = &mut to[count..];
                }
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return self.record(error),
            }
        }
    }
}

impl Place for ScratchFile {
    fn read(&self, offset: u64, to: &mut [u8]) {
        let remaining = usize::try_from(self.0.blob_length.saturating_sub(offset));
        let (within, beyond) = to.split_at_mut(remaining.unwrap_or(usize::MAX).min(to.len()));
        self.read_padded(offset, within);
        beyond.fill(0);
    }

    fn keep(&self, offset: u64, bytes: &[u8]) {
        if let Err(error) = self.0.file.write_all_at(bytes, self.0.blob_length + offset) {
            self.record(error);
        }
    }

    fn kept(&self, offset: u64, to: &mut [u8]) {
        self.read_padded(self.0.blob_length + offset, to);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use wcdn_walrus::{Hashing, Turn};

    use super::*;

    #[tokio::test]
    async fn hashes_from_a_file_equal_those_from_memory_and_survive_a_restart() {
        let state = tempfile::tempdir().unwrap();
        let directory = Arc::new(HashDirectory::new(Some(state.path())));
        let blob: Bytes = (0..=250).cycle().take(700_001).collect();
        for encoding in [Encoding::PUBLIC, Encoding::new(100).unwrap()] {
            let file = directory.create_scratch_file(700_001).await.unwrap();
            file.write(0, blob.clone()).await.unwrap();
            let hashing = Hashing::elsewhere(encoding, Box::new(file.clone()), 700_001).unwrap();
            let hashes = loop {
                if let Turn::Done(hashes) = hashing.turn(&mut || {}) {
                    break hashes;
                }
            };
            file.take_error().unwrap();
            let expected = SliverHashes::compute(encoding, std::slice::from_ref(&blob)).unwrap();
            assert!(hashes == expected);

            let id = hashes.blob_id();
            directory.save(id, &hashes).await;
            let restarted = HashDirectory::new(Some(state.path()));
            assert!(restarted.load(encoding, id).await == Some(hashes));
            let path = state.path().join("hashes").join(id.to_string());
            let mut damaged = fs::read(&path).unwrap();
            damaged[100] ^= 1;
            fs::write(&path, damaged).unwrap();
            assert!(restarted.load(encoding, id).await.is_none());
        }
        assert_eq!(directory.promised.used(), 0);
    }

    #[tokio::test]
    async fn a_blob_that_would_fill_the_disk_is_rejected() {
        let state = tempfile::tempdir().unwrap();
        let directory = Arc::new(HashDirectory::new(Some(state.path())));
        let error = directory.create_scratch_file(1 << 60).await.unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::StorageFull);
        assert_eq!(directory.promised.used(), 0);

        let _other = directory.create_scratch_file(1).await.unwrap();
        let error = directory.create_scratch_file(1 << 60).await.unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::ResourceBusy, "the other copy will free its space");
    }

    #[test]
    fn the_oldest_results_are_deleted_first() {
        let folder = tempfile::tempdir().unwrap();
        for (name, seconds) in [("a", 3), ("b", 1), ("c", 2)] {
            let file = File::create(folder.path().join(name)).unwrap();
            file.set_modified(SystemTime::UNIX_EPOCH + Duration::from_secs(seconds)).unwrap();
        }
        delete_least_recently_used(folder.path(), 2).unwrap();
        let kept = ["a", "b", "c"].map(|name| folder.path().join(name).exists());
        assert_eq!(kept, [true, false, true]);
    }
}
