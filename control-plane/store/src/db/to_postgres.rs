//! Migration of a SQLite store to an empty PostgreSQL database.
//!
//! All rows are copied in one PostgreSQL transaction. A marker table exists from before the schema is created until that
//! transaction commits, so that no control plane mistakes an interrupted migration for a new, empty store.

mod copy;
mod spool;
mod tables;

use std::path::{Path, PathBuf};

use sqlx::{
    AnyPool, AssertSqlSafe, Connection as _, Executor as _, PgConnection, SqliteConnection,
    sqlite::SqliteConnectOptions,
};

use super::location::Server;
use crate::{Location, StoreError, StoreLock, number};

/// Table that marks an unfinished migration.
const MARKER: &str = "wcdn_migration_incomplete";

/// Lineage of a source that was migrated. It matches no database, so a control plane that opens the file again begins a new
/// epoch, and the two copies of the log never give one position to different events.
const MIGRATED_LINEAGE: &str = "migrated";

/// Key of the advisory lock that serializes migrations to one database: "wcdn" in ASCII.
const MIGRATION_LOCK_KEY: i64 = 0x7763_646e;

/// The result of a migration.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct MigrationReport {
    /// Number of tables copied.
    pub tables: usize,
    /// Number of rows copied, excluding the spool.
    pub rows: u64,
    /// Number of uploads copied from the spool directory.
    pub uploads: u64,
    /// Total size of those uploads, in bytes.
    pub upload_bytes: u64,
    /// Whether the event log continues in the same epoch, so that edges keep their caches.
    pub keeps_epoch: bool,
    /// Number of values that were changed because PostgreSQL cannot store them.
    pub adjusted: u64,
}

/// Why a migration failed. Messages never contain the password.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum MigrationError {
    /// The source or the target cannot be opened or read.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The source file is missing, or is not a store.
    #[error(
        "there is no SQLite database at {}; pass the control plane's configuration with --config",
        .0.display()
    )]
    NoSource(PathBuf),
    /// A control plane is serving the source.
    #[error("{} is in use; stop the control plane, then run migrate again", .0.display())]
    SourceInUse(PathBuf),
    /// `store.url` is set to a database other than the target.
    #[error(
        "store.url is set to {0}, but migrate only copies from SQLite; unset store.url, or use pg_dump \
         to move between PostgreSQL databases"
    )]
    NotSqlite(String),
    /// Both the URL and a file contain a password.
    #[error("the database URL contains a password and a password file is also set; use only one")]
    TwoPasswords,
    /// The target holds data.
    #[error(
        "nothing was copied, because {target} is not empty: table {table} has rows; migrate to a new, empty \
         database that no control plane has used"
    )]
    TargetNotEmpty {
        /// The URL without its password.
        target: String,
        /// A table that has rows.
        table: String,
    },
    /// The source has a table or column that this version does not create.
    #[error(
        "this version of wcdn-control-plane does not recognize {0} in the SQLite database; run migrate with \
         the newest wcdn-control-plane version that has opened this database"
    )]
    UnknownSchema(String),
    /// A value cannot be converted without losing its meaning.
    #[error("cannot copy column {column} of SQLite row {rowid}: {problem}")]
    Value {
        /// The table and column.
        column: String,
        /// SQLite's row ID.
        rowid: i64,
        /// The cause and the next step.
        problem: &'static str,
    },
    /// The bytes of an acknowledged upload are not in the spool directory.
    #[error(
        "the pending upload {} has only {found} of {expected} bytes; restore the directory of pending uploads \
         (the spool), or start the control plane once with the SQLite database so that it marks lost uploads \
         as failed",
        path.display()
    )]
    SpoolIncomplete {
        /// The spool file.
        path: PathBuf,
        /// Its size, or 0 if it is missing.
        found: u64,
        /// The size that the store records.
        expected: u64,
    },
    /// A database reported an error while a table was copied.
    #[error("cannot copy table {table}; fix the cause and run migrate again")]
    Copy {
        /// The table.
        table: String,
        /// The database's error.
        #[source]
        cause: sqlx::Error,
    },
    /// The copy differs from the source.
    #[error(
        "verification failed for {what}: expected {expected}, found {found} in PostgreSQL; nothing was \
         committed; check the database for triggers and row security policies"
    )]
    Mismatch {
        /// The quantity that was compared.
        what: String,
        /// Its value in SQLite.
        expected: u64,
        /// Its value in PostgreSQL.
        found: u64,
    },
}

