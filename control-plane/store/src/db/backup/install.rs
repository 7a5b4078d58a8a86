//! Replacing the database file.
//!
//! Two files cannot be renamed atomically, so both databases are first reduced to one file each. The old one gets a second name, and
//! a single rename then switches to the new one.

use std::{
    fs,
    path::{Path, PathBuf},
};

use sqlx::Connection as _;

use super::sqlite::{self, LOG_SUFFIXES};
use crate::{
    StoreError,
    db::disk::{self, beside, file_error, folder_of, length_of},
};

/// `SQLITE_CORRUPT` and `SQLITE_NOTADB`.
const DAMAGE_CODES: [i32; 2] = [11, 26];

/// Moves the logs of both databases into their main files. Only a damaged store keeps its log.
pub(super) async fn checkpoint_both(new: &Path, store: &Path) -> Result<(), StoreError> {
    checkpoint(new).await?;
    if !sqlite::has_log(store) || !sqlite::has_magic(store) {
        return Ok(());
    }
    match checkpoint(store).await {
        Err(StoreError::Database(cause) | StoreError::Open { cause, .. }) if is_damage(&cause) => {
            Ok(())
        }
        result => result,
    }
}

/// Replaces `store` with `new` after [`checkpoint_both`], and returns the new path of the old database.
pub(super) fn replace(new: &Path, store: &Path) -> Result<Option<PathBuf>, StoreError> {
    disk::inherit_owner(new, store)?;
    disk::sync(new)?;
    let replaced = set_database_aside(store)?;
    for suffix in LOG_SUFFIXES.into_iter().chain(["-shm"]) {
        disk::remove_if_present(&beside(store, suffix))?;
    }
    // The old log must not reappear next to the new database after a power loss.
    disk::sync(folder_of(store))?;
    fs::rename(new, store).map_err(file_error(store))?;
    disk::sync(folder_of(store))?;
    Ok(replaced)
}

fn set_database_aside(store: &Path) -> Result<Option<PathBuf>, StoreError> {
    let exists = store.try_exists().map_err(file_error(store))?;
    let mut logs = LOG_SUFFIXES.to_vec();
    logs.retain(|suffix| length_of(&beside(store, suffix)) > Some(0));
    if logs.is_empty() {
        return exists.then(|| disk::set_aside(store)).transpose();
    }
    // These are copies. After an interrupted restore, opening a link would replay an outdated log into the live database.
    let replaced = disk::next_replaced_name(store);
    for suffix in logs.into_iter().chain(exists.then_some("")) {
        disk::copy_new(&beside(store, suffix), &beside(&replaced, suffix))?;
    }
    Ok(exists.then_some(replaced))
}

async fn checkpoint(path: &Path) -> Result<(), StoreError> {
    let mut connection = sqlite::connect(sqlite::options(path)).await?;
    let checkpoint = sqlx::query_scalar::<_, i64>("PRAGMA wal_checkpoint(TRUNCATE)");
    let busy = checkpoint.fetch_one(&mut connection).await;
    connection.close().await?;
    if busy? == 0 { Ok(()) } else { Err(StoreError::Claimed { path: path.to_owned() }) }
}

fn is_damage(error: &sqlx::Error) -> bool {
    let code = error.as_database_error().and_then(|error| error.code()?.parse::<i32>().ok());
    // The low byte of an extended result code is the primary code.
    code.is_some_and(|code| DAMAGE_CODES.contains(&(code & 0xff)))
}
