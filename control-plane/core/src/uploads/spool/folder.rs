//! The spool backend that stores uploads in a directory that only its owner can access.

use std::{
    fs::{self, DirBuilder, File, OpenOptions},
    io::{self, Read as _, Seek as _, SeekFrom},
    os::unix::fs::{DirBuilderExt as _, FileExt as _, OpenOptionsExt as _},
    path::{Path, PathBuf},
    sync::atomic::{
        AtomicI64, AtomicU64,
        Ordering::{AcqRel, Acquire},
    },
};

use bytes::Bytes;
use parking_lot::Mutex;
use wcdn_store::db::spool_files::IDENTITY_FILE;

use super::{Spool, SpoolError};

#[derive(Debug)]
pub(super) struct DirectorySpool {
    path: PathBuf,
    /// Total size of all files, and its limit, in bytes.
    used_bytes: AtomicI64,
    max_bytes: u64,
    /// Number of files created, and the number of those whose names are durable.
    created: AtomicU64,
    synced: Mutex<u64>,
}

/// Creates an unlinked file in `folder`. It is freed on close, however the process exits.
pub(super) fn temp_file(folder: &Path) -> io::Result<File> {
    let path = folder.join(Spool::new_entry_name());
    let file =
        OpenOptions::new().read(true).write(true).create_new(true).mode(0o600).open(&path)?;
    fs::remove_file(&path)?;
    Ok(file)
}

/// Reads up to `max_len` bytes at `offset` into `buffer`.
pub(super) fn read_at(
    file: &File,
    offset: u64,
    max_len: usize,
    mut buffer: Vec<u8>,
) -> Result<Bytes, SpoolError> {
    let remaining = file.metadata()?.len().saturating_sub(offset);
    buffer.resize(usize::try_from(remaining).unwrap_or(usize::MAX).min(max_len), 0);
    file.read_exact_at(&mut buffer, offset)?;
    Ok(buffer.into())
}

/// Creates a directory that only its owner can access, unless it exists.
pub(super) fn create_directory(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(path)
}

/// Adds the path to an I/O error at startup.
pub(super) fn spool_error(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("cannot use {}: {error}", path.display()))
}

/// Lists the name and length of every entry in a directory.
fn list_files(path: &Path) -> io::Result<Vec<(String, u64)>> {
    let mut files = Vec::new();
    for file in fs::read_dir(path)? {
        let file = file?;
        // Skip files that were deleted during the listing. NFS gives a name with a dot to a deleted file that is still open.
        if let (Ok(name), Ok(metadata)) = (file.file_name().into_string(), file.metadata())
            && metadata.is_file()
            && name != IDENTITY_FILE
            && !name.contains('.')
        {
            files.push((name, metadata.len()));
        }
    }
    Ok(files)
}

fn signed(bytes: u64) -> i64 {
    i64::try_from(bytes).unwrap_or(i64::MAX)
}

impl DirectorySpool {
    /// Opens a spool directory.
    pub(super) fn open(path: &Path, max_bytes: u64) -> io::Result<Self> {
        create_directory(path)?;
        let used_bytes = signed(list_files(path)?.iter().map(|(_, length)| length).sum()).into();
        let (created, synced) = Default::default();
        Ok(Self { path: path.to_owned(), used_bytes, max_bytes, created, synced })
    }

