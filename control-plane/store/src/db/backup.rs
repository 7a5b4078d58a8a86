//! Backups of a SQLite store, and restores from them.
//!
//! Every file is completed in a scratch directory before it gets its final name, so a process can be killed at any step.

mod compare;
mod embed;
mod incremental_sync;
mod install;
mod pacing;
mod pinned;
mod recipient;
mod restoration;
mod snapshot;
mod sqlite;
mod staged;
mod undone;
mod validate;

use std::{
    fs::{self, File},
    io::{self, Read, Write},
    path::{Path, PathBuf},
};

use futures_util::FutureExt as _;
use sqlx::Connection as _;

pub use self::{
    incremental_sync::with_incremental_sync,
    pacing::WritePacer,
    restoration::Restoration,
    snapshot::{Snapshot, SnapshotSource},
    staged::adopt_shared_spool,
};
use super::disk::{self, Scratch, file_error, folder_of, run_blocking};
pub use super::disk::{inherit_owner, remove_abandoned_scratch, set_aside};
use crate::{StoreError, create_folder};

/// The result of a restore.
#[derive(Debug)]
pub struct Restored {
    /// The new path of the previous database, if there was one.
    pub replaced: Option<PathBuf>,
    /// One sentence for each protection that the restore dropped, and for the files that it lost. A notice about the recovery file may follow.
    pub dropped: Vec<String>,
}

/// Copies a store, which may be in use, and its pending bytes to a new file.
pub async fn backup(store: &Path, to: &Path) -> Result<(), StoreError> {
    if to.exists() {
        let advice =
            "the file already exists; choose another name, or pass - to write to standard output";
        return Err(file_error(to)(io::Error::new(io::ErrorKind::AlreadyExists, advice)));
    }
    let source = SnapshotSource::connect(store).await?;
    create_folder(to)?;
    let snapshot = source.take_into(Scratch::create(folder_of(to))?).await?;
    Box::pin(embed::embed_pending_bytes(&snapshot)).await?;
    let to = to.to_owned();
    run_blocking(move || disk::persist_new(&snapshot.path(), &to)).await
}

/// Like [`backup`], but writes to a stream. The copy passes through the store's directory: in a container, no other may be writable.
pub async fn backup_to(
    store: &Path,
    mut output: impl Write + Send + 'static,
) -> Result<(), StoreError> {
    let snapshot = SnapshotSource::connect(store).await?.take().await?;
    Box::pin(embed::embed_pending_bytes(&snapshot)).await?;
    let mut file = snapshot.open()?;
    // With the file unlinked, a transfer that is killed leaves nothing behind.
    drop(snapshot);
    run_blocking(move || {
        let written = io::copy(&mut file, &mut output).and_then(|_| output.flush());
        written.map_err(file_error(Path::new("the output stream")))
    })
    .await
}

/// Replaces a store that is not in use with a backup, under a higher epoch than either has. `spool_dir` is `uploads.spool_dir`.
pub async fn restore(
    from: &Path,
    store: &Path,
    spool_dir: Option<&Path>,
) -> Result<Restored, StoreError> {
    if !sqlite::has_log(from) {
        return restore_from(File::open(from).map_err(file_error(from))?, store, spool_dir).await;
    }
    // This database was not closed, so its last changes are in a second file.
    let restoration = Restoration::begin(store, spool_dir).await?;
    validate::check_header(from)?;
    let mut source = sqlite::connect(sqlite::options(from)).await?;
    sqlite::copy_into(&mut source, &restoration.path()).await?;
    source.close().await?;
    Box::pin(finish_restore(restoration, store)).await
}

/// Like [`restore`], but reads the backup from a stream.
pub async fn restore_from(
    mut input: impl Read + Send + 'static,
    store: &Path,
    spool_dir: Option<&Path>,
) -> Result<Restored, StoreError> {
    let restoration = Restoration::begin(store, spool_dir).await?;
    let mut file = restoration.create_file()?;
    let copy = move || io::copy(&mut input, &mut file).map_err(file_error(Path::new("the backup")));
    run_blocking(copy).await?;
    Box::pin(finish_restore(restoration, store)).await
}

async fn finish_restore(restoration: Restoration, store: &Path) -> Result<Restored, StoreError> {
    let restored = restoration.open().await?;
    let mut dropped = restoration.compare(&restored).await?;
    dropped.extend(recipient::carry_over(store, &restored).boxed().await?);
    Ok(Restored { replaced: restoration.commit(restored, 0).await?, dropped })
}

/// Creates a scratch directory next to a store, and deletes the temporary files that older versions left there.
fn scratch_beside(store: &Path) -> Result<Scratch, StoreError> {
    for name in [".sending", ".receiving", ".restoring"] {
        for suffix in ["", "-wal", "-shm", "-journal"] {
            drop(fs::remove_file(disk::beside(store, &format!("{name}{suffix}"))));
        }
    }
    Scratch::create(folder_of(store))
}

#[cfg(test)]
mod tests;
