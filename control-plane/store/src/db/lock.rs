//! A store in a file is served by one process at a time.

use std::{
    fs::{File, OpenOptions, Permissions, TryLockError},
    os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _, PermissionsExt as _},
    path::{Path, PathBuf},
    time::Duration,
};

use super::disk::{folder_of, inherit_owner};
use crate::StoreError;

/// The right to serve from a file: no other process has it at the same time.
#[derive(Debug)]
pub struct StoreLock(#[expect(dead_code, reason = "held until it is dropped")] File);

impl StoreLock {
    /// Takes the right to serve from a file. Whoever was stopped a moment ago, or a program that it was just
    /// starting, may still be letting go of it: that is waited for.
    pub async fn take(path: &Path) -> Result<Self, StoreError> {
        const PAUSE: Duration = Duration::from_millis(50);
        create_folder(path)?;
        for _ in 0..20 {
            match Self::try_take(path) {
                Err(StoreError::Claimed { .. }) => tokio::time::sleep(PAUSE).await,
                taken => return taken,
            }
        }
        Self::try_take(path)
    }

    fn try_take(path: &Path) -> Result<Self, StoreError> {
        let mut lock = path.as_os_str().to_owned();
        lock.push(".lock");
        let lock = PathBuf::from(lock);
        let is_new = !lock.exists();
        let file = OpenOptions::new().create(true).append(true).mode(0o600).open(&lock);
        let failed = |cause| StoreError::File { path: lock.clone(), cause };
        let file = file.map_err(failed)?;
        if is_new {
            inherit_owner(&lock, path)?;
        }
        match file.try_lock() {
            Ok(()) => Ok(Self(file)),
            Err(TryLockError::WouldBlock) => Err(StoreError::Claimed { path: path.to_owned() }),
            Err(TryLockError::Error(cause)) => Err(failed(cause)),
        }
    }
}

/// Makes the file of a store, if there is none, for its owner alone, before SQLite makes it for everybody: what
/// opens keys and hooks follows from it. One that is open to everybody is closed to them.
pub(crate) fn own(path: &Path) -> std::io::Result<()> {
    match OpenOptions::new().write(true).create_new(true).mode(0o600).open(path) {
        Err(error) if error.kind() == std::io::ErrorKind::AlreadyExists => {}
        Err(error) => return Err(error),
        Ok(_) => return inherit_owner(path, folder_of(path)).map_err(std::io::Error::other),
    }
    // Without opening it: closing it would give up the locks that this process has.
    for suffix in ["", "-wal", "-shm"] {
        let mut file = path.as_os_str().to_owned();
        file.push(suffix);
        let Ok(about) = std::fs::metadata(&file) else { continue };
        let mode = about.permissions().mode();
        if mode & 0o007 == 0 {
            continue;
        }
        if let Err(error) = std::fs::set_permissions(&file, Permissions::from_mode(mode & 0o770)) {
            tracing::warn!(%error, path = %path.display(), "cannot restrict the database's permissions; all users on this host can access it");
        }
    }
    Ok(())
}

/// Creates the folder of a file, closed to others, since keys lie there too.
pub fn create_folder(path: &Path) -> Result<(), StoreError> {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
    let Some(folder) = folder else { return Ok(()) };
    let failed = |cause| StoreError::File { path: folder.to_owned(), cause };
    std::fs::DirBuilder::new().recursive(true).mode(0o700).create(folder).map_err(failed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn lock_waits_for_a_holder_that_is_releasing_it() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("wcdn.db");
        let held = StoreLock::take(&path).await.unwrap();
        // The first of the two begins, and finds it held.
        let (taken, ()) = tokio::join!(StoreLock::take(&path), async { drop(held) });
        taken.unwrap();
    }
}