impl From<sqlx::Error> for MigrationError {
    fn from(error: sqlx::Error) -> Self {
        Self::Store(error.into())
    }
}

/// Copies the store in `file`, and the uploads in the directory `spool`, to `target`, which must be PostgreSQL. Safe to cancel.
pub async fn to_postgres(
    file: &Path,
    spool: &Path,
    target: &Location,
) -> Result<MigrationReport, MigrationError> {
    let Location::Server(server) = target else { unreachable!("the target has a URL") };
    if !file.is_file() {
        return Err(MigrationError::NoSource(file.to_owned()));
    }
    let _lock = StoreLock::take(file).await.map_err(|error| match error {
        StoreError::Claimed { path } => MigrationError::SourceInUse(path),
        other => other.into(),
    })?;
    let mut source = open_source(file).await?;
    let failed = |cause| StoreError::Open { place: target.to_string(), cause };
    let mut postgres = connect(server).await.map_err(failed)?;
    mark_target_db_incomplete(&mut postgres, target).await?;
    upgrade_schema(target).await?;
    upgrade_schema(&Location::File(file.to_owned())).await?;

    // The write lock keeps out `create-key`, which does not take the store's lock.
    let mut from = source.begin_with("BEGIN IMMEDIATE").await?;
    let mut to = postgres.begin().await?;
    let tables = tables::discover_tables(&mut from, &mut to).await?;
    let names: Vec<_> = tables.iter().map(|table| tables::quote_identifier(&table.name)).collect();
    let names = names.join(", ");
    to.execute(AssertSqlSafe(format!("LOCK TABLE {names}"))).await?;
    // Versions that ignore the marker may have started on the database since it was claimed.
    ensure_empty(&mut to, "head", target).await?;
    // Schema migrations may have inserted initial rows.
    to.execute(AssertSqlSafe(format!("TRUNCATE {names}"))).await?;
    let mut report = MigrationReport::default();
    for table in &tables {
        table.copy(&mut from, &mut to, &mut report).await?;
    }
    spool::copy(spool, &mut from, &mut to, &mut report).await?;
    to.execute(AssertSqlSafe(format!("ANALYZE {names}; DROP TABLE {MARKER}"))).await?;

    // A source that was migrated before passes its mark on, because the earlier copy may have continued the log.
    let lineage = sqlx::query_scalar("SELECT COALESCE(lineage, '') FROM head");
    let lineage: String = lineage.fetch_one(&mut *from).await?;
    report.keeps_epoch = lineage.is_empty();
    sqlx::query("UPDATE head SET lineage = $1").bind(MIGRATED_LINEAGE).execute(&mut *from).await?;
    from.commit().await?;
    source.close().await?;
    to.commit().await?;
    Ok(report)
}

/// Fails if the database is the target of a migration that has not finished.
pub(crate) async fn reject_incomplete_migration(
    location: &Location,
    pool: &AnyPool,
) -> Result<(), StoreError> {
    if !location.is_shared() {
        return Ok(());
    }
    let query = "SELECT 1 WHERE to_regclass($1) IS NOT NULL AND NOT EXISTS (SELECT 1 FROM head)";
    let cause = match sqlx::query(query).bind(MARKER).fetch_optional(pool).await {
        Ok(None) => return Ok(()),
        Ok(Some(_)) => sqlx::Error::Configuration(
            "a migration from SQLite to this database has not finished; wait for it, or run \
             `wcdn-control-plane migrate` again"
                .into(),
        ),
        Err(error) => error,
    };
    Err(StoreError::Open { place: location.to_string(), cause })
}

