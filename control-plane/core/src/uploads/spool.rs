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
mod read;
mod reserve;
mod restored;
mod rows;
pub(super) mod sealed;
mod shared;
pub(super) mod syncer;
mod write;

use std::{io, sync::Arc};

use tokio::{sync::Notify, task::spawn_blocking};
pub use wcdn_store::db::spool_files::spool_directory;
use wcdn_store::{Store, StoreError, base32, now_ms};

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

    /// Returns the backend that has an entry.
    async fn locate(&self, name: &str) -> Result<&SpoolBackend, SpoolError> {
        let (SpoolBackend::Folder(folder), Some((_, table))) = (&self.backend, &self.shared) else {
            return Ok(&self.backend);
        };
        let path = folder.path().join(name);
        let exists = run_blocking(move || Ok(path.try_exists()?)).await?;
        Ok(if exists { &self.backend } else { table })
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
