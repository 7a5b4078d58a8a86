//! Upgrades of a PostgreSQL database that is in use.

use super::*;
use crate::testing::{Backend, StoreExt as _, TestStore, add_file, add_vault, wait_for_blocked};

async fn connect(fresh: &TestStore) -> AnyConnection {
    sqlx::any::install_default_drivers();
    let Location::Server(server) = &fresh.location else { panic!("not PostgreSQL") };
    server.seek().await.unwrap()
}

/// Creates the schema as it was after the migration `version`.
async fn old_schema(version: i64) -> TestStore {
    let fresh = Backend::Postgres.fresh().await;
    let old = fresh.location.migrations().into_iter().filter(|it| it.version <= version);
    let mut connection = connect(&fresh).await;
    Migrator::with_migrations(old.collect())
        .run_direct(None, &mut connection, false)
        .await
        .unwrap();
    fresh
}

async fn texts(store: &Store, query: &'static str) -> Vec<String> {
    sqlx::query_scalar(query).fetch_all(&store.readers).await.unwrap()
}

async fn valid_indexes(store: &Store) -> Vec<String> {
    let query = "SELECT pg_get_indexdef(indexrelid) FROM pg_index JOIN pg_class c ON c.oid = indrelid \
        WHERE indisvalid AND relnamespace = CAST('public' AS regnamespace) ORDER BY 1";
    texts(store, query).await
}

fn has(indexes: &[String], name: &str) -> bool {
    indexes.iter().any(|index| index.contains(&format!("INDEX {name} ON")))
}

#[test]
fn only_indexes_on_existing_tables_are_deferred() {
    let (kept, indexes) = split_migration(
        "-- A comment; with a semicolon.\nCREATE TABLE a(b TEXT);\nCREATE INDEX a_b ON a (b);\n\
         CREATE INDEX c_d ON c(d) WHERE d <> '';\nALTER TABLE c ADD COLUMN e TEXT;",
    );
    let expected =
        "CREATE TABLE a(b TEXT);\nCREATE INDEX a_b ON a (b);\nALTER TABLE c ADD COLUMN e TEXT;";
    assert_eq!(kept.trim(), expected);
    let [ConcurrentIndex { name, definition }] = &indexes[..] else { panic!("{indexes:?}") };
    assert_eq!((name.as_str(), definition.trim()), ("c_d", "ON c(d) WHERE d <> ''"));
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn two_control_planes_upgrade_an_old_database_to_the_schema_of_a_new_one() {
    const CHECKSUMS: &str = "SELECT encode(checksum, 'hex') FROM _sqlx_migrations ORDER BY version";
    let fresh = old_schema(1).await;
    let (first, second) = tokio::join!(fresh.open(), fresh.open());
    assert!(!has(&valid_indexes(&first).await, "blobs_cid"), "startup does not wait for an index");
    let (_other, new) = Backend::Postgres.store().await;
    tokio::try_join!(first.build_indexes(), second.build_indexes(), new.build_indexes()).unwrap();
    let indexes = valid_indexes(&first).await;
    assert!(has(&indexes, "blobs_cid") && has(&indexes, "files_search"), "{indexes:#?}");
    assert_eq!(indexes, valid_indexes(&new).await);
    assert_eq!(texts(&first, CHECKSUMS).await, texts(&new, CHECKSUMS).await);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_migration_that_waits_for_a_table_lets_queries_through() {
    let fresh = old_schema(18).await;
    let (mut dump, mut reader) = (connect(&fresh).await, connect(&fresh).await);
    dump.execute("BEGIN; SET LOCAL idle_in_transaction_session_timeout = 0").await.unwrap();
    dump.execute("LOCK TABLE blobs IN ACCESS SHARE MODE").await.unwrap();
    let reading = async {
        let queued = "SELECT 1 FROM pg_locks WHERE NOT granted AND relation = to_regclass('blobs') \
            AND database = (SELECT oid FROM pg_database WHERE datname = current_database())";
        while reader.fetch_optional(queued).await.unwrap().is_none() {}
        // This fails with a lock timeout if ALTER TABLE stays in the queue.
        reader.execute("SET lock_timeout = '8s'; SELECT COUNT(*) FROM blobs").await.unwrap();
        dump.execute("COMMIT").await.unwrap();
    };
    let (store, ()) = tokio::join!(fresh.open(), reading);
    store.run("SELECT cid FROM blobs").await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn an_index_build_blocks_no_upload_and_is_repeated_after_an_interruption() {
    let (fresh, store) = Backend::Postgres.store().await;
    let Location::Server(server) = &fresh.location else { panic!("not PostgreSQL") };
    store.run("DROP INDEX blobs_cid").await;
    let mut writer = connect(&fresh).await;
    writer.execute("BEGIN; SET LOCAL idle_in_transaction_session_timeout = 0").await.unwrap();
    writer.execute("LOCK TABLE blobs IN ROW EXCLUSIVE MODE").await.unwrap();
    let interrupt = async {
        wait_for_blocked(&store, 1).await;
        let other = fresh.open().await;
        add_file(&other, &add_vault(&other, "a").await, "a", 1).await;
        let cancel = "SELECT pg_cancel_backend(pid) FROM pg_stat_activity \
            WHERE datname = current_database() AND query LIKE 'CREATE INDEX CONCURRENTLY%'";
        store.run(cancel).await;
    };
    assert!(tokio::join!(build_missing_indexes(server), interrupt).0.is_err());
    writer.execute("COMMIT").await.unwrap();
    let invalid =
        "SELECT CAST(CAST(indexrelid AS regclass) AS TEXT) FROM pg_index WHERE NOT indisvalid";
    assert_eq!(texts(&store, invalid).await, ["blobs_cid"]);
    store.build_indexes().await.unwrap();
    assert!(texts(&store, invalid).await.is_empty());
    assert!(has(&valid_indexes(&store).await, "blobs_cid"));
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_database_that_refuses_the_extension_gets_the_other_indexes() {
    let (_fresh, store) = Backend::Postgres.store().await;
    store.run("DROP INDEX blobs_cid").await;
    store.run("CREATE FUNCTION refuse() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN RAISE ''no''; END'").await;
    store.run("CREATE EVENT TRIGGER refuse ON ddl_command_start WHEN TAG IN ('CREATE EXTENSION') EXECUTE FUNCTION refuse()").await;
    store.build_indexes().await.unwrap();
    let indexes = valid_indexes(&store).await;
    assert!(has(&indexes, "blobs_cid") && !has(&indexes, "files_search"), "{indexes:#?}");
}
