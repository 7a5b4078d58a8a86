//! The spool: uploaded bytes that are not on Walrus yet.
//!
//! With SQLite, the bytes are stored in a directory next to the database file. With a database server they are stored
//! in the `spool` table, so that any control plane can resume and publish an upload that another one received.
//! `uploads.spool_dir` replaces both with a directory, which all control planes of a database share.

mod failure;
mod folder;
mod identity;
mod leases;
mod lost;
mod open;
mod range;
mod reserve;
mod restored;
mod rows;
pub(super) mod sealed;
mod shared;
pub(super) mod syncer;

use std::{fs::File, io, ops::Range, sync::Arc};

use bytes::Bytes;
use tokio::{sync::Notify, task::spawn_blocking};
pub use wcdn_store::db::spool_files::spool_directory;
use wcdn_store::{Store, StoreError, base32, now_ms, uploads::UploadLease};

pub use self::restored::reject_new_database;
pub(crate) use self::{failure::ReserveFailure, leases::RELEASE_GRACE_MS, reserve::ReservedEntry};
use self::{folder::DirectorySpool, reserve::Reserve, rows::TableSpool, shared::SharedDirectory};

/// Largest read whose buffer is allocated before the length of the entry is known.
const MAX_CHUNK_BYTES: usize = 1 << 20;

/// Storage for pending uploads. Clones share it.
#[derive(Debug, Clone)]
pub struct Spool {
    /// Where new entries go.
    backend: SpoolBackend,
    /// Set if control planes share a directory. The table then still has the entries from before the directory was used.
    shared: Option<(Arc<SharedDirectory>, SpoolBackend)>,
    store: Store,
    /// The entries of renewals, which are in neither backend.
    reserve: Arc<Reserve>,
    /// Whether appends may exceed `uploads.max_spool`.
    ignores_limit: bool,
    /// Signals that leases are keeping released entries.
    released: Arc<Notify>,
}

#[derive(Debug, Clone)]
enum SpoolBackend {
    Folder(Arc<DirectorySpool>),
    Table(Arc<TableSpool>),
}

/// An error from reading or writing the spool.
#[derive(Debug, thiserror::Error)]
pub enum SpoolError {
    /// The spool has reached `uploads.max_spool`.
    #[error("the upload spool is full")]
    Full,
    /// The file system is out of space, or its quota is exceeded.
    #[error("the disk that holds the upload spool is full")]
    DiskFull,
    /// Another writer has taken over the upload.
    #[error("another request is now writing to this upload")]
    Superseded,
    /// A file system operation failed.
    #[error("cannot read or write the upload spool (the storage for pending uploads)")]
    File(#[source] io::Error),
    /// A database operation failed.
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl From<io::Error> for SpoolError {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => Self::DiskFull,
            _ => Self::File(error),
        }
    }
}

#[wcdn_boxed::boxed]
impl Spool {
    /// Generates an unguessable entry name that contains no user input. Names sort by time.
    pub(crate) fn new_entry_name() -> String {
        encode_entry_name(now_ms(), rand::random())
    }

    /// Returns a handle for writing an entry that replaces others. A spool that they fill must still be able to do that.
    pub(crate) fn without_limit(&self) -> Self {
        Self { ignores_limit: true, ..self.clone() }
    }

    /// Creates an entry with these bytes, and waits until it is durable.
    pub async fn write_entry(&self, name: &str, bytes: Bytes) -> Result<(), SpoolError> {
        self.write_evicting(|| self.write_to_backend(name, bytes.clone())).await
    }

    async fn write_to_backend(&self, name: &str, bytes: Bytes) -> Result<(), SpoolError> {
        match &self.backend {
            SpoolBackend::Folder(folder) => {
                let (folder, name) = (Arc::clone(folder), name.to_owned());
                self.change_directory(move || folder.write_entry(&name, &bytes)).await
            }
            SpoolBackend::Table(rows) => rows.append(name, 0, &bytes, None).await,
        }
    }

