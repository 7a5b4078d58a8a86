//! Backups written to and read from streams.
//!
//! SQLite copies only between files, so the data passes through a temporary file next to the store. In a
//! container, no other directory may be writable.

use std::{
    fs::File,
    io::{self, Read, Write},
    path::{Path, PathBuf},
};

use tokio::task::spawn_blocking;

use super::{Scratch, copy, folder_of, install, missing, validate};
use crate::{StoreError, StoreLock, db::lock::own};

/// Writes a consistent copy of a store, which may be in use, to `output`.
pub async fn backup_to(
    store: &Path,
    mut output: impl Write + Send + 'static,
) -> Result<(), StoreError> {
    if !store.exists() {
        return Err(missing(store));
    }
    let mut snapshot = create_snapshot(store).await?;
    let written =
        run_blocking(move || io::copy(&mut snapshot, &mut output).and_then(|_| output.flush()));
    written.await.map_err(map_io_error(Path::new("the output stream")))
}

/// Replaces a store that is not in use with the backup in `input`. Returns the path of the replaced store.
pub async fn restore_from(
    mut input: impl Read + Send + 'static,
    store: &Path,
) -> Result<Option<PathBuf>, StoreError> {
    let _lock = StoreLock::take(store).await?;
    let received = Scratch::beside(store, ".receiving")?;
    let path = &received.0;
    let file = own(path).and_then(|()| File::options().write(true).open(path));
    let mut file = file.map_err(map_io_error(path))?;
    run_blocking(move || io::copy(&mut input, &mut file)).await.map_err(map_io_error(path))?;
    validate::check_complete(path).await?;
    validate::check_integrity(path).await?;
    install(path, store).await
}

/// Copies the store to a file that is already unlinked, so that a transfer that is killed leaves nothing behind.
async fn create_snapshot(store: &Path) -> Result<File, StoreError> {
    // Concurrent backups share one temporary name. Locking the directory needs no lock file.
    let folder = folder_of(store);
    let lock = File::open(folder).map_err(map_io_error(folder))?;
    let _lock =
        run_blocking(move || lock.lock().map(|()| lock)).await.map_err(map_io_error(folder))?;
    let scratch = Scratch::beside(store, ".sending")?;
    copy(store, &scratch.0).await?;
    File::open(&scratch.0).map_err(map_io_error(&scratch.0))
}

async fn run_blocking<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    spawn_blocking(work).await?
}

fn map_io_error(path: &Path) -> impl FnOnce(io::Error) -> StoreError {
    move |cause| StoreError::File { path: path.to_owned(), cause }
}
