//! The spool: uploaded bytes that are not on Walrus yet.
//!
//! With SQLite, the bytes are stored in a directory next to the database file. With a database server they are stored
//! in the `spool` table, so that any control plane can resume and publish an upload that another one received.

mod folder;
mod rows;

use std::{fs::File, io, ops::Range, sync::Arc};

use bytes::Bytes;
use tokio::task::spawn_blocking;
use wcdn_config::Uploads;
use wcdn_store::{Location, Store, StoreError, base32, now_ms, uploads::UploadLease};

pub use self::folder::spool_directory;
use self::{folder::DirectorySpool, rows::TableSpool};

/// Storage for pending uploads. Clones share it.
#[derive(Debug, Clone)]
pub struct Spool {
    backend: SpoolBackend,
    store: Store,
}

#[derive(Debug, Clone)]
enum SpoolBackend {
    Folder(Arc<DirectorySpool>),
    Table(Arc<TableSpool>),
}

/// An error from reading or writing the spool.
#[derive(Debug, thiserror::Error)]
pub enum SpoolError {
    /// The spool or its disk is out of space.
    #[error("the upload spool is full")]
    Full,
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
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => Self::Full,
            _ => Self::File(error),
        }
    }
}

impl Spool {
    /// Opens the spool of a store. Must be called before any upload starts.
    ///
    /// # Errors
    /// If the directory cannot be created, read or written, or the database does not respond.
    pub async fn open(config: &Uploads, location: &Location, store: &Store) -> io::Result<Self> {
        let max_bytes = config.max_spool.bytes();
        let backend = match location.file() {
            Ok(path) => SpoolBackend::Folder(Arc::new(DirectorySpool::open(path, max_bytes)?)),
            Err(_) => SpoolBackend::Table(Arc::new(TableSpool::new(store.clone(), max_bytes))),
        };
        let spool = Self { backend, store: store.clone() };
        // The table needs no reconciliation: other control planes may be using it, and database copies include it.
        if let SpoolBackend::Folder(folder) = &spool.backend {
            spool.reconcile(folder).await.map_err(io::Error::other)?;
        }
        Ok(spool)
    }

    /// Reconciles the database with the directory. One may have been restored without the other, and a killed process
    /// may have left files behind.
    async fn reconcile(&self, folder: &DirectorySpool) -> Result<(), SpoolError> {
        let on_disk = folder.list_files()?.into_iter().collect();
        let gone = self.store.in_time(self.store.reconcile_spool(&on_disk)).await?;
        if gone > 0 {
            tracing::warn!(
                gone,
                "uploads were lost from the spool before they were stored on Walrus; upload the files again"
            );
        }
        for name in self.list_orphans(u64::MAX).await? {
            self.remove(&name).await?;
        }
        Ok(())
    }

    /// Generates an unguessable entry name that contains no user input. Names sort by time.
    pub(crate) fn new_entry_name() -> String {
        encode_entry_name(now_ms(), rand::random())
    }

    /// Appends bytes to an entry whose current length is `offset`.
    pub async fn append(&self, name: &str, offset: u64, bytes: Bytes) -> Result<(), SpoolError> {
        self.append_to_backend(name, offset, bytes, None).await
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
        self.append_to_backend(name, offset, bytes, Some(lease)).await
    }

    async fn append_to_backend(
        &self,
        name: &str,
        offset: u64,
        bytes: Bytes,
        lease: Option<&UploadLease>,
    ) -> Result<(), SpoolError> {
        match &self.backend {
            // Only one process uses the directory, and it serializes its own writers.
            SpoolBackend::Folder(folder) => {
                let (folder, name) = (Arc::clone(folder), name.to_owned());
                run_blocking(move || folder.append(&name, offset, &bytes)).await
            }
            SpoolBackend::Table(rows) => rows.append(name, offset, &bytes, lease).await,
        }
    }

    /// Waits until the appended bytes are durable.
    pub async fn sync(&self, name: &str) -> Result<(), SpoolError> {
        match &self.backend {
            SpoolBackend::Folder(folder) => {
                let (folder, name) = (Arc::clone(folder), name.to_owned());
                run_blocking(move || folder.sync(&name)).await
            }
            // Committed rows are already durable.
            SpoolBackend::Table(_) => Ok(()),
        }
    }

    /// Reads up to `max_len` bytes at `offset`. The result is empty at the end.
    pub async fn read(&self, name: &str, offset: u64, max_len: usize) -> Result<Bytes, SpoolError> {
        match &self.backend {
            SpoolBackend::Folder(folder) => {
                let (folder, name) = (Arc::clone(folder), name.to_owned());
                run_blocking(move || folder.read(&name, offset, max_len)).await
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
        match &self.backend {
            SpoolBackend::Folder(folder) => {
                let (folder, name) = (Arc::clone(folder), name.to_owned());
                run_blocking(move || folder.truncate(&name, offset)).await
            }
            SpoolBackend::Table(rows) => rows.truncate(name, offset, Some(lease)).await,
        }
    }

    /// Deletes an entry, if it exists.
    pub async fn remove(&self, name: &str) -> Result<(), SpoolError> {
        match &self.backend {
            SpoolBackend::Folder(folder) => {
                let (folder, name) = (Arc::clone(folder), name.to_owned());
                run_blocking(move || folder.remove(&name)).await
            }
            SpoolBackend::Table(rows) => rows.truncate(name, 0, None).await.map(drop),
        }
    }

    /// Returns the remaining capacity in bytes.
    pub(crate) async fn free_bytes(&self) -> Result<u64, SpoolError> {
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

    /// Returns a file for an entry that is still growing. Only ranges that were [filled](Self::fill) are sure to be
    /// present.
    pub(crate) async fn open_incomplete_entry(&self, name: &str) -> Result<File, SpoolError> {
        match &self.backend {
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
        match &self.backend {
            SpoolBackend::Folder(_) => Ok(()),
            SpoolBackend::Table(rows) => rows.copy_range_to_file(name, bytes, file).await,
        }
    }

    /// Creates an anonymous temporary file that is deleted on close.
    pub(crate) async fn temp_file(&self) -> Result<File, SpoolError> {
        let folder = match &self.backend {
            SpoolBackend::Folder(folder) => folder.path().to_owned(),
            SpoolBackend::Table(_) => std::env::temp_dir(),
        };
        run_blocking(move || Ok(folder::temp_file(&folder)?)).await
    }

    /// Lists entries created before `before_ms` that no upload or pending blob refers to.
    pub(crate) async fn list_orphans(&self, before_ms: u64) -> Result<Vec<String>, SpoolError> {
        let before = encode_entry_name(before_ms, [0; 14]);
        let mut names = match &self.backend {
            SpoolBackend::Folder(folder) => {
                let folder = Arc::clone(folder);
                run_blocking(move || folder.list_names_before(&before)).await?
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
mod tests;
