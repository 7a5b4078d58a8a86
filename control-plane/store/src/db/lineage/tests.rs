//! Restore and failover detection on real PostgreSQL servers, with and without the WAL functions.

use wcdn_config as config;
use wcdn_postgres::Postgres;
use wcdn_proto::Position;

use crate::{Location, Store, StoreError};

const SETTINGS: [(&str, &str); 1] = [("fsync", "off")];

/// Recreates a table with its old rows, as `pg_restore --clean` does.
const RESTORE: &str = "SET ROLE app; CREATE TABLE restored (LIKE head INCLUDING ALL); \
    INSERT INTO restored TABLE head; DROP TABLE head; ALTER TABLE restored RENAME TO head";

/// Starts a server with a database that belongs to a role without superuser rights.
async fn server() -> Postgres {
    let mut server = Postgres::temporary().await.unwrap();
    server.listen(&SETTINGS).await.unwrap();
    server.execute("postgres", "CREATE ROLE app LOGIN").await.unwrap();
    server.execute("postgres", "CREATE DATABASE app OWNER app").await.unwrap();
    server.execute("app", "GRANT ALL ON SCHEMA public TO app").await.unwrap();
    server
}

async fn open(server: &Postgres) -> Result<Store, StoreError> {
    open_with(server, false).await
}

async fn open_with(server: &Postgres, keep_epoch_on_failover: bool) -> Result<Store, StoreError> {
    let url = format!("postgres://app@127.0.0.1:{}/app", server.port()).parse().unwrap();
    let config = config::Store {
        url: Some(url),
        max_connections: 4,
        keep_epoch_on_failover,
        ..Default::default()
    };
    Store::open(&Location::of(&config).unwrap()).await
}

/// Returns the epoch that a newly started control plane works in.
async fn epoch(server: &Postgres) -> u64 {
    let store = open(server).await.unwrap();
    let (tx, end) = store.write_log().await.unwrap();
    tx.commit().await.unwrap();
    assert_eq!(store.head().await.unwrap(), end.head);
    store.close().await;
    end.head.epoch
}

async fn revoke(server: &Postgres, function: &str) {
    let statement = format!("REVOKE EXECUTE ON FUNCTION {function} FROM PUBLIC");
    server.execute("app", &statement).await.unwrap();
}

async fn grant(server: &Postgres, function: &str) {
    let statement = format!("GRANT EXECUTE ON FUNCTION {function} TO PUBLIC");
    server.execute("app", &statement).await.unwrap();
}

/// Makes `pg_current_wal_lsn()` raise an error with this condition name.
async fn break_wal_function(server: &Postgres, condition: &str) {
    let statement = format!(
        "CREATE OR REPLACE FUNCTION pg_catalog.failing_wal_lsn() RETURNS pg_lsn LANGUAGE plpgsql \
         AS 'BEGIN RAISE {condition}; END'; \
         ALTER FUNCTION pg_catalog.pg_current_wal_lsn RENAME TO replaced_{condition}; \
         ALTER FUNCTION pg_catalog.failing_wal_lsn RENAME TO pg_current_wal_lsn"
    );
    server.execute("app", &statement).await.unwrap();
}

async fn restart(server: &mut Postgres) {
    server.stop();
    server.listen(&SETTINGS).await.unwrap();
}

async fn promoted_standby(primary: &Postgres) -> Postgres {
    let mut standby = primary.temporary_standby().await.unwrap();
    standby.listen(&SETTINGS).await.unwrap();
    standby.promote().await.unwrap();
    standby
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn with_wal_functions_a_failover_begins_an_epoch_and_a_restart_does_not() {
    let mut server = server().await;
    let first = epoch(&server).await;
    // Earlier releases compute the same marker during a rolling upgrade.
    let stored = server.execute("app", "SELECT lineage FROM head").await.unwrap();
    assert!(stored.starts_with("00000001 ") && stored.split(' ').count() == 3, "{stored}");
    restart(&mut server).await;
    assert_eq!(epoch(&server).await, first);
    revoke(&server, "pg_postmaster_start_time").await;
    assert_eq!(epoch(&server).await, first);
    assert!(epoch(&promoted_standby(&server).await).await > first);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn without_wal_functions_a_failover_a_restart_and_a_restore_begin_an_epoch() {
    let mut server = server().await;
    break_wal_function(&server, "object_not_in_prerequisite_state").await;
    let first = epoch(&server).await;
    assert_eq!(epoch(&server).await, first, "only the control plane restarted");
    assert!(epoch(&promoted_standby(&server).await).await > first);

    restart(&mut server).await;
    let running = open(&server).await.unwrap();
    assert!(running.head().await.unwrap().epoch > first);

    server.execute("app", RESTORE).await.unwrap();
    assert!(matches!(running.head().await, Err(StoreError::Replaced)));
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_kept_epoch_survives_a_failover_but_not_a_restore_with_either_marker() {
    for has_wal_functions in [true, false] {
        let server = server().await;
        if !has_wal_functions {
            break_wal_function(&server, "object_not_in_prerequisite_state").await;
        }
        let first = epoch(&server).await;
        let mut standby = promoted_standby(&server).await;
        let head = open_with(&standby, true).await.unwrap().head().await.unwrap();
        assert_eq!(head.epoch, first);
        restart(&mut standby).await;
        let store = open_with(&standby, true).await.unwrap();
        assert_eq!(store.head().await.unwrap(), head);
        assert!(!store.accept_failover(Position { seq: 1, ..head }).await.unwrap());
        standby.execute("app", RESTORE).await.unwrap();
        assert!(open_with(&standby, true).await.unwrap().head().await.unwrap().epoch > first);
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn each_revoked_function_selects_the_fallback_and_a_later_grant_keeps_the_epoch() {
    let server = server().await;
    for function in ["pg_current_wal_lsn", "pg_walfile_name", "pg_control_system"] {
        revoke(&server, function).await;
        let before_grant = open(&server).await.unwrap();
        let head = before_grant.head().await.unwrap();
        grant(&server, function).await;
        assert_eq!(epoch(&server).await, head.epoch, "{function}");
        assert_eq!(before_grant.raise_if_replaced(Position::ORIGIN).await.unwrap(), head);
        before_grant.close().await;
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn startup_fails_on_a_transient_error_or_without_any_marker() {
    let server = server().await;
    let error = async || match open(&server).await {
        Err(StoreError::Open { cause, .. }) => cause.to_string(),
        other => panic!("{other:?}"),
    };
    break_wal_function(&server, "query_canceled").await;
    assert!(error().await.contains("query_canceled"));
    break_wal_function(&server, "feature_not_supported").await;
    revoke(&server, "pg_postmaster_start_time").await;
    assert!(error().await.contains("permission denied for function pg_postmaster_start_time"));
}
