//! The spool backend that stores uploads in a directory that only its owner can access.

use std::{
    fs::{self, DirBuilder, File, OpenOptions},
    io,
    os::unix::fs::{DirBuilderExt as _, FileExt as _, OpenOptionsExt as _},
    path::{Path, PathBuf},
    sync::atomic::{
        AtomicU64,
        Ordering::{AcqRel, Acquire},
    },
};

use bytes::Bytes;

use super::{Spool, SpoolError};

#[derive(Debug)]
pub(super) struct DirectorySpool {
    path: PathBuf,
    /// Total size of all files, and its limit, in bytes.
    used_bytes: AtomicU64,
    max_bytes: u64,
}

/// Creates an unlinked file in `folder`. It is freed on close, however the process exits.
pub(super) fn temp_file(folder: &Path) -> io::Result<File> {
    let path = folder.join(Spool::new_entry_name());
    let file =
        OpenOptions::new().read(true).write(true).create_new(true).mode(0o600).open(&path)?;
    fs::remove_file(&path)?;
    Ok(file)
}

/// Returns the spool directory of a SQLite store.
pub fn spool_directory(store: &Path) -> PathBuf {
    let mut path = store.as_os_str().to_owned();
    path.push(".spool");
    path.into()
}

impl DirectorySpool {
    /// Opens the spool directory next to the database file.
    pub(super) fn open(store: &Path, max_bytes: u64) -> io::Result<Self> {
        let path = spool_directory(store);
        DirBuilder::new().recursive(true).mode(0o700).create(&path)?;
        let folder = Self { path, used_bytes: AtomicU64::new(0), max_bytes };
        let used_bytes = folder.list_files()?.iter().map(|(_, length)| length).sum();
        Ok(Self { used_bytes: AtomicU64::new(used_bytes), ..folder })
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn append(&self, name: &str, offset: u64, bytes: &[u8]) -> Result<(), SpoolError> {
        let file = self.open_for_write(name)?;
        let old_len = file.metadata()?.len();
        if offset > old_len {
            // The file was removed externally, and a hole would read as zeros.
            return Err(io::Error::from(io::ErrorKind::UnexpectedEof).into());
        }
        let new_len = old_len.max(offset.saturating_add(bytes.len() as u64));
        self.reserve_bytes(new_len - old_len)?;
        file.write_all_at(bytes, offset).map_err(|error| {
            // A partial write counts towards the limit until the file is removed.
            let actual_len = file.metadata().map_or(old_len, |metadata| metadata.len());
            self.release_bytes(new_len.saturating_sub(actual_len));
            error.into()
        })
    }

    pub(super) fn sync(&self, name: &str) -> Result<(), SpoolError> {
        Ok(self.open_entry(name)?.sync_data()?)
    }

    pub(super) fn read(
        &self,
        name: &str,
        offset: u64,
        max_len: usize,
    ) -> Result<Bytes, SpoolError> {
        let file = self.open_entry(name)?;
        let remaining = file.metadata()?.len().saturating_sub(offset);
        let mut bytes = vec![0; usize::try_from(remaining).unwrap_or(usize::MAX).min(max_len)];
        file.read_exact_at(&mut bytes, offset)?;
        Ok(bytes.into())
    }

    pub(super) fn truncate(&self, name: &str, offset: u64) -> Result<u64, SpoolError> {
        let file = self.open_for_write(name)?;
        let old_len = file.metadata()?.len();
        if old_len > offset {
            file.set_len(offset)?;
            self.release_bytes(old_len - offset);
        }
        Ok(old_len.min(offset))
    }

    pub(super) fn remove(&self, name: &str) -> Result<(), SpoolError> {
        let path = self.path.join(name);
        let is_not_found = |error: &io::Error| error.kind() == io::ErrorKind::NotFound;
        let length = match fs::metadata(&path) {
            Ok(metadata) => metadata.len(),
            Err(error) if is_not_found(&error) => return Ok(()),
            Err(error) => return Err(error.into()),
        };
        fs::remove_file(&path)?;
        self.release_bytes(length);
        Ok(())
    }

    pub(super) fn open_entry(&self, name: &str) -> Result<File, SpoolError> {
        Ok(File::open(self.path.join(name))?)
    }

    pub(super) fn list_names_before(&self, before: &str) -> Result<Vec<String>, SpoolError> {
        let names = self.list_files()?.into_iter().map(|(name, _)| name);
        Ok(names.filter(|name| name.as_str() < before).collect())
    }

    pub(super) fn free_bytes(&self) -> u64 {
        self.max_bytes.saturating_sub(self.used_bytes.load(Acquire))
    }

    /// Lists the name and length of every file.
    pub(super) fn list_files(&self) -> io::Result<Vec<(String, u64)>> {
        let mut files = Vec::new();
        for file in fs::read_dir(&self.path)? {
            let file = file?;
            // Skip files that were deleted during the listing.
            if let (Ok(name), Ok(metadata)) = (file.file_name().into_string(), file.metadata())
                && metadata.is_file()
            {
                files.push((name, metadata.len()));
            }
        }
        Ok(files)
    }

    /// Opens a file for writing. If it creates the file, it syncs the directory so that the entry survives a crash.
    fn open_for_write(&self, name: &str) -> io::Result<File> {
        let path = self.path.join(name);
        match OpenOptions::new().write(true).open(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            opened => return opened,
        }
        let file =
            OpenOptions::new().write(true).create(true).truncate(false).mode(0o600).open(&path)?;
        File::open(&self.path)?.sync_all()?;
        Ok(file)
    }

    fn reserve_bytes(&self, bytes: u64) -> Result<(), SpoolError> {
        let reserved = self.used_bytes.try_update(AcqRel, Acquire, |used| {
            used.checked_add(bytes).filter(|used| bytes == 0 || *used <= self.max_bytes)
        });
        reserved.map(drop).map_err(|_| SpoolError::Full)
    }

    fn release_bytes(&self, bytes: u64) {
        let _used =
            self.used_bytes.try_update(AcqRel, Acquire, |used| Some(used.saturating_sub(bytes)));
    }
}
