//! Connections through a real PgBouncer in session mode.

use std::{error::Error as _, os::unix::fs::MetadataExt as _, process::Stdio};

use tokio::{
    io::{AsyncBufReadExt as _, BufReader},
    process::{Child, Command},
    sync::Notify,
};
use tokio_util::sync::CancellationToken;
use wcdn_postgres::{Postgres, ports};

use super::*;
use crate::{Location, Store};

/// Starts PgBouncer in front of a server, as the server's user.
async fn start_pgbouncer(server: &Postgres, ignored: &str) -> (Child, Location) {
    let port = ports::quiet().unwrap();
    let settings = format!(
        "[databases]\npostgres = host=127.0.0.1 port={} user=wcdn\n[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {port}\n\
         unix_socket_dir =\nauth_type = any\npool_mode = session\nignore_startup_parameters = {ignored}\n",
        server.port()
    );
    let file = server.write(&format!("pgbouncer-{port}.ini"), settings.as_bytes()).unwrap();
    let mut command = Command::new("pgbouncer");
    command.env("PATH", format!("{}:/usr/sbin", std::env::var("PATH").unwrap()));
    command.uid(file.metadata().unwrap().uid()).arg(&file).stderr(Stdio::piped());
    let mut child = command.kill_on_drop(true).spawn().expect("install pgbouncer");
    let mut log = BufReader::new(child.stderr.as_mut().unwrap()).lines();
    while !log.next_line().await.unwrap().expect("PgBouncer exited").contains("process up") {}
    let url = format!("postgres://wcdn@127.0.0.1:{port}/postgres").parse().unwrap();
    (child, Location::of(&config::Store { url: Some(url), ..Default::default() }).unwrap())
}

async fn timeouts(connection: &mut AnyConnection) -> String {
    let select = "SELECT concat_ws(' ', current_setting('statement_timeout'), current_setting('lock_timeout'), \
        current_setting('idle_in_transaction_session_timeout'))";
    sqlx::query_scalar(select).fetch_one(connection).await.unwrap()
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn timeouts_and_notifications_work_behind_pgbouncer() {
    let mut postgres = Postgres::temporary().await.unwrap();
    postgres.listen(&[("fsync", "off")]).await.unwrap();
    let (_strict, location) = start_pgbouncer(&postgres, "").await;
    let error = Store::open(&location).await.unwrap_err();
    assert!(error.source().unwrap().to_string().contains("ignore_startup_parameters"), "{error:?}");

    let (_pooler, location) = start_pgbouncer(&postgres, "extra_float_digits").await;
    let store = Store::open(&location).await.unwrap();
    for pool in [&store.writer, &store.readers, &store.edge_readers] {
        let mut connection = pool.acquire().await.unwrap();
        assert_eq!(timeouts(&mut connection).await, "10s 10s 10s");
    }
    let Location::Server(server) = &location else { panic!("not PostgreSQL") };
    let mut connection = server.seek().await.unwrap();
    location.migrate(&mut connection).await.unwrap();
    assert_eq!(timeouts(&mut connection).await, "0 10s 10s");

    let other = Store::open(&location).await.unwrap();
    let wake = Arc::new(Notify::new());
    let shutdown = CancellationToken::new();
    let notified = async {
        wake.notified().await;
        other.raise_epoch(0).await.unwrap();
        wake.notified().await;
        shutdown.cancel();
    };
    let listening = store.listen(Arc::clone(&wake), shutdown.clone());
    timeout(Duration::from_secs(60), Box::pin(async { tokio::join!(listening, notified) }))
        .await
        .unwrap();
}
