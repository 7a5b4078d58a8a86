//! Databases on the PostgreSQL server that tests share. Each is a copy of a template, because `initdb` and the migrations take
//! longer than most tests.

use std::cell::RefCell;

use sqlx::{AssertSqlSafe, Connection as _, Executor as _, PgConnection};
use wcdn_config as config;
use wcdn_postgres::shared_url;
use wcdn_store::Location;

/// The template that has the current schema and no rows.
pub(crate) const MIGRATED: &str = "migrated";

/// Selects the test databases that no session claims.
const ABANDONED: &str = "SELECT CAST(datname AS TEXT) FROM pg_database \
    WHERE starts_with(datname, 'test_') \
    AND datname NOT IN (SELECT application_name FROM pg_stat_activity WHERE usename IS NOT NULL)";

thread_local! {
    /// Sessions that are named after the databases of this thread's test. They end with the test, even if it is killed.
    static CLAIMS: RefCell<Vec<PgConnection>> = const { RefCell::new(Vec::new()) };
}

/// Copies a template, and returns the new database's URL. A later call drops the database, once this thread has exited.
pub(crate) async fn copy_database(template: &str) -> String {
    let url = shared_url("postgres").await.expect("PostgreSQL starts");
    // sqlx needs a host name, although it connects to the socket.
    let url = url.replacen("@/", "@localhost/", 1);
    let mut admin = PgConnection::connect(&url).await.expect("the server accepts connections");
    drop_abandoned_databases(&mut admin).await;
    if template == MIGRATED {
        create_migrated_template(&mut admin).await;
    }
    let name = format!("test_{:016x}", rand::random::<u64>());
    execute(&mut admin, format!("SET application_name = '{name}'")).await;
    execute(&mut admin, format!("CREATE DATABASE {name} TEMPLATE {template}")).await;
    CLAIMS.with_borrow_mut(|claims| claims.push(admin));
    shared_url(&name).await.expect("the server is running")
}

async fn drop_abandoned_databases(admin: &mut PgConnection) {
    let names = sqlx::query_scalar::<_, String>(ABANDONED).fetch_all(&mut *admin).await;
    for name in names.expect("the server lists its databases") {
        // Another test may be dropping it too.
        execute(admin, format!("DROP DATABASE IF EXISTS {name} WITH (FORCE)")).await;
    }
}

/// Creates the template [`MIGRATED`], unless another test has. That test may be in another process.
async fn create_migrated_template(admin: &mut PgConnection) {
    execute(admin, "SELECT pg_advisory_lock(0)").await;
    let find = sqlx::query("SELECT 1 FROM pg_database WHERE datname = $1").bind(MIGRATED);
    if admin.fetch_optional(find).await.expect("the server lists its databases").is_none() {
        // The database gets its name last, so a failed migration leaves no incomplete template.
        execute(admin, "DROP DATABASE IF EXISTS migrating").await;
        execute(admin, "CREATE DATABASE migrating").await;
        let url = shared_url("migrating").await.expect("the server is running");
        let url = Some(url.parse().expect("the URL is valid"));
        let location = Location::of(&config::Store { url, ..Default::default() });
        location.expect("the URL is valid").open().await.expect("the migrations run");
        execute(admin, format!("ALTER DATABASE migrating RENAME TO {MIGRATED}")).await;
    }
    execute(admin, "SELECT pg_advisory_unlock(0)").await;
}

async fn execute(admin: &mut PgConnection, statement: impl Into<String>) {
    let statement = statement.into();
    let result = admin.execute(AssertSqlSafe(statement.clone())).await;
    result.unwrap_or_else(|error| panic!("{statement}: {error}"));
}
