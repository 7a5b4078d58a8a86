//! `backup -` and `restore -`.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    process::Stdio,
};

use sqlx::{Connection as _, SqliteConnection, sqlite::SqliteConnectOptions};
use tempfile::TempDir;
use tokio::{io::AsyncWriteExt as _, process::Command, time::timeout};

use super::{PATIENCE, program, said, said_by, serving, stopped};

const STORE: &str = "wcdn-data/control-plane.db";

/// Creates a store, and stops its control plane.
async fn home() -> TempDir {
    let home = tempfile::tempdir().unwrap();
    let mut child = program(home.path()).spawn().unwrap();
    serving(&mut child).await;
    stopped(child).await;
    home
}

/// Returns the files and directories in the data directory, with a hash of each.
fn files(home: &TempDir) -> BTreeMap<String, blake3::Hash> {
    let entries = fs::read_dir(home.path().join("wcdn-data")).unwrap().map(Result::unwrap);
    let file = |entry: fs::DirEntry| {
        let bytes = fs::read(entry.path()).unwrap_or_default();
        (entry.file_name().into_string().unwrap(), blake3::hash(&bytes))
    };
    entries.map(file).collect()
}

async fn backup(home: &TempDir) -> Vec<u8> {
    let output = program(home.path()).args(["--log=trace", "backup", "-"]).output().await.unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    assert!(output.stdout.starts_with(b"SQLite format 3\0"));
    assert_eq!(output.stdout.len() % 4096, 0, "standard output has only database pages");
    output.stdout
}

async fn restore(home: &TempDir, input: &[u8]) -> (i32, String) {
    let path = home.path().join("input");
    fs::write(&path, input).unwrap();
    let mut command = program(home.path());
    command.args(["restore", "-"]).stdin(File::open(path).unwrap());
    let (code, _, stderr) = said_by(command).await;
    (code, stderr)
}

#[tokio::test]
async fn streamed_backups_and_restores_work_repeatedly_and_leave_no_files() {
    let home = tempfile::tempdir().unwrap();
    let mut child = program(home.path()).spawn().unwrap();
    serving(&mut child).await;
    assert_eq!(said(&home, &["create-key", "before"]).await.0, 0);
    // A backup that was killed left this.
    fs::write(home.path().join(format!("{STORE}.sending")), "partial").unwrap();
    let backups = <[_; 2]>::from(tokio::join!(backup(&home), backup(&home)));
    let (code, stderr) = restore(&home, &backups[0]).await;
    assert!(code == 1 && stderr.contains("another process is using"), "{stderr}");
    stopped(child).await;
    assert_eq!(said(&home, &["create-key", "after"]).await.0, 0);
    for backup in &backups {
        assert_eq!(restore(&home, backup).await, (0, String::new()));
        assert_eq!(said(&home, &["create-key", "before"]).await.0, 1, "this key is restored");
        assert_eq!(said(&home, &["create-key", "after"]).await.0, 0, "this key is gone");
    }
    let is_temporary = |name: &String| name.contains(".sending") || name.contains("scratch");
    assert_eq!(files(&home).into_keys().find(is_temporary), None);
    let empty = tempfile::tempdir().unwrap();
    assert_eq!(restore(&empty, &backups[0]).await.0, 0);
    let mut child = program(empty.path()).spawn().unwrap();
    serving(&mut child).await;
    stopped(child).await;
}

#[tokio::test]
async fn an_invalid_backup_leaves_the_store_untouched() {
    let home = home().await;
    let good = backup(&home).await;
    let mut corrupt = good.clone();
    corrupt[good.len() / 2..].fill(0xff);
    let other = home.path().join("other.db");
    let options = SqliteConnectOptions::new().filename(&other).create_if_missing(true);
    let mut connection = SqliteConnection::connect_with(&options).await.unwrap();
    sqlx::query("CREATE TABLE other (one BIGINT)").execute(&mut connection).await.unwrap();
    connection.close().await.unwrap();
    let before = files(&home);
    for (input, cause) in [
        (&b""[..], "not an SQLite database (0 bytes)"),
        (b"Error from server (NotFound): pods not found", "not an SQLite database"),
        (&good[..good.len() - 1], "truncated"),
        (&good[..8192], "truncated"),
        (&corrupt, "corrupt"),
        (&fs::read(other).unwrap(), "not a WCDN store"),
    ] {
        let (code, stderr) = restore(&home, input).await;
        assert!(code == 1 && stderr.contains(cause), "{cause}: {stderr}");
        assert_eq!(files(&home), before, "{cause}");
    }
    fs::write(home.path().join("empty.db"), "").unwrap();
    let (code, _, stderr) = said(&home, &["restore", "empty.db"]).await;
    assert!(code == 1 && stderr.contains("not an SQLite database"), "{stderr}");
    assert_eq!(files(&home), before);
}

#[tokio::test]
async fn an_interrupted_restore_leaves_no_files() {
    let home = home().await;
    let before = files(&home);
    let mut child =
        program(home.path()).args(["restore", "-"]).stdin(Stdio::piped()).spawn().unwrap();
    // This exceeds the pipe's buffer, so the program is reading when the write returns.
    let mut stdin = child.stdin.take().unwrap();
    stdin.write_all(&vec![0; 2 << 20]).await.unwrap();
    let id = child.id().unwrap().to_string();
    assert!(Command::new("kill").arg(id).status().await.unwrap().success());
    assert_eq!(timeout(PATIENCE, child.wait()).await.unwrap().unwrap().code(), Some(1));
    assert_eq!(files(&home), before);
}

#[tokio::test]
async fn a_killed_restore_changes_nothing_and_the_next_one_cleans_up() {
    let home = home().await;
    let good = backup(&home).await;
    let before = files(&home);
    let mut child =
        program(home.path()).args(["restore", "-"]).stdin(Stdio::piped()).spawn().unwrap();
    let mut stdin = child.stdin.take().unwrap();
    stdin.write_all(&vec![0; 2 << 20]).await.unwrap();
    child.kill().await.unwrap();
    let mut after = files(&home);
    after.retain(|name, _| !name.contains("scratch"));
    assert_eq!(after, before);
    assert_eq!(restore(&home, &good).await, (0, String::new()));
    assert!(!files(&home).keys().any(|name| name.contains("scratch")));
    assert_eq!(fs::read_dir(home.path().join(format!("{STORE}.spool"))).unwrap().count(), 0);
}

#[tokio::test]
async fn a_start_without_the_database_fails_and_keeps_the_spool() {
    let home = home().await;
    let entry = home.path().join(format!("{STORE}.spool/entry"));
    fs::write(&entry, "pending").unwrap();
    fs::remove_file(home.path().join(STORE)).unwrap();
    let (code, _, stderr) = said(&home, &[]).await;
    assert!(code != 0 && stderr.contains("has pending uploads"), "{stderr}");
    assert!(entry.exists() && !home.path().join(STORE).exists());
}

#[tokio::test]
async fn a_terminal_is_refused() {
    let home = tempfile::tempdir().unwrap();
    let terminal = || File::options().read(true).write(true).open("/dev/ptmx").unwrap();
    for (name, stream) in [("backup", "output"), ("restore", "input")] {
        let mut command = program(home.path());
        let child = command.args([name, "-"]).stdin(terminal()).stdout(terminal()).spawn().unwrap();
        let output = timeout(PATIENCE, child.wait_with_output()).await.unwrap().unwrap();
        let stderr = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(1));
        assert!(stderr.contains(&format!("standard {stream} is a terminal")), "{stderr}");
    }
}
