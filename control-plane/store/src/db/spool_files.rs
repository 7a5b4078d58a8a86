//! The layout of a spool directory, which both the control plane and the backup commands use.

use std::{
    fs,
    io::{self, Write as _},
    path::{Path, PathBuf},
};

use super::disk::{self, Scratch, file_error, length_of};
use crate::{Store, StoreError, base32};

/// The file that identifies a spool directory. It is not an entry.
pub const IDENTITY_FILE: &str = "wcdn-spool-id";

/// The subdirectory for entries that a restored database does not know.
pub const SET_ASIDE_DIRECTORY: &str = "set-aside";

/// Returns the default spool directory of a SQLite store.
pub fn spool_directory(store: &Path) -> PathBuf {
    disk::beside(store, ".spool")
}

/// Generates the content of an identity file for a database of this lineage.
pub fn new_identity(lineage_id: &str) -> String {
    format!("{lineage_id}-{}", base32::encode(&rand::random::<[u8; 10]>()))
}

/// Lists the entries in a directory. A directory that does not exist has none.
pub fn list_entries(directory: &Path) -> Result<Vec<String>, StoreError> {
    let files = match fs::read_dir(directory) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        files => files.map_err(file_error(directory))?,
    };
    let mut names = Vec::new();
    for file in files {
        let file = file.map_err(file_error(directory))?;
        if file.file_type().is_ok_and(|kind| kind.is_file()) {
            names.extend(file.file_name().into_string().ok().filter(|name| is_entry_name(name)));
        }
    }
    Ok(names)
}

/// Keeps these entries in [`SET_ASIDE_DIRECTORY`]. They also stay in the spool, where an upload may still be writing to them.
pub fn set_entries_aside(spool: &Path, names: &[String]) -> Result<(), StoreError> {
    let aside = spool.join(SET_ASIDE_DIRECTORY);
    disk::create_directory(&aside, &spool.join(IDENTITY_FILE))?;
    for name in names {
        link_if_longer(&spool.join(name), &aside.join(name))?;
    }
    disk::sync(&aside)
}

/// Moves these entries from [`SET_ASIDE_DIRECTORY`] into the spool. Returns the number of bytes that the spool gained.
pub fn bring_entries_back(spool: &Path, names: &[String]) -> Result<u64, StoreError> {
    let aside = spool.join(SET_ASIDE_DIRECTORY);
    let mut added_bytes = 0;
    for name in names {
        added_bytes += link_if_longer(&aside.join(name), &spool.join(name))?;
    }
    disk::sync(spool)?;
    names.iter().try_for_each(|name| disk::remove_if_present(&aside.join(name)))?;
    Ok(added_bytes)
}

/// Moves the pending bytes that `backup` embedded in a SQLite database into a directory. It can be repeated after a crash.
///
/// This blocks on file I/O, so it is only for commands and startup.
pub async fn unpack_embedded_entries(store: &Store, directory: &Path) -> Result<(), StoreError> {
    let select = sqlx::query_scalar("SELECT DISTINCT name FROM spool");
    let names: Vec<String> = select.fetch_all(&store.readers).await?;
    if names.is_empty() {
        return Ok(());
    }
    let scratch = Scratch::create(directory)?;
    for name in &names {
        let path = entry_path(scratch.path(), name)?;
        let mut file = disk::create_private(&path)?;
        let mut offset = 0;
        loop {
            let chunk = store.read_spool_chunk(name, offset).await?;
            if chunk.is_empty() {
                break;
            }
            file.write_all(&chunk).map_err(file_error(directory))?;
            offset += chunk.len() as u64;
        }
        file.sync_all().map_err(file_error(directory))?;
        link_if_longer(&path, &directory.join(name))?;
    }
    disk::sync(directory)?;
    // Deleted pages are overwritten, so small transactions keep the write-ahead log small. An entry loses its end first: after a
    // crash, the remainder is a prefix, which does not replace the complete file.
    let delete = "DELETE FROM spool WHERE rowid IN (SELECT rowid FROM spool ORDER BY name DESC, start DESC LIMIT 64)";
    while sqlx::query(delete).execute(&store.writer).await?.rows_affected() > 0 {}
    Ok(())
}

/// Makes `to` a link to the entry `from`, unless that is missing or `to` is at least as long. Returns the bytes that `to` gained.
///
/// Entries grow only at their end, so the longer of two files with one name contains the other.
pub(crate) fn link_if_longer(from: &Path, to: &Path) -> Result<u64, StoreError> {
    let new_length = length_of(from);
    let old_length = length_of(to);
    if new_length <= old_length {
        return Ok(0);
    }
    if old_length.is_some() {
        disk::remove_if_present(to)?;
    }
    match disk::link_or_copy(from, to) {
        Ok(()) => Ok(new_length.unwrap_or(0) - old_length.unwrap_or(0)),
        // Another control plane has linked or removed the entry.
        Err(_) if to.exists() || !from.exists() => Ok(0),
        Err(error) => Err(error),
    }
}

/// Returns the path of an entry whose name comes from a backup.
pub(crate) fn entry_path(directory: &Path, name: &str) -> Result<PathBuf, StoreError> {
    match is_entry_name(name) {
        true => Ok(directory.join(name)),
        false => Err(StoreError::Damaged { what: "name of a spool entry" }),
    }
}

fn is_entry_name(name: &str) -> bool {
    !["", IDENTITY_FILE, SET_ASIDE_DIRECTORY].contains(&name) && !name.contains(['.', '/', '\0'])
}
