//! Storage mode of the spool table in PostgreSQL.
//!
//! Compressing an upload that is deleted seconds later makes its inserts several times slower. This is not a migration: SQLite has
//! no such setting, and a migration would queue for the table lock behind `pg_dump`, with every upload queued behind it.

use sqlx::{AnyConnection, Executor as _};

/// Changes only the catalog, and takes no lock once the mode is set.
const SET_STORAGE_EXTERNAL_SQL: &str = "DO $$ BEGIN \
    IF EXISTS (SELECT 1 FROM pg_attribute WHERE attrelid = CAST('spool' AS regclass) \
        AND attname = 'bytes' AND attstorage <> 'e') THEN \
      SET LOCAL lock_timeout = '200ms'; \
      ALTER TABLE spool ALTER COLUMN bytes SET STORAGE EXTERNAL; \
    END IF; END $$";

/// Disables compression of spooled bytes. If the table is busy, that is left to the next start.
pub(super) async fn disable_compression(connection: &mut AnyConnection) {
    if let Err(error) = connection.execute(SET_STORAGE_EXTERNAL_SQL).await {
        tracing::warn!(
            error = &error as &dyn std::error::Error,
            "cannot disable compression of the spool table; uploads are slower until the next start retries it"
        );
    }
}

#[cfg(test)]
mod tests {
    use crate::{
        Store,
        testing::{Backend, StoreExt as _},
    };

    async fn mode(store: &Store) -> String {
        let mode = sqlx::query_scalar(
            "SELECT CAST(attstorage AS TEXT) FROM pg_attribute \
             WHERE attrelid = CAST('spool' AS regclass) AND attname = 'bytes'",
        );
        mode.fetch_one(&store.readers).await.unwrap()
    }

    #[tokio::test]
    #[ignore = "needs PostgreSQL"]
    async fn compression_is_disabled_at_the_first_start_that_finds_the_table_idle() {
        let (fresh, store) = Backend::Postgres.store().await;
        assert_eq!(mode(&store).await, "e");
        store.run("ALTER TABLE spool ALTER COLUMN bytes SET STORAGE EXTENDED").await;
        let mut dump = store.write().await.unwrap();
        sqlx::query("LOCK TABLE spool IN ACCESS SHARE MODE").execute(&mut *dump).await.unwrap();
        assert_eq!(mode(&fresh.open().await).await, "x", "the start does not wait");
        dump.rollback().await.unwrap();
        assert_eq!(mode(&fresh.open().await).await, "e");
    }
}
