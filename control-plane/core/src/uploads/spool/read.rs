//! Reading spool entries, as bytes or as files.

use std::{fs::File, ops::Range, sync::Arc};

use bytes::Bytes;

use super::{MAX_CHUNK_BYTES, Spool, SpoolBackend, SpoolError, folder, run_blocking};

#[wcdn_boxed::boxed]
impl Spool {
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
}
