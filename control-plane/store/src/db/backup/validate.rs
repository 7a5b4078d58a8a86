//! Checks that a backup is usable before it replaces a store.
//!
//! SQLite alone is not enough: it treats an empty file as an empty database, and pads a truncated page with zeros.

use std::{
    fs::File,
    io::{self, Read as _},
    path::Path,
};

use sqlx::{Connection as _, SqliteConnection, sqlite::SqliteConnectOptions};

use super::beside;
use crate::StoreError;

/// The start of every SQLite file (<https://www.sqlite.org/fileformat2.html#the_database_header>).
const SQLITE_MAGIC: &[u8] = b"SQLite format 3\0";

/// Checks that the file is a control-plane store and is not truncated.
pub(super) async fn check_complete(path: &Path) -> Result<(), StoreError> {
    let failed = |cause| StoreError::File { path: path.to_owned(), cause };
    let mut file = File::open(path).map_err(failed)?;
    let length = file.metadata().map_err(failed)?.len();
    let mut header = [0; 32];
    if length >= header.len() as u64 {
        file.read_exact(&mut header).map_err(failed)?;
    }
    drop(file);
    if !header.starts_with(SQLITE_MAGIC) {
        return Err(invalid_backup_error(&format!(
            "it is not an SQLite database ({length} bytes)"
        )));
    }
    let page_size = match u16::from_be_bytes([header[16], header[17]]) {
        1 => 65_536,
        size => u64::from(size),
    };
    let pages = u32::from_be_bytes([header[28], header[29], header[30], header[31]]);
    let expected = page_size * u64::from(pages);
    // The last pages of a store that was not closed may be in its write-ahead log.
    if length < expected && !beside(path, "-wal").exists() {
        return Err(invalid_backup_error(&format!(
            "it is truncated: it has {length} of {expected} bytes"
        )));
    }
    query_string(path, "SELECT CAST(epoch AS TEXT) FROM head").await.map(drop)
}

/// Checks the structure of every page and index.
pub(super) async fn check_integrity(path: &Path) -> Result<(), StoreError> {
    match query_string(path, "PRAGMA integrity_check(1)").await?.as_str() {
        "ok" => Ok(()),
        problem => {
            Err(invalid_backup_error(&format!("it is corrupt ({})", problem.replace('\n', " "))))
        }
    }
}

async fn query_string(path: &Path, sql: &'static str) -> Result<String, StoreError> {
    let unreadable =
        |error| invalid_backup_error(&format!("it is corrupt or not a WCDN store ({error})"));
    let options = SqliteConnectOptions::new().filename(path);
    let mut connection = SqliteConnection::connect_with(&options).await.map_err(unreadable)?;
    let value = sqlx::query_scalar(sql).fetch_one(&mut connection).await;
    connection.close().await?;
    value.map_err(unreadable)
}

fn invalid_backup_error(problem: &str) -> StoreError {
    let message = format!(
        "{problem}; the existing store is unchanged; use the complete output of `wcdn-control-plane backup`"
    );
    let cause = io::Error::new(io::ErrorKind::InvalidData, message);
    StoreError::File { path: "the backup".into(), cause }
}
