//! Crash-safe writes of owner-only files in the state directory. Every function blocks on disk I/O.

#[cfg(test)]
pub(crate) mod crashes;

use std::{
    fs::{self, File},
    io::{self, Write as _},
    os::unix::fs::OpenOptionsExt as _,
    path::Path,
};

/// The extension of a file that is still being written.
pub(crate) const TEMPORARY_EXTENSION: &str = "new";

/// Reads a file. A missing file is empty.
pub(crate) fn read(path: &Path) -> io::Result<Vec<u8>> {
    match fs::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        result => result,
    }
}

/// Appends the BLAKE3 hash of `bytes` to them.
pub(crate) fn with_checksum(mut bytes: Vec<u8>) -> Vec<u8> {
    bytes.extend_from_slice(blake3::hash(&bytes).as_bytes());
    bytes
}

/// Reads a file that was written [`with_checksum`], and verifies and removes the checksum.
pub(crate) fn read_checked(path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = fs::read(path)?;
    let checksum = bytes.split_off(bytes.len().saturating_sub(blake3::OUT_LEN));
    if blake3::hash(&bytes) != checksum[..] {
        return Err(io::Error::new(io::ErrorKind::InvalidData, "the checksum does not match"));
    }
    Ok(bytes)
}

/// Replaces a file atomically and durably.
pub(crate) fn replace(dir: &Path, name: &str, bytes: &[u8]) -> io::Result<()> {
    write_and_rename(dir, name, bytes, true)?;
    sync_dir(dir)
}

/// Replaces a file without syncing it. After a power failure, it may be missing or truncated.
pub(crate) fn replace_unsynced(dir: &Path, name: &str, bytes: &[u8]) -> io::Result<()> {
    write_and_rename(dir, name, bytes, false)
}

/// Replaces a short file in place, which keeps its locks and usually needs no free space. It is atomic within one sector.
pub(crate) fn overwrite(dir: &Path, name: &str, bytes: &[u8]) -> io::Result<()> {
    let mut options = File::options();
    let file = options.create(true).truncate(false).write(true).mode(0o600).open(dir.join(name))?;
    write(&file, bytes)?;
    file.set_len(bytes.len() as u64)?;
    sync(&file)?;
    sync_dir(dir)
}

/// Returns `None` instead of the error of a volume that is full or read-only.
pub(crate) fn unless_unwritable<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    use io::ErrorKind::{QuotaExceeded, ReadOnlyFilesystem, StorageFull};
    match result {
        Err(error) if matches!(error.kind(), StorageFull | QuotaExceeded | ReadOnlyFilesystem) => {
            Ok(None)
        }
        result => result.map(Some),
    }
}

/// Appends to a file durably, creating it if necessary. A failed write is truncated.
pub(crate) fn append(dir: &Path, name: &str, bytes: &[u8]) -> io::Result<()> {
    let file = File::options().create(true).append(true).mode(0o600).open(dir.join(name))?;
    let length = file.metadata()?.len();
    if length == 0 {
        sync_dir(dir)?;
    }
    let result = write(&file, bytes).and_then(|()| sync(&file));
    result.or_else(|error| file.set_len(length).and(Err(error)))
}

/// Shortens a file to `length`, and makes the rest durable.
pub(crate) fn truncate(path: &Path, length: u64) -> io::Result<()> {
    let file = File::options().write(true).open(path)?;
    file.set_len(length)?;
    sync(&file)
}

/// Makes the creation and renaming of files in a directory durable.
pub(crate) fn sync_dir(dir: &Path) -> io::Result<()> {
    sync(&File::open(dir)?)
}

/// Makes an existing file durable, with the directories from it up to `root`.
pub(crate) fn sync_path(path: &Path, root: &Path) -> io::Result<()> {
    let mut paths = path.ancestors().take_while(|path| path.starts_with(root));
    paths.try_for_each(|path| sync(&File::open(path)?))
}

fn write_and_rename(dir: &Path, name: &str, bytes: &[u8], is_synced: bool) -> io::Result<()> {
    // Two processes share the directory during a handover.
    let path = dir.join(format!("{name}.{:016x}.{TEMPORARY_EXTENSION}", rand::random::<u64>()));
    let file = File::options().write(true).create_new(true).mode(0o600).open(&path)?;
    write(&file, bytes)
        .and_then(|()| if is_synced { sync(&file) } else { Ok(()) })
        .and_then(|()| fs::rename(&path, dir.join(name)))
        .inspect_err(|_| drop(fs::remove_file(&path)))
}

fn write(mut file: &File, bytes: &[u8]) -> io::Result<()> {
    #[cfg(test)]
    crashes::before_write(file);
    file.write_all(bytes)
}

fn sync(file: &File) -> io::Result<()> {
    #[cfg(test)]
    if let Some(result) = crashes::simulate_sync(file) {
        return result;
    }
    file.sync_all()
}
