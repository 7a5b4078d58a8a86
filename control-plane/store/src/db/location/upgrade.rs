//! Schema upgrades that do not block a live PostgreSQL database.
//!
//! Migrations run at startup, with a short lock timeout, and without their `CREATE INDEX` statements on existing tables. Those
//! indexes are built concurrently once the control plane serves. The catalog shows which are missing, so no progress is stored.

use std::{error::Error, time::Duration};

use sqlx::{
    AnyConnection, AssertSqlSafe, Connection as _, Executor as _, SqlSafeStr as _,
    migrate::{MigrateError, Migration, Migrator},
};
use tokio::time::sleep;

use super::{Location, Server};
use crate::{Store, StoreError, db::migrations};

/// Attempts to take the table locks of the pending migrations: about two minutes.
const LOCK_ATTEMPTS: u32 = 100;

/// Delay between two attempts to take a lock.
const LOCK_BACKOFF: Duration = Duration::from_secs(1);

/// Advisory lock that lets one session build indexes ("wcdnindx"). It is polled: a concurrent build waits for every running
/// statement, so it would deadlock with a statement that waits for this lock.
const INDEX_BUILD_LOCK_KEY: i64 = 0x7763_646e_696e_6478;

/// An index that is built concurrently.
#[derive(Debug)]
struct ConcurrentIndex {
    name: String,
    /// The statement from `ON` to its end.
    definition: String,
}

/// Applies the pending migrations.
pub(super) async fn migrate(
    connection: &mut AnyConnection,
    mut migrations: Vec<Migration>,
) -> Result<(), MigrateError> {
    // An empty database has nobody to block.
    let is_empty: bool = sqlx::query_scalar("SELECT to_regclass('head') IS NULL")
        .fetch_one(&mut *connection)
        .await?;
    if !is_empty {
        for migration in &mut migrations {
            // The checksum stays that of the file.
            migration.sql = AssertSqlSafe(split_migration(migration.sql.as_str()).0).into_sql_str();
        }
    }
    let mut migrator = Migrator::with_migrations(migrations);
    // A later version may have applied migrations that this one does not know.
    migrator.set_ignore_missing(true).set_locking(false);
    let lock_timeout: String =
        sqlx::query_scalar("SELECT quote_literal(current_setting('lock_timeout'))")
            .fetch_one(&mut *connection)
            .await?;
    let cleanup = format!("SELECT pg_advisory_unlock_all(); SET lock_timeout = {lock_timeout}");
    let mut attempt = 1;
    loop {
        let result = try_migrate(connection, &migrator, attempt).await;
        let reset = connection.execute(AssertSqlSafe(cleanup.clone())).await;
        match result {
            Err(error) if is_lock_conflict(&error) && attempt < LOCK_ATTEMPTS => {
                tracing::warn!(
                    attempt,
                    "a migration is waiting for a table that is in use; retrying"
                );
            }
            Err(error) => return Err(error),
            Ok(()) => return Ok(reset.map(drop)?),
        }
        attempt += 1;
        sleep(LOCK_BACKOFF).await;
    }
}

async fn try_migrate(
    connection: &mut AnyConnection,
    migrator: &Migrator,
    attempt: u32,
) -> Result<(), MigrateError> {
    sqlx::migrate::Migrate::lock(connection).await?;
    // Queries queue behind a waiting ALTER TABLE. Autovacuum yields only after a wait of `deadlock_timeout`, one second by default.
    let timeout = match attempt % 10 {
        0 => "SET lock_timeout = '1500ms'",
        _ => "SET lock_timeout = '100ms'",
    };
    connection.execute(timeout).await?;
    migrator.run_direct(None, connection, false).await
}

/// Whether the error is a lock timeout or a deadlock.
fn is_lock_conflict(error: &MigrateError) -> bool {
    let (MigrateError::Execute(error) | MigrateError::ExecuteMigration(error, _)) = error else {
        return false;
    };
    let code = error.as_database_error().and_then(|error| error.code());
    matches!(code.as_deref(), Some("55P03" | "40P01"))
}

/// Splits a migration into the statements that run in its transaction, and its indexes on tables that it does not create.
fn split_migration(sql: &str) -> (String, Vec<ConcurrentIndex>) {
    let code = sql.lines().map(|line| line.split_once("--").map_or(line, |(code, _)| code));
    let code = code.collect::<Vec<_>>().join("\n");
    let (mut tables, mut transactional, mut indexes) = (Vec::new(), Vec::new(), Vec::new());
    for statement in code.split(';') {
        let words = statement.split(|c: char| c.is_whitespace() || c == '(');
        match words.filter(|word| !word.is_empty()).collect::<Vec<_>>()[..] {
            ["CREATE", "INDEX", name, "ON", table, ..] if !tables.contains(&table) => {
                let definition = statement.split_once(name).map_or("", |(_, rest)| rest);
                indexes.push(ConcurrentIndex {
                    name: name.to_owned(),
                    definition: definition.to_owned(),
                });
                continue;
            }
            ["CREATE", "TABLE", table, ..] => tables.push(table),
            _ => {}
        }
        transactional.push(skip_validation(statement));
    }
    (transactional.join(";"), indexes)
}

