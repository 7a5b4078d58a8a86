//! PostgreSQL for a test that needs only a database. A test that stops, dumps or configures the server starts its own.

#[path = "../../control-plane/store/src/testing/postgres_template.rs"]
mod postgres_template;

use self::postgres_template::{MIGRATED, copy_database};

/// Returns the URL of a new database that has the current schema, on the server that all tests share.
///
/// # Panics
/// If PostgreSQL is not installed.
pub async fn migrated_postgres() -> String {
    Box::pin(copy_database(MIGRATED)).await
}
