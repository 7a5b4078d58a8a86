//! One server for all tests that only need a database of their own.

use std::env;

use tokio::sync::OnceCell;

use crate::Postgres;

/// Environment variable in which the `wcdn-postgres` program passes its server's URL to the tests.
pub const SHARED_SERVER_VARIABLE: &str = "WCDN_TEST_POSTGRES";

/// Starts a temporary server that accepts many connections and is not crash-safe.
///
/// # Errors
/// If PostgreSQL is not installed or does not start.
pub async fn start_for_tests() -> anyhow::Result<Postgres> {
    let mut server = Postgres::temporary().await?;
    let settings = [
        ("fsync", "off"),
        ("full_page_writes", "off"),
        ("max_connections", "300"),
        // No database lives long enough to need it.
        ("autovacuum", "off"),
    ];
    server.start(&settings).await?;
    Ok(server)
}

/// Returns the URL of a database on the shared server, without creating the database.
///
/// If [`SHARED_SERVER_VARIABLE`] is not set, the first call starts a server that stops when this process exits.
///
/// # Errors
/// As [`start_for_tests`].
pub async fn shared_url(database: &str) -> anyhow::Result<String> {
    static OWN_SERVER: OnceCell<Postgres> = OnceCell::const_new();
    match env::var(SHARED_SERVER_VARIABLE) {
        Ok(url) => Ok(url.replacen("/postgres?", &format!("/{database}?"), 1)),
        Err(_) => Ok(OWN_SERVER.get_or_try_init(start_for_tests).await?.url(database)),
    }
}
