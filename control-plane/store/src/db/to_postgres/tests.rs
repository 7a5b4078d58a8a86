//! Migrations between real databases.

use sqlx::{Row as _, any::AnyRow};
use wcdn_proto::Scopes;

use super::*;
use crate::{
    Store,
    audit::author::Author,
    fixtures::{begin, upload},
    keys::api_key::ApiKey,
    testing::{Backend, StoreExt as _, TestStore},
    uploads::{Upload, tests::whole},
};

/// A source with one API key and its audit entry, and an empty target.
async fn stores() -> (TestStore, Store, TestStore) {
    let (source, store) = Backend::Sqlite.store().await;
    let author = Author::internal("test");
    store.add_key("ci", &ApiKey::generate(), Scopes::ALL, &author).await.unwrap();
    (source, store, Backend::Postgres.fresh().await)
}

async fn migrate(from: &TestStore, to: &TestStore) -> Result<MigrationReport, MigrationError> {
    Box::pin(to_postgres(&from.path(), from.folder.path(), &to.location)).await
}

async fn error(from: &TestStore, to: &TestStore) -> String {
    migrate(from, to).await.unwrap_err().to_string()
}

/// Returns the sorted rows of a table as text.
async fn dump(store: &Store, table: &str) -> Vec<String> {
    let value = |row: &AnyRow, n| {
        let integer = row.try_get::<Option<i64>, _>(n).map(|it| format!("{it:?}"));
        let text = integer.or_else(|_| row.try_get::<String, _>(n));
        text.unwrap_or_else(|_| format!("{:?}", row.get::<Vec<u8>, _>(n)))
    };
    let query = sqlx::query(AssertSqlSafe(format!("SELECT * FROM {table}")));
    let rows = query.fetch_all(&store.readers).await.unwrap();
    let line = |row: &AnyRow| (0..row.len()).map(|n| value(row, n)).collect::<Vec<_>>().join("|");
    let mut rows: Vec<_> = rows.iter().map(line).collect();
    rows.sort();
    rows
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn every_column_of_every_table_is_copied() {
    let (source, store, target) = stores().await;
    // One row in each empty table, so that a future schema migration is covered too.
    let tables: Vec<(String, String)> = sqlx::query_as(
        "SELECT t.name, (SELECT group_concat(CASE WHEN name IN ('spool', 'retained') THEN '''''' \
           WHEN name = 'is_split' THEN 0 \
           WHEN type GLOB 'BIG*' THEN cid + 1 WHEN type = 'TEXT' THEN quote('ü\\' || name) \
           ELSE 'x''00ff''' END) FROM pragma_table_info(t.name)) \
         FROM pragma_table_list t WHERE type = 'table' AND name NOT GLOB 'sqlite_*' \
         AND name NOT IN ('_sqlx_migrations', 'head', 'spool')",
    )
    .fetch_all(&store.readers)
    .await
    .unwrap();
    for (table, values) in &tables {
        let insert =
            format!("INSERT INTO {table} SELECT {values} WHERE NOT EXISTS (SELECT 1 FROM {table})");
        store.writer.execute(AssertSqlSafe(insert)).await.unwrap();
    }
    // Several batches.
    let many = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 3000) \
        INSERT INTO outbox (number, kind, subject, vault, owner, key, body) \
        SELECT i + 100, '', '', '', '', '', hex(randomblob(500)) FROM n";
    store.run(many).await;
    let report = migrate(&source, &target).await.unwrap();
    assert_eq!((report.tables, report.adjusted), (tables.len() + 2, 0));
    let copy = target.open().await;
    for (table, _) in &tables {
        assert_eq!(dump(&copy, table).await, dump(&store, table).await, "{table}");
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn only_the_first_copy_continues_the_epoch() {
    let (source, store, target) = stores().await;
    let head = store.head().await.unwrap();
    assert!(migrate(&source, &target).await.unwrap().keeps_epoch);
    assert_eq!(target.open().await.head().await.unwrap(), head);
    let second = Backend::Postgres.fresh().await;
    assert!(!migrate(&source, &second).await.unwrap().keeps_epoch);
    for other in [second, source] {
        let other = other.open().await;
        assert!(other.head().await.unwrap().epoch > head.epoch);
        assert_eq!(dump(&other, "api_keys").await.len(), 1);
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn loose_values_are_converted_or_reported() {
    let (source, store, target) = stores().await;
    let loose = "INSERT INTO pins (content, note, pinned_by, pinned_at_ms) VALUES \
        ('ab', 'a' || char(0) || 'b', x'61ff', 9223372036854775807 + 1), (7, 8, x'6f6b', 'soon')";
    store.run(loose).await;
    let message = error(&source, &target).await;
    assert!(message.contains("pins.pinned_at_ms of SQLite row 2"), "{message}");
    store.run("UPDATE pins SET pinned_at_ms = '12' WHERE rowid = 2").await;
    store.run("UPDATE audit SET target = char(0)").await;
    assert!(error(&source, &target).await.contains("would break the audit chain"));
    store.run("UPDATE audit SET target = ''").await;
    assert_eq!(migrate(&source, &target).await.unwrap().adjusted, 3);
    let expected =
        ["[55]|8|ok|Some(12)", "[97, 98]|a\u{fffd}b|a\u{fffd}|Some(9223372036854775807)"];
    let pins = "(SELECT content, note, pinned_by, pinned_at_ms FROM pins) AS p";
    assert_eq!(dump(&target.open().await, pins).await, expected);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_failed_run_is_not_served_and_its_repeat_copies_the_acknowledged_uploads() {
    let (source, store, target) = stores().await;
    let head = store.head().await.unwrap();
    store.add_version(&whole(&store, &upload("failed")).await).await.unwrap().unwrap();
    store.run("UPDATE blobs SET state = 4, retained = spool, spool = ''").await;
    begin(&store, &Upload { received: 5, ..upload("partial") }).await;
    begin(&store, &upload("unstarted")).await;
    let write = |name: &str| std::fs::write(source.folder.path().join(name), "0123456789").unwrap();
    ["place-partial", "orphan"].into_iter().for_each(write);
    assert!(error(&source, &target).await.contains("place-failed has only 0 of 10 bytes"));
    let Err(StoreError::Open { cause, .. }) = Store::open(&target.location).await else {
        panic!("an incomplete target was opened")
    };
    assert!(cause.to_string().contains("has not finished"), "{cause}");
    assert_eq!(store.head().await.unwrap(), head, "the source is not marked");

    write("place-failed");
    let report = migrate(&source, &target).await.unwrap();
    assert_eq!((report.uploads, report.upload_bytes, report.keeps_epoch), (2, 15, true));
    let copy = target.open().await;
    assert_eq!(copy.read_spool_chunk("place-failed", 0).await.unwrap(), "0123456789");
    assert_eq!(copy.truncate_spool_chunks("place-partial", 5, None).await.unwrap(), Some(5));
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_source_in_use_a_newer_schema_and_a_target_with_data_are_rejected() {
    let (source, store, target) = stores().await;
    let lock = source.location.lock().await.unwrap();
    assert!(error(&source, &target).await.contains("stop the control plane"));
    drop(lock);
    let (used, other) = Backend::Postgres.store().await;
    let secrets = dump(&other, "secrets").await;
    assert!(error(&source, &used).await.contains("is not empty"));
    assert_eq!(dump(&used.open().await, "secrets").await, secrets);
    store.run("ALTER TABLE pins ADD COLUMN newer TEXT").await;
    assert!(error(&source, &target).await.contains("does not recognize column pins.newer"));

    let absent = Backend::Sqlite.fresh().await;
    assert!(error(&absent, &target).await.contains("there is no SQLite database"));
    std::fs::write(absent.path(), "").unwrap();
    assert!(error(&absent, &target).await.contains("there is no SQLite database"));
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn uploads_in_a_configured_directory_are_checked_and_stay_there() {
    let (source, store, target) = stores().await;
    let path = source.folder.path().join("configured");
    let directory =
        crate::uploads::SpoolDirectory { id: "id".to_owned(), path: path.display().to_string() };
    store.record_spool_directory(&directory).await.unwrap();
    begin(&store, &Upload { received: 5, ..upload("partial") }).await;
    assert!(error(&source, &target).await.contains("configured/place-partial has only 0 of 5"));
    std::fs::create_dir(&path).unwrap();
    std::fs::write(path.join("place-partial"), "01234").unwrap();
    assert_eq!(migrate(&source, &target).await.unwrap().uploads, 0);
    assert_eq!(target.open().await.spool_directory().await.unwrap(), Some(directory));
}