/// Keeps a new column's named constraint from scanning the locked table. Existing rows satisfy it through the column's default.
fn skip_validation(statement: &str) -> String {
    match statement.split_once(" CONSTRAINT ") {
        Some((column, constraint)) if column.contains(" ADD COLUMN ") => {
            format!("{column}, ADD CONSTRAINT {constraint} NOT VALID")
        }
        _ => statement.to_owned(),
    }
}

impl Store {
    /// Builds the indexes that a PostgreSQL database lacks. Reads and writes continue meanwhile.
    ///
    /// # Cancel safety
    /// The server may finish the current build. If it does not, the next call replaces the invalid index.
    pub async fn build_indexes(&self) -> Result<(), StoreError> {
        let Location::Server(server) = &self.location else { return Ok(()) };
        Ok(build_missing_indexes(server).await?)
    }
}

async fn build_missing_indexes(server: &Server) -> Result<(), sqlx::Error> {
    let mut connection = server.seek().await?;
    let lock = || {
        sqlx::query_scalar::<_, bool>("SELECT pg_try_advisory_lock($1)").bind(INDEX_BUILD_LOCK_KEY)
    };
    while !lock().fetch_one(&mut connection).await? {
        sleep(LOCK_BACKOFF).await;
    }
    // A build waits for older transactions, such as pg_dump's. No query queues behind that wait.
    connection.execute("SET statement_timeout = 0; SET lock_timeout = 0").await?;
    let indexes: Vec<ConcurrentIndex> =
        migrations::all().flat_map(|it| split_migration(it.sql.as_str()).1).collect();
    for index in &indexes {
        build_index(&mut connection, index).await?;
    }
    if let Some(index) = trigram_index(&mut connection).await? {
        build_index(&mut connection, &index).await?;
    }
    connection.close().await
}

/// Returns the trigram index for name search, unless `pg_trgm` is missing and cannot be installed.
async fn trigram_index(
    connection: &mut AnyConnection,
) -> Result<Option<ConcurrentIndex>, sqlx::Error> {
    if let Err(error) = connection.execute("CREATE EXTENSION IF NOT EXISTS pg_trgm").await {
        tracing::info!(
            error = &error as &dyn Error,
            "cannot install pg_trgm; name search scans a limited number of files per page"
        );
    }
    let schema: Option<String> = sqlx::query_scalar(
        "SELECT CAST(CAST(extnamespace AS regnamespace) AS TEXT) FROM pg_extension \
         WHERE extname = 'pg_trgm' AND has_schema_privilege(extnamespace, 'USAGE')",
    )
    .fetch_optional(connection)
    .await?;
    // With fastupdate, an occasional upload would pay for thousands of others while it holds its vault's lock.
    Ok(schema.map(|schema| ConcurrentIndex {
        name: "files_search".to_owned(),
        definition: format!(
            "ON files USING gin (folded {schema}.gin_trgm_ops) WITH (fastupdate = off)"
        ),
    }))
}

async fn build_index(
    connection: &mut AnyConnection,
    index: &ConcurrentIndex,
) -> Result<(), sqlx::Error> {
    let ConcurrentIndex { name, definition } = index;
    let table = definition.split_whitespace().nth(1).unwrap_or_default();
    let is_valid: Option<bool> =
        sqlx::query_scalar("SELECT indisvalid FROM pg_index WHERE indexrelid = to_regclass($1)")
            .bind(name)
            .fetch_optional(&mut *connection)
            .await?;
    if is_valid == Some(true) {
        return Ok(());
    }
    tracing::info!(index = name, "building a database index");
    for statement in [
        // An interrupted build leaves an invalid index.
        format!("DROP INDEX CONCURRENTLY IF EXISTS {name}"),
        format!("CREATE INDEX CONCURRENTLY {name} {definition}"),
        // Without statistics for a new column, the planner ignores a partial index on it.
        format!("ANALYZE {table}"),
    ] {
        connection.execute(sqlx::raw_sql(AssertSqlSafe(statement))).await?;
    }
    tracing::info!(index = name, "database index built");
    Ok(())
}

#[cfg(test)]
mod tests;
