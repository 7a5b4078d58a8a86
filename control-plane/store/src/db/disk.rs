//! File operations that keep owners, overwrite nothing, and leave no partial file if the process is killed.

use std::{
    fs::{self, DirBuilder, File},
    io::{self, ErrorKind},
    os::unix::fs::{DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _, lchown},
    path::{Path, PathBuf},
};

use tokio::task::spawn_blocking;

use crate::{StoreError, base32};

const SCRATCH_PREFIX: &str = "wcdn-scratch.";

/// A private temporary directory, deleted on drop. It is locked while in use, so that others can recognize a leftover.
#[derive(Debug)]
pub(crate) struct Scratch {
    path: PathBuf,
    _lock: File,
}

impl Scratch {
    /// Creates a directory in `parent`, after deleting those that killed processes left there.
    pub(crate) fn create(parent: &Path) -> Result<Self, StoreError> {
        remove_abandoned_scratch(parent);
        let absolute = std::path::absolute(parent).map_err(file_error(parent))?;
        for _ in 0..3 {
            let random = base32::encode(&rand::random::<[u8; 10]>());
            let path = absolute.join(format!("{SCRATCH_PREFIX}{random}"));
            DirBuilder::new().mode(0o700).create(&path).map_err(file_error(parent))?;
            // On a file system without locks, no other process can lock and delete the directory either.
            let lock = File::open(&path).inspect(|directory| drop(directory.lock()));
            // Another process may have deleted it before it was locked.
            if path.exists() {
                let scratch = Self { _lock: lock.map_err(file_error(parent))?, path };
                inherit_owner(&scratch.path, parent)?;
                return Ok(scratch);
            }
        }
        Err(file_error(parent)(ErrorKind::ResourceBusy.into()))
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        remove_scratch(&self.path);
    }
}

/// Deletes the temporary directories that a killed backup or restore left in `parent`.
pub fn remove_abandoned_scratch(parent: &Path) {
    for entry in fs::read_dir(parent).into_iter().flatten().flatten() {
        if entry.file_name().to_string_lossy().starts_with(SCRATCH_PREFIX)
            && entry.file_type().is_ok_and(|kind| kind.is_dir())
            && let Ok(directory) = File::open(entry.path())
            && directory.try_lock().is_ok()
        {
            remove_scratch(&entry.path());
        }
    }
}

fn remove_scratch(path: &Path) {
    if let Err(error) = fs::remove_dir_all(path)
        && error.kind() != ErrorKind::NotFound
    {
        tracing::warn!(%error, path = %path.display(), "cannot delete a temporary directory");
    }
}

/// Keeps a file under the next free name of `PATH.replaced`, `PATH.replaced.2` and so on, and returns that name.
///
/// The result is usually a hard link, so replace the original by renaming another file over it, never by writing to it.
pub fn set_aside(path: &Path) -> Result<PathBuf, StoreError> {
    let replaced = next_replaced_name(path);
    link_or_copy(path, &replaced)?;
    sync(folder_of(path))?;
    Ok(replaced)
}

/// Gives a file that root created to the owner of `replaces` or, if that does not exist, to the owner of its directory.
pub fn inherit_owner(new: &Path, replaces: &Path) -> Result<(), StoreError> {
    let model = fs::metadata(replaces).or_else(|_| fs::metadata(folder_of(replaces)));
    let model = model.map_err(file_error(replaces))?;
    if model.uid() == 0 || fs::symlink_metadata(new).map_err(file_error(new))?.uid() != 0 {
        return Ok(());
    }
    match lchown(new, Some(model.uid()), Some(model.gid())) {
        // Root in a container may lack the capability, or a mapping for that user.
        Err(error)
            if matches!(error.kind(), ErrorKind::PermissionDenied | ErrorKind::InvalidInput) =>
        {
            tracing::warn!(%error, path = %new.display(), "cannot change a file's owner; it belongs to root");
            Ok(())
        }
        changed => changed.map_err(file_error(new)),
    }
}

/// Returns a `.replaced` name that neither a file nor the log of an SQLite database uses.
pub(crate) fn next_replaced_name(path: &Path) -> PathBuf {
    let mut name = beside(path, ".replaced");
    let mut number = 1_u64;
    while ["", "-wal", "-journal"].iter().any(|it| beside(&name, it).symlink_metadata().is_ok()) {
        number += 1;
        name = beside(path, &format!(".replaced.{number}"));
    }
    name
}

/// Gives a file a second name, which must be free. The caller syncs the directory.
pub(crate) fn link_or_copy(from: &Path, to: &Path) -> Result<(), StoreError> {
    fs::hard_link(from, to).or_else(|_| copy_new(from, to))
}

/// Copies a file, with its owner, to a name that must be free.
pub(crate) fn copy_new(from: &Path, to: &Path) -> Result<(), StoreError> {
    let scratch = Scratch::create(folder_of(to))?;
    let copy = scratch.path().join("copy");
    fs::copy(from, &copy).map_err(file_error(from))?;
    inherit_owner(&copy, from)?;
    persist_new(&copy, to)
}

/// Syncs a file in a [`Scratch`] directory, and gives it a permanent name, which must be free.
pub(crate) fn persist_new(from: &Path, to: &Path) -> Result<(), StoreError> {
    sync(from)?;
    let named = match fs::hard_link(from, to) {
        // Some file systems have no hard links.
        Err(_) if to.symlink_metadata().is_err() => fs::rename(from, to),
        linked => linked,
    };
    named.map_err(file_error(to))?;
    sync(folder_of(to))
}

/// Creates or truncates a file that only its owner can access.
pub(crate) fn create_private(path: &Path) -> Result<File, StoreError> {
    let mut options = File::options();
    options.read(true).write(true).create(true).truncate(true).mode(0o600);
    options.open(path).map_err(file_error(path))
}

/// Creates a private directory and its missing parents, with the owner that [`inherit_owner`] takes from `model`.
pub(crate) fn create_directory(path: &Path, model: &Path) -> Result<(), StoreError> {
    let missing = path.ancestors().take_while(|it| !it.as_os_str().is_empty() && !it.exists());
    let missing = Vec::from_iter(missing);
    DirBuilder::new().recursive(true).mode(0o700).create(path).map_err(file_error(path))?;
    for created in missing {
        inherit_owner(created, model)?;
        sync(folder_of(created))?;
    }
    Ok(())
}

pub(crate) fn remove_if_present(path: &Path) -> Result<(), StoreError> {
    match fs::remove_file(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        removed => removed.map_err(file_error(path)),
    }
}

/// Makes a file, or the names in a directory, durable.
pub(crate) fn sync(path: &Path) -> Result<(), StoreError> {
    File::open(path).and_then(|file| file.sync_all()).map_err(file_error(path))
}

/// Returns the length of a file, or `None` if it does not exist.
pub(crate) fn length_of(path: &Path) -> Option<u64> {
    fs::metadata(path).ok().map(|metadata| metadata.len())
}

pub(crate) fn folder_of(path: &Path) -> &Path {
    path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

pub(crate) fn beside(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}

pub(crate) fn file_error(path: &Path) -> impl FnOnce(io::Error) -> StoreError {
    move |cause| StoreError::File { path: path.to_owned(), cause }
}

/// Runs file I/O on the blocking thread pool.
pub(crate) async fn run_blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, StoreError> + Send + 'static,
) -> Result<T, StoreError> {
    spawn_blocking(work).await.map_err(|error| sqlx::Error::Io(error.into()))?
}
