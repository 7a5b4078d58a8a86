//! A destination that fails, and processes that are killed during a backup or a recovery.

use std::{collections::BTreeSet, fs, path::PathBuf, process::Stdio, time::Duration};

use serde_json::json;
use tokio::{
    net::TcpListener,
    time::{interval, timeout},
};
use wcdn_store::now_ms;
use wcdn_tests::backups::{DRILL, Deployment, RECOVER, content_of};

use super::{assert_mentions, contains, file_names, objects, read_keys, snapshots, start};

/// Recognizes the path of a file that a step creates.
type Step = fn(&str) -> bool;

/// Copying the database, sending it, sending the spool, and recording the result.
const SNAPSHOT_STEPS: [Step; 4] = [
    |path| path.ends_with("/store.db"),
    |path| path.contains("/snapshots/"),
    |path| path.contains("/spool/"),
    |path| path.ends_with(".json"),
];

/// Downloading the snapshot, applying the catalog, writing the keys, and replacing the database.
const RECOVERY_STEPS: [Step; 4] = [
    |path| path.ends_with("/store.db"),
    |path| path.ends_with("/store.db-wal"),
    |path| path.ends_with("/signing.key"),
    |path| path.contains("/control-plane.db.replaced"),
];

fn all_files(deployment: &Deployment) -> BTreeSet<PathBuf> {
    &deployment.files_in("control-plane") | &deployment.files_in("backups")
}

/// Waits until any of `steps` has created a file. Later steps count too, because a busy host may miss a temporary file.
async fn wait_for_step(deployment: &Deployment, before: &BTreeSet<PathBuf>, steps: &[Step]) {
    let is_step = |path: &PathBuf| steps.iter().any(|step| step(path.to_str().unwrap()));
    let watch = async {
        // `eventually` polls too slowly for steps that take milliseconds.
        let mut ticks = interval(Duration::from_millis(2));
        while !all_files(deployment).difference(before).any(is_step) {
            ticks.tick().await;
        }
    };
    timeout(Duration::from_secs(60), watch).await.expect("the step begins");
}

/// Truncates the newest snapshot, and then deletes the segments after its replacement.
async fn assert_lost_objects_are_replaced(deployment: &Deployment) {
    let first_ms = deployment.wait_for_snapshot(0).await;
    fs::write(snapshots(deployment).last().unwrap(), "truncated").unwrap();
    let second_ms = deployment.wait_for_snapshot(first_ms).await;

    deployment.api().has_vault(json!({"name": "later"})).await;
    deployment.wait_until_backed_up().await;
    for segment in objects(deployment, "/catalog/") {
        fs::remove_file(segment).unwrap();
    }
    deployment.wait_for_snapshot(second_ms).await;
    deployment.wait_for("backups are healthy", |state| state.snapshot_problem.is_empty()).await;
    let log = fs::read_to_string(deployment.path("control-plane.log")).unwrap();
    assert_mentions(&log, &["the stored backup is incomplete"]);
}

#[tokio::test]
async fn uploads_continue_while_the_destination_fails_and_the_catalog_catches_up() {
    let mut deployment = start(|topology| topology.regions = 0).await;
    deployment.enable_backups().await;
    let destination = deployment.path("backups");
    let unmounted = deployment.path("unmounted");
    fs::rename(&destination, &unmounted).unwrap();
    // The control plane cannot create a directory in place of a dangling link.
    let mounted = deployment.path("mounted");
    std::os::unix::fs::symlink(&mounted, &destination).unwrap();

    deployment.store("photos/first.txt").await;
    let state =
        deployment.wait_for("the catalog fails", |state| !state.catalog_problem.is_empty()).await;
    assert_mentions(&state.catalog_problem, &[destination.to_str().unwrap()]);
    deployment.store("secret/second.txt").await;

    fs::rename(unmounted, mounted).unwrap();
    deployment.wait_until_backed_up().await;
    deployment.wait_for("the problem is cleared", |state| state.catalog_problem.is_empty()).await;
    assert_lost_objects_are_replaced(&deployment).await;
    deployment.destroy().await;
    let report = deployment.run(DRILL, 0).await;
    assert!(report.contains("files 2 ") && !report.contains("lost"), "{report}");
}

