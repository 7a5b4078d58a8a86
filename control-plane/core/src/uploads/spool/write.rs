//! Creating, extending, syncing and truncating spool entries.

use std::{fs::File, sync::Arc};

use bytes::Bytes;
use wcdn_store::uploads::UploadLease;

use super::{
    Spool, SpoolBackend, SpoolError, folder::DirectorySpool, identity, missing_bytes, run_blocking,
};

#[wcdn_boxed::boxed]
impl Spool {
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
    pub(in crate::uploads) fn min_write_bytes(&self) -> usize {
        match self.backend {
            SpoolBackend::Folder(_) => 64 << 10,
            SpoolBackend::Table(_) => 256 << 10,
        }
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
}
