//! Direct connections to SQLite files. Unlike a `Store`, they run no migrations.

use std::{fs::File, io::Read as _, path::Path};

use sqlx::{ConnectOptions as _, Connection as _, SqliteConnection, sqlite::SqliteConnectOptions};

use crate::{
    StoreError,
    db::disk::{beside, create_private},
};

/// The start of every SQLite file (<https://www.sqlite.org/fileformat2.html#the_database_header>).
pub(super) const MAGIC: &[u8; 16] = b"SQLite format 3\0";

/// The suffixes of the files without which a database that was not closed is incomplete.
pub(super) const LOG_SUFFIXES: [&str; 2] = ["-wal", "-journal"];

/// The name of the database in a scratch directory.
pub(super) const SCRATCH_FILE: &str = "store.db";

/// Returns the options for an existing file. Slow statements are expected, and not logged.
pub(super) fn options(path: &Path) -> SqliteConnectOptions {
    SqliteConnectOptions::new().filename(path).disable_statement_logging()
}

pub(super) async fn connect(options: SqliteConnectOptions) -> Result<SqliteConnection, StoreError> {
    let place = options.get_filename().display().to_string();
    let connected = Box::pin(SqliteConnection::connect_with(&options)).await;
    connected.map_err(|cause| StoreError::Open { place, cause })
}

/// Opens a database that may be damaged, without changing it or creating files next to it.
pub(super) async fn inspect(path: &Path) -> Result<SqliteConnection, StoreError> {
    // SQLite deletes the log of an empty file, even through a read-only connection.
    let reads_log = has_log(path) && path.metadata().is_ok_and(|metadata| metadata.len() > 0);
    connect(options(path).read_only(true).immutable(!reads_log)).await
}

/// Writes a consistent copy of a database to a private file, whose path must be absolute.
pub(super) async fn copy_into(source: &mut SqliteConnection, to: &Path) -> Result<(), StoreError> {
    create_private(to)?;
    sqlx::query("VACUUM INTO $1").bind(to.to_string_lossy().into_owned()).execute(source).await?;
    Ok(())
}

/// Makes the database at an absolute path available as the schema `copy`.
pub(super) async fn attach_copy(
    connection: &mut SqliteConnection,
    path: &Path,
) -> Result<(), StoreError> {
    let attach = sqlx::query("ATTACH $1 AS copy").bind(path.to_string_lossy().into_owned());
    attach.execute(connection).await?;
    Ok(())
}

/// Treats a table or column that the database's version does not have yet as empty.
pub(super) fn or_empty<T: Default>(result: Result<T, sqlx::Error>) -> Result<T, sqlx::Error> {
    match result {
        Err(sqlx::Error::Database(error)) if error.message().starts_with("no such ") => {
            Ok(T::default())
        }
        result => result,
    }
}

/// Returns whether a database has a write-ahead log or a rollback journal.
pub(super) fn has_log(path: &Path) -> bool {
    path.canonicalize().is_ok_and(|path| LOG_SUFFIXES.iter().any(|it| beside(&path, it).exists()))
}

/// Returns whether a file starts like a database. This releases the SQLite locks that this process holds on it.
pub(super) fn has_magic(path: &Path) -> bool {
    let mut start = [0; 16];
    File::open(path).and_then(|mut file| file.read_exact(&mut start)).is_ok() && start == *MAGIC
}