async fn open_source(file: &Path) -> Result<SqliteConnection, MigrationError> {
    let failed = |cause| StoreError::Open { place: file.display().to_string(), cause };
    let options = SqliteConnectOptions::new().filename(file);
    let mut source = SqliteConnection::connect_with(&options).await.map_err(failed)?;
    let head = sqlx::query("SELECT 1 FROM sqlite_schema WHERE name = 'head'");
    match head.fetch_optional(&mut source).await.map_err(failed)? {
        Some(_) => Ok(source),
        None => Err(MigrationError::NoSource(file.to_owned())),
    }
}

/// Connects to the primary, with timeouts that suit one long transaction.
async fn connect(server: &Server) -> Result<PgConnection, sqlx::Error> {
    sqlx::any::install_default_drivers();
    server.seek().await?.close().await?;
    let mut connection = PgConnection::connect_with(&server.listener()?).await?;
    connection.execute(AssertSqlSafe(server.session_settings())).await?;
    let timeouts = "SET statement_timeout = 0; SET idle_in_transaction_session_timeout = '10min'";
    connection.execute(timeouts).await?;
    Ok(connection)
}

/// Marks the target as incomplete. It must be empty, or left over from an interrupted migration.
async fn mark_target_db_incomplete(
    postgres: &mut PgConnection,
    target: &Location,
) -> Result<(), MigrationError> {
    sqlx::query("SELECT pg_advisory_lock($1)")
        .bind(MIGRATION_LOCK_KEY)
        .execute(&mut *postgres)
        .await?;
    // Tables of extensions hold no data of the user.
    let tables: Vec<String> = sqlx::query_scalar(
        "SELECT CAST(c.relname AS TEXT) \
         FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace \
         WHERE n.nspname = current_schema() AND c.relkind IN ('r', 'p') AND c.relname <> $1 \
         AND NOT EXISTS (SELECT 1 FROM pg_depend \
         WHERE objid = c.oid AND deptype = 'e') ORDER BY 1",
    )
    .bind(tables::SCHEMA_HISTORY_TABLE)
    .fetch_all(&mut *postgres)
    .await?;
    let is_repeat = tables.iter().any(|table| table == MARKER);
    for table in tables.iter().filter(|table| !is_repeat || *table == "head") {
        ensure_empty(postgres, table, target).await?;
    }
    postgres.execute(AssertSqlSafe(format!("CREATE TABLE IF NOT EXISTS {MARKER} ()"))).await?;
    Ok(())
}

async fn ensure_empty(
    postgres: &mut PgConnection,
    table: &str,
    target: &Location,
) -> Result<(), MigrationError> {
    let query = format!("SELECT 1 FROM {} LIMIT 1", tables::quote_identifier(table));
    if sqlx::query(AssertSqlSafe(query)).fetch_optional(postgres).await?.is_none() {
        return Ok(());
    }
    Err(MigrationError::TargetNotEmpty { target: target.to_string(), table: table.to_owned() })
}

/// Applies the schema migrations. Unlike `Store::open`, it creates no epoch and no secrets.
async fn upgrade_schema(location: &Location) -> Result<(), StoreError> {
    let pools = location.open().await?;
    pools.readers.close().await;
    pools.writer.close().await;
    Ok(())
}

/// Fails unless a query for one number returns `expected` in PostgreSQL.
async fn verify_postgres_count(
    postgres: &mut PgConnection,
    query: &str,
    what: String,
    expected: u64,
) -> Result<(), MigrationError> {
    let found = number(sqlx::query_scalar(AssertSqlSafe(query)).fetch_one(postgres).await?);
    if found == expected { Ok(()) } else { Err(MigrationError::Mismatch { what, expected, found }) }
}

#[cfg(test)]
mod tests;
