//! The `migrate` command: passwords, messages and interruption.

use std::time::Duration;

use wcdn_postgres::Postgres;

use super::{Log, PATIENCE, program, said, said_by, serving, stopped};

const PASSWORD: &str = "hunter-42";

#[tokio::test]
async fn an_interrupted_migration_is_repeated_and_no_output_has_the_password() {
    let home = tempfile::tempdir().unwrap();
    let mut server = Postgres::temporary_with_password(PASSWORD).await.unwrap();
    server.listen(&[("fsync", "off")]).await.unwrap();
    let url = server.url("postgres");
    let inline = url.replace("wcdn@", &format!("wcdn:{PASSWORD}@"));
    let fails = async |args: &[&str], expected: &str| {
        let (code, out, err) = said(&home, args).await;
        assert!(code == 1 && err.contains(expected), "{code} {err}");
        assert!(!out.contains(PASSWORD) && !err.contains(PASSWORD), "{out} {err}");
    };
    fails(&["migrate", "--to", &inline], "there is no SQLite database").await;
    let mut running = program(home.path()).spawn().unwrap();
    serving(&mut running).await;
    fails(&["migrate", "--to", &inline], "stop the control plane").await;
    stopped(running).await;
    fails(
        &["migrate", "--to", &format!("{inline}?x=1")],
        "--to: the PostgreSQL URL has an unsupported parameter",
    )
    .await;
    fails(&["migrate", "--to", &inline.replace("-42", "-42x")], "authentication failed").await;
    let mut help = program(home.path());
    help.env("WCDN_MIGRATE_TO", &inline).args(["migrate", "--help"]);
    let (_, help, _) = said_by(help).await;
    assert!(help.contains("WCDN_MIGRATE_TO") && !help.contains(PASSWORD), "{help}");

    // An event trigger holds the migration at its last statement, with every row copied.
    let hold = "CREATE FUNCTION hold() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN \
        WHILE current_query() LIKE ''ANALYZE%'' LOOP PERFORM pg_sleep(1); END LOOP; END'; \
        CREATE EVENT TRIGGER hold ON sql_drop EXECUTE FUNCTION hold()";
    server.execute("postgres", hold).await.unwrap();
    let mut first = program(home.path());
    let mut first = first.env("WCDN_MIGRATE_TO", &inline).arg("migrate").spawn().unwrap();
    let mut log = Log::of(&mut first);
    assert!(!log.until("copying table").await.contains(PASSWORD));
    let held = "FROM pg_stat_activity WHERE wait_event = 'PgSleep'";
    let reached = async {
        while server.execute("postgres", &format!("SELECT 1 {held}")).await.unwrap().is_empty() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(PATIENCE, reached).await.unwrap();
    first.kill().await.unwrap();
    let end = format!("SELECT pg_terminate_backend(pid) {held}");
    server.execute("postgres", &end).await.unwrap();
    server.execute("postgres", "DROP EVENT TRIGGER hold").await.unwrap();
    let mut serve = program(home.path());
    serve.env("WCDN_STORE__URL", &inline);
    let (code, _, err) = said_by(serve).await;
    assert!(code == 1 && err.contains("has not finished"), "{code} {err}");

    let file = server.write("secret", PASSWORD.as_bytes()).unwrap();
    let file = file.to_str().unwrap();
    fails(&["migrate", "--to", &inline, "--password-file", file], "use only one").await;
    let (code, out, err) = said(&home, &["migrate", "--to", &url, "--password-file", file]).await;
    assert!(code == 0 && !format!("{out}{err}").contains(PASSWORD), "{code} {out} {err}");
    for expected in [&*url, "password_file", "cluster.key", "signing.key", "keep their caches"] {
        assert!(out.contains(expected), "{expected} is missing in {out}");
    }
    assert_eq!(server.execute("postgres", "SELECT COUNT(*) FROM api_keys").await.unwrap(), "1");
    fails(&["migrate", "--to", &inline], "is not empty").await;
}