#[tokio::test]
async fn a_shutdown_writes_the_last_changes_but_does_not_wait_for_a_hung_destination() {
    let mut deployment = start(|topology| topology.regions = 0).await;
    deployment.enable_backups().await;
    deployment.kill().await;
    // The only scheduled round is the one at startup.
    deployment.seat.set("WCDN_BACKUP__CATALOG_INTERVAL", "1m");
    let started_ms = now_ms();
    let process = Box::pin(deployment.seat.start()).await;
    deployment.wait_for("the first round ends", |state| state.catalog_at_ms > started_ms).await;
    deployment.api().has_vault(json!({"name": "last"})).await;
    process.stop().await;
    assert_mentions(&deployment.run(DRILL, 0).await, &["vaults 5 "]);

    let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let bucket = format!("s3://backups/wcdn?endpoint=http://{}", silent.local_addr().unwrap());
    let credentials = tempfile::NamedTempFile::new().unwrap().into_temp_path();
    fs::write(&credentials, "AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=secret\n").unwrap();
    deployment.seat.set("WCDN_BACKUP__DESTINATION", &bucket);
    deployment.seat.set("WCDN_BACKUP__CREDENTIALS_FILE", credentials.to_str().unwrap());
    let process = Box::pin(deployment.seat.start()).await;
    let _request = timeout(Duration::from_secs(60), silent.accept()).await.unwrap().unwrap();
    deployment.api().has_vault(json!({"name": "unsaved"})).await;
    process.stop().await;
    let log = fs::read_to_string(deployment.path("control-plane.log")).unwrap();
    assert_mentions(&log, &["cannot back up the last changes", "timed out after 2s"]);
}

#[tokio::test]
async fn killing_the_control_plane_during_a_snapshot_loses_nothing() {
    let mut deployment = start(|_| {}).await;
    deployment.store("secret/old.txt").await;
    deployment.enable_backups().await;
    deployment.store("secret/new.txt").await;
    deployment.upload("pending/new.txt").await;
    deployment.wait_until_backed_up().await;
    deployment.kill().await;

    let mut always_due = deployment.seat.clone();
    always_due.set("WCDN_BACKUP__SNAPSHOT_INTERVAL", "1ms");
    for step in 0..SNAPSHOT_STEPS.len() {
        let before = all_files(&deployment);
        let process = always_due.spawn();
        wait_for_step(&deployment, &before, &SNAPSHOT_STEPS[step..]).await;
        process.kill().await;
        assert_mentions(&deployment.run(DRILL, 0).await, &["files 3 "]);
    }

    // The last snapshot is complete. It is a copy of the database and the spool after the other kills.
    deployment.destroy().await;
    deployment.run(RECOVER, 0).await;
    deployment.start().await;
    deployment.assert_served(&["secret/old.txt", "secret/new.txt", "pending/new.txt"]).await;
}

#[tokio::test]
async fn killing_a_recovery_loses_neither_the_backup_nor_the_database_that_it_replaces() {
    let saved = ["pending/old.txt", "secret/new.txt"];
    let mut deployment = start(|_| {}).await;
    deployment.upload(saved[0]).await;
    deployment.enable_backups().await;
    deployment.store(saved[1]).await;
    deployment.wait_until_backed_up().await;
    let saved_objects = deployment.files_in("backups");
    deployment.upload("pending/unsaved.txt").await;
    deployment.kill().await;
    for segment in deployment.files_in("backups").difference(&saved_objects) {
        fs::remove_file(segment).unwrap();
    }
    let keys = read_keys(&deployment);
    for key in ["control-plane/signing.key", "control-plane/master.key"] {
        fs::remove_file(deployment.path(key)).unwrap();
    }

    for step in 0..RECOVERY_STEPS.len() {
        let before = all_files(&deployment);
        let mut process = deployment.command(RECOVER).stdout(Stdio::null()).spawn().unwrap();
        wait_for_step(&deployment, &before, &RECOVERY_STEPS[step..]).await;
        process.kill().await.unwrap();
        assert!(deployment.seat.store().exists(), "no database after step {step}");
    }

    deployment.run(RECOVER, 0).await;
    assert_eq!(read_keys(&deployment), keys);
    deployment.start().await;
    assert_eq!(file_names(&deployment).await, saved);
    deployment.assert_served(&saved).await;
    deployment.kill().await;
    let replaced = fs::read(deployment.path("control-plane/control-plane.db.replaced")).unwrap();
    assert!(contains(&replaced, "unsaved.txt"));
    let spool = deployment.files_in("control-plane/control-plane.db.spool");
    assert!(spool.iter().any(|path| fs::read(path).unwrap() == content_of("pending/unsaved.txt")));
}
