//! Checks that a backup is usable before it replaces a store.
//!
//! SQLite alone is not enough: it treats an empty file as an empty database, and pads a truncated page with zeros.

use std::{
    fs::File,
    io::{self, Read as _},
    path::Path,
};

use sqlx::{Connection as _, SqliteConnection};

use super::sqlite;
use crate::StoreError;

/// Checks that the file is an SQLite database and is not truncated.
pub(super) fn check_header(path: &Path) -> Result<(), StoreError> {
    let failed = |cause| StoreError::File { path: path.to_owned(), cause };
    let mut file = File::open(path).map_err(failed)?;
    let length = file.metadata().map_err(failed)?.len();
    let mut header = [0; 32];
    if length >= header.len() as u64 {
        file.read_exact(&mut header).map_err(failed)?;
    }
    drop(file);
    if !header.starts_with(sqlite::MAGIC) {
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
    if length < expected && !sqlite::has_log(path) {
        return Err(invalid_backup_error(&format!(
            "it is truncated: it has {length} of {expected} bytes"
        )));
    }
    Ok(())
}

/// Checks that the database is a control-plane store, and the structure of every page and index.
pub(super) async fn check_content(path: &Path) -> Result<(), StoreError> {
    let unreadable = |error: sqlx::Error| {
        invalid_backup_error(&format!("it is corrupt or not a WCDN store ({error})"))
    };
    // In KiB. The check reads indexes in random order.
    let options = sqlite::options(path).pragma("cache_size", "-65536");
    let mut connection = SqliteConnection::connect_with(&options).await.map_err(unreadable)?;
    let result = run_integrity_check(&mut connection).await;
    connection.close().await?;
    match result.map_err(unreadable)?.as_str() {
        "ok" => Ok(()),
        problem => {
            Err(invalid_backup_error(&format!("it is corrupt ({})", problem.replace('\n', " "))))
        }
    }
}

async fn run_integrity_check(connection: &mut SqliteConnection) -> Result<String, sqlx::Error> {
    sqlx::query("SELECT epoch FROM head").fetch_one(&mut *connection).await?;
    sqlx::query_scalar("PRAGMA integrity_check(1)").fetch_one(connection).await
}

fn invalid_backup_error(problem: &str) -> StoreError {
    let message = format!(
        "{problem}; the existing store is unchanged; use the complete output of `wcdn-control-plane backup`"
    );
    let cause = io::Error::new(io::ErrorKind::InvalidData, message);
    StoreError::File { path: "the backup".into(), cause }
}