    /// Moves the entries of another directory here. It can be repeated after a crash.
    pub(super) fn move_entries_from(&self, old: &Path) -> io::Result<()> {
        let files = list_files(old)?;
        if !files.is_empty() {
            tracing::info!(files = files.len(), "moving pending uploads to uploads.spool_dir");
        }
        for (name, length) in &files {
            let (from, to) = (old.join(name), self.path.join(name));
            if to.exists() {
                continue;
            }
            // A link fails across file systems.
            if fs::hard_link(&from, &to).is_err() {
                let partial = self.path.join(Spool::new_entry_name());
                fs::copy(&from, &partial)?;
                File::open(&partial)?.sync_all()?;
                fs::rename(&partial, &to)?;
            }
            self.adjust_used_bytes(signed(*length));
        }
        File::open(&self.path)?.sync_all()?;
        files.iter().try_for_each(|(name, _)| fs::remove_file(old.join(name)))
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Creates a durable entry. The directory is synced last, when a concurrent writer has often done that already.
    pub(super) fn write_entry(&self, name: &str, bytes: &[u8]) -> Result<(), SpoolError> {
        let (file, number) = self.create(name)?;
        let write = || {
            self.append(&file, 0, bytes, self.max_bytes)?;
            file.sync_data()?;
            Ok(self.sync_directory(number)?)
        };
        // If the removal fails too, the sweep deletes the file.
        write().inspect_err(|_| drop(self.remove(name)))
    }

    /// Appends the first `length` bytes of the entry `source`, regardless of the size limit.
    pub(super) fn append_entry(
        &self,
        mut file: &File,
        source: &str,
        length: u64,
    ) -> Result<(), SpoolError> {
        let old_len = file.seek(SeekFrom::End(0))?;
        let copied = io::copy(&mut self.open_entry(source)?.take(length), &mut file);
        self.adjust_used_bytes(signed(file.metadata()?.len().saturating_sub(old_len)));
        if copied? < length {
            return Err(io::Error::from(io::ErrorKind::UnexpectedEof).into());
        }
        Ok(())
    }

    pub(super) fn append(
        &self,
        file: &File,
        offset: u64,
        bytes: &[u8],
        max_bytes: u64,
    ) -> Result<(), SpoolError> {
        let old_len = file.metadata()?.len();
        if offset > old_len {
            // The file was removed externally, and a hole would read as zeros.
            return Err(io::Error::from(io::ErrorKind::UnexpectedEof).into());
        }
        let new_len = old_len.max(offset.saturating_add(bytes.len() as u64));
        self.reserve_bytes(new_len - old_len, max_bytes)?;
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
        buffer: Vec<u8>,
    ) -> Result<Bytes, SpoolError> {
        read_at(&self.open_entry(name)?, offset, max_len, buffer)
    }

    pub(super) fn truncate(&self, file: &File, offset: u64) -> Result<u64, SpoolError> {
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
        match fs::remove_file(&path) {
            Ok(()) => self.release_bytes(length),
            // Another control plane was faster.
            Err(error) if is_not_found(&error) => {}
            Err(error) => return Err(error.into()),
        }
        Ok(())
    }

    pub(super) fn open_entry(&self, name: &str) -> Result<File, SpoolError> {
        Ok(File::open(self.path.join(name))?)
    }

    pub(super) fn free_bytes(&self) -> u64 {
        self.max_bytes.saturating_sub(self.used_bytes().max(0).unsigned_abs())
    }

    pub(super) fn max_bytes(&self) -> u64 {
        self.max_bytes
    }

    /// Returns the usage. It can be negative for a moment, after the removal of entries that another control plane wrote.
    pub(super) fn used_bytes(&self) -> i64 {
        self.used_bytes.load(Acquire)
    }

    pub(super) fn adjust_used_bytes(&self, change: i64) {
        self.used_bytes.fetch_add(change, AcqRel);
    }

    /// Lists the name and length of every entry.
    pub(super) fn list_files(&self) -> io::Result<Vec<(String, u64)>> {
        list_files(&self.path)
    }

    /// Opens a file for writing. If it creates the file, it syncs the directory so that the entry survives a crash.
    pub(super) fn open_for_write(&self, name: &str) -> io::Result<File> {
        match OpenOptions::new().write(true).open(self.path.join(name)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            opened => return opened,
        }
        let (file, number) = self.create(name)?;
        self.sync_directory(number)?;
        Ok(file)
    }

    /// Creates a file, and returns it with its number for [`Self::sync_directory`].
    fn create(&self, name: &str) -> io::Result<(File, u64)> {
        let path = self.path.join(name);
        let file =
            OpenOptions::new().write(true).create(true).truncate(false).mode(0o600).open(path)?;
        Ok((file, self.created.fetch_add(1, AcqRel) + 1))
    }

    /// Makes the name of the file with this number durable. One sync covers all files that were created before it began.
    fn sync_directory(&self, number: u64) -> io::Result<()> {
        let mut synced = self.synced.lock();
        if *synced < number {
            let created = self.created.load(Acquire);
            File::open(&self.path)?.sync_all()?;
            *synced = created;
        }
        Ok(())
    }

    fn reserve_bytes(&self, bytes: u64, max_bytes: u64) -> Result<(), SpoolError> {
        let reserved = self.used_bytes.try_update(AcqRel, Acquire, |used| {
            let used = used.checked_add(signed(bytes))?;
            (bytes == 0 || used <= signed(max_bytes)).then_some(used)
        });
        reserved.map(drop).map_err(|_| SpoolError::Full)
    }

    fn release_bytes(&self, bytes: u64) {
        self.adjust_used_bytes(-signed(bytes));
    }
}