    /// Creates an entry from the first bytes of each source, given as its name and length. The entry is not synced.
    ///
    /// It may exceed the size limit: the sources are deleted afterwards, and a spool that they fill must still be able to join them.
    pub(crate) async fn concatenate(
        &self,
        name: &str,
        sources: &[(String, u64)],
    ) -> Result<(), SpoolError> {
        self.append(name, 0, Bytes::new()).await?;
        let mut start = 0;
        for (source, length) in sources {
            let (target, length) = (name.to_owned(), *length);
            match (self.locate(source).await?, &self.backend) {
                (SpoolBackend::Folder(folder), _) => {
                    let (folder, source) = (Arc::clone(folder), source.clone());
                    let copy = move || {
                        folder.append_entry(&folder.open_for_write(&target)?, &source, length)
                    };
                    self.change_directory(copy).await?;
                }
                (SpoolBackend::Table(rows), backend) => {
                    let mut offset = 0;
                    while offset < length {
                        let max_len = usize::try_from(length - offset).unwrap_or(usize::MAX);
                        let chunk = rows.read(source, offset, max_len).await?;
                        let (at, count) = (start + offset, chunk.len() as u64);
                        match backend {
                            _ if count == 0 => return Err(missing_bytes()),
                            SpoolBackend::Table(_) => rows.insert(name, at, &chunk, None).await?,
                            SpoolBackend::Folder(_) => self.append(name, at, chunk).await?,
                        }
                        offset += count;
                    }
                }
            }
            start += length;
        }
        Ok(())
    }

    /// Appends bytes to an entry whose current length is `offset`.
    pub async fn append(&self, name: &str, offset: u64, bytes: Bytes) -> Result<(), SpoolError> {
        if let Some(reserved) = self.reserve.get(name) {
            return reserved.append(offset, bytes).await;
        }
        self.write_evicting(|| self.append_to_backend(name, offset, bytes.clone(), None)).await
    }

    /// Appends bytes to a resumable upload, provided that the writer still holds its lease.
    ///
    /// # Errors
    /// [`SpoolError::Superseded`] if another writer holds the lease.
    pub(crate) async fn append_with_lease(
        &self,
        lease: &UploadLease,
        name: &str,
        offset: u64,
        bytes: Bytes,
    ) -> Result<(), SpoolError> {
        self.write_evicting(|| self.append_to_backend(name, offset, bytes.clone(), Some(lease)))
            .await
    }

    async fn append_to_backend(
        &self,
        name: &str,
        offset: u64,
        bytes: Bytes,
        lease: Option<&UploadLease>,
    ) -> Result<(), SpoolError> {
        let backend = if offset == 0 { &self.backend } else { self.locate(name).await? };
        match backend {
            SpoolBackend::Folder(folder) => {
                let max_bytes = if self.ignores_limit { u64::MAX } else { folder.max_bytes() };
                let append = move |folder: &DirectorySpool, file: &File| {
                    folder.append(file, offset, &bytes, max_bytes)
                };
                self.change_file(folder, name, lease, append).await
            }
            // An entry that is missing from a shared directory must not continue in the table with a hole.
            SpoolBackend::Table(rows)
                if self.shared.is_some() && rows.read(name, offset - 1, 1).await?.is_empty() =>
            {
                Err(missing_bytes())
            }
            SpoolBackend::Table(rows) if self.ignores_limit => {
                rows.insert(name, offset, &bytes, lease).await
            }
            SpoolBackend::Table(rows) => rows.append(name, offset, &bytes, lease).await,
        }
    }

    /// Returns the smallest write that is worth its cost. Each write to the table is a commit.
    pub(super) fn min_write_bytes(&self) -> usize {
        match self.backend {
            SpoolBackend::Folder(_) => 64 << 10,
            SpoolBackend::Table(_) => 256 << 10,
        }
    }

    /// Returns the backend that has an entry.
    async fn locate(&self, name: &str) -> Result<&SpoolBackend, SpoolError> {
        let (SpoolBackend::Folder(folder), Some((_, table))) = (&self.backend, &self.shared) else {
            return Ok(&self.backend);
        };
        let path = folder.path().join(name);
        let exists = run_blocking(move || Ok(path.try_exists()?)).await?;
        Ok(if exists { &self.backend } else { table })
    }

    /// Changes an entry's file, provided that the writer still holds its lease.
    async fn change_file<T: Send + 'static>(
        &self,
        folder: &Arc<DirectorySpool>,
        name: &str,
        lease: Option<&UploadLease>,
        change: impl FnOnce(&DirectorySpool, &File) -> Result<T, SpoolError> + Send + 'static,
    ) -> Result<T, SpoolError> {
        let locked = match (&self.shared, lease) {
            (Some((shared, _)), Some(lease)) => {
                Some(Box::pin(shared.lock_entry(name, lease)).await?)
            }
            // A process that has the directory to itself serializes its own writers.
            _ => None,
        };
        let (folder, name) = (Arc::clone(folder), name.to_owned());
        self.change_directory(move || {
            change(&folder, &locked.map_or_else(|| folder.open_for_write(&name), Ok)?)
        })
        .await
    }

    /// Runs file I/O that changes the usage of the directory.
    async fn change_directory<T: Send + 'static>(
        &self,
        change: impl FnOnce() -> Result<T, SpoolError> + Send + 'static,
    ) -> Result<T, SpoolError> {
        self.refresh_usage().await?;
        let result = run_blocking(change).await;
        // The change has been made either way, and the next refresh reports it.
        drop(self.refresh_usage().await);
        result
    }

    async fn refresh_usage(&self) -> Result<(), SpoolError> {
        match &self.shared {
            Some((shared, _)) => Box::pin(shared.refresh_usage()).await,
            None => Ok(()),
        }
    }

    /// Waits until the appended bytes are durable.
    pub async fn sync(&self, name: &str) -> Result<(), SpoolError> {
        match self.locate(name).await? {
            SpoolBackend::Folder(folder) => {
                let (folder, name) = (Arc::clone(folder), name.to_owned());
                run_blocking(move || folder.sync(&name)).await
            }
            // With a shared directory, even an empty entry has a file, unless it is in the table.
            SpoolBackend::Table(rows)
                if self.shared.is_some() && rows.read(name, 0, 1).await?.is_empty() =>
            {
                Err(missing_bytes())
            }
            // Committed rows are already durable.
            SpoolBackend::Table(_) => Ok(()),
        }
    }

    /// Reads up to `max_len` bytes at `offset`. The result is empty at the end.
    pub async fn read(&self, name: &str, offset: u64, max_len: usize) -> Result<Bytes, SpoolError> {
        // The allocator keeps freed memory per thread, so buffers from the many blocking threads would add up.
        let new_buffer =
            move || Vec::with_capacity(if max_len <= MAX_CHUNK_BYTES { max_len } else { 0 });
        if let Some(reserved) = self.reserve.get(name) {
            return reserved.read(offset, max_len, new_buffer()).await;
        }
        match self.locate(name).await? {
            SpoolBackend::Folder(folder) => {
                let (folder, name) = (Arc::clone(folder), name.to_owned());
                let buffer = new_buffer();
                run_blocking(move || folder.read(&name, offset, max_len, buffer)).await
            }
            SpoolBackend::Table(rows) => rows.read(name, offset, max_len).await,
        }
    }

    /// Truncates an upload to `offset`, dropping bytes that were never acknowledged. Returns the new length, which is less
    /// than `offset` if bytes were lost.
    ///
    /// # Errors
    /// [`SpoolError::Superseded`] if another writer holds the lease.
    pub async fn truncate(
        &self,
        lease: &UploadLease,
        name: &str,
        offset: u64,
    ) -> Result<u64, SpoolError> {
        match self.locate(name).await? {
            SpoolBackend::Folder(folder) => {
                let truncate =
                    move |folder: &DirectorySpool, file: &File| folder.truncate(file, offset);
                self.change_file(folder, name, Some(lease), truncate).await
            }
            SpoolBackend::Table(rows) => {
                let length = rows.truncate(name, offset, Some(lease)).await?;
                // While uploads.spool_dir is rolled out, the entry may be in a directory that this control plane does not know.
                if length == 0
                    && self.shared.is_none()
                    && let Some(recorded) = identity::recorded(&self.store).await?
                {
                    return Err(identity::not_configured(&recorded).into());
                }
                Ok(length)
            }
        }
    }

    /// Deletes an entry, if it exists.
    pub async fn remove(&self, name: &str) -> Result<(), SpoolError> {
        if let Some(reserved) = self.reserve.take(name) {
            // Closing a large file is slow.
            return run_blocking(move || {
                drop(reserved);
                Ok(())
            })
            .await;
        }
        match self.locate(name).await? {
            SpoolBackend::Folder(folder) => {
                let (folder, name) = (Arc::clone(folder), name.to_owned());
                self.change_directory(move || folder.remove(&name)).await
            }
            SpoolBackend::Table(rows) => rows.truncate(name, 0, None).await.map(drop),
        }
    }

    /// Returns the remaining capacity in bytes.
    pub(crate) async fn free_bytes(&self) -> Result<u64, SpoolError> {
        self.refresh_usage().await?;
        match &self.backend {
            SpoolBackend::Folder(folder) => Ok(folder.free_bytes()),
            SpoolBackend::Table(rows) => rows.free_bytes().await,
        }
    }

    /// Returns a whole entry as a file, for random access.
    pub async fn open_entry(&self, name: &str) -> Result<File, SpoolError> {
        let file = self.open_incomplete_entry(name).await?;
        self.ensure_range_in_file(name, &file, 0..u64::MAX).await?;
        Ok(file)
    }

    /// Opens an entry's own file, which stays readable after the entry is removed. Returns `None` for the table.
    pub(crate) async fn open_entry_in_place(&self, name: &str) -> Result<Option<File>, SpoolError> {
        match self.locate(name).await? {
            SpoolBackend::Table(_) => Ok(None),
            _ => self.open_incomplete_entry(name).await.map(Some),
        }
    }

    /// Returns a file for an entry that is still growing. Only ranges that were [filled](Self::fill) are sure to be
    /// present.
    pub(crate) async fn open_incomplete_entry(&self, name: &str) -> Result<File, SpoolError> {
        if let Some(reserved) = self.reserve.get(name) {
            return reserved.open();
        }
        match self.locate(name).await? {
            SpoolBackend::Folder(folder) => {
                let (folder, name) = (Arc::clone(folder), name.to_owned());
                run_blocking(move || folder.open_entry(&name)).await
            }
            SpoolBackend::Table(_) => self.temp_file().await,
        }
    }

    /// Ensures that a file from [`Self::open_incomplete_entry`] contains this byte range, up to the end of the entry.
    pub(crate) async fn ensure_range_in_file(
        &self,
        name: &str,
        file: &File,
        bytes: Range<u64>,
    ) -> Result<(), SpoolError> {
        if self.reserve.get(name).is_some() {
            return Ok(());
        }
        match self.locate(name).await? {
            SpoolBackend::Folder(_) => Ok(()),
            SpoolBackend::Table(rows) => rows.copy_range_to_file(name, bytes, file).await,
        }
    }

    /// Creates an anonymous temporary file that is deleted on close.
    pub(crate) async fn temp_file(&self) -> Result<File, SpoolError> {
        let folder = match &self.backend {
            SpoolBackend::Folder(folder) if self.shared.is_none() => folder.path().to_owned(),
            SpoolBackend::Folder(_) | SpoolBackend::Table(_) => std::env::temp_dir(),
        };
        run_blocking(move || Ok(folder::temp_file(&folder)?)).await
    }

    /// Lists entries created before `before_ms` that no upload or pending blob refers to. Also recounts the usage of a shared
    /// directory.
    pub(crate) async fn list_orphans(&self, before_ms: u64) -> Result<Vec<String>, SpoolError> {
        let before = encode_entry_name(before_ms, [0; 14]);
        let mut names = match &self.backend {
            SpoolBackend::Folder(folder) => {
                let folder = Arc::clone(folder);
                let files = run_blocking(move || Ok(folder.list_files()?)).await?;
                let mut names = Vec::new();
                if let Some((shared, SpoolBackend::Table(rows))) = &self.shared {
                    shared.recount_usage(&files).await?;
                    names = rows.list_names_before(&before).await?;
                }
                names.extend(files.into_iter().map(|(name, _)| name).filter(|name| *name < before));
                names
            }
            SpoolBackend::Table(rows) => rows.list_names_before(&before).await?,
        };
        if !names.is_empty() {
            let needed = self.store.in_time(self.store.filter_needed_spool_names(&names)).await?;
            names.retain(|name| !needed.contains(name));
        }
        Ok(names)
    }
}

fn missing_bytes() -> SpoolError {
    io::Error::from(io::ErrorKind::UnexpectedEof).into()
}

fn encode_entry_name(now_ms: u64, random: [u8; 14]) -> String {
    let mut bytes = [0; 20];
    bytes[..6].copy_from_slice(&now_ms.to_be_bytes()[2..]);
    bytes[6..].copy_from_slice(&random);
    base32::encode(&bytes)
}

/// Runs file I/O on the blocking thread pool.
pub(crate) async fn run_blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, SpoolError> + Send + 'static,
) -> Result<T, SpoolError> {
    spawn_blocking(work).await.unwrap_or_else(|error| Err(io::Error::other(error).into()))
}

#[cfg(test)]
mod directory_tests;
#[cfg(test)]
mod tests;
