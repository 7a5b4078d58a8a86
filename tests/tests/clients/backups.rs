//! Automatic backups to Garage, a real S3-compatible store.

use std::{collections::BTreeMap, io::Write as _};

use serde_json::json;
use tempfile::NamedTempFile;
use tokio::process::Command;
use wcdn_tests::{
    backups::{DRILL, Deployment, RECOVER},
    bytes, eventually,
    garage::{ACCESS_KEY_ID, BUCKET, Garage, REGION, SECRET_ACCESS_KEY},
    tools::tool,
    uploader::fault,
};

/// The size above which a backup uses a multipart upload.
const PART_BYTES: usize = 8 << 20;

const PREFIX: &str = "wcdn/production";

/// Creates a stopped deployment that backs up to Garage.
async fn create_deployment(garage: &Garage) -> Deployment {
    let mut deployment = Box::pin(Deployment::create(|_| {})).await;
    let destination =
        format!("s3://{BUCKET}/{PREFIX}?endpoint={}&region={REGION}", garage.endpoint());
    let credentials = deployment.path("credentials");
    deployment.seat.set("WCDN_BACKUP__DESTINATION", &destination);
    deployment.seat.set("WCDN_BACKUP__CREDENTIALS_FILE", credentials.to_str().unwrap());
    deployment.seat.set("NO_PROXY", "127.0.0.1");
    write_credentials(&deployment, SECRET_ACCESS_KEY);
    deployment
}

fn write_credentials(deployment: &Deployment, secret: &str) {
    let mut file = NamedTempFile::new_in(deployment.path("")).unwrap();
    writeln!(file, "AWS_ACCESS_KEY_ID={ACCESS_KEY_ID}\nAWS_SECRET_ACCESS_KEY={secret}").unwrap();
    file.persist(deployment.path("credentials")).unwrap();
}

/// Returns the keys and sizes of the bucket's objects, as rclone lists them.
async fn list(garage: &Garage) -> BTreeMap<String, usize> {
    let mut rclone = Command::new(tool("s3-clients/bin/rclone"));
    rclone
        .args("lsf -R --files-only --format ps --config /dev/null --s3-provider Other".split(' '));
    rclone.args(["--s3-region", REGION, "--s3-endpoint"]).arg(garage.endpoint());
    rclone.args(["--s3-access-key-id", ACCESS_KEY_ID, "--s3-secret-access-key", SECRET_ACCESS_KEY]);
    let output = rclone.arg(format!(":s3:{BUCKET}")).env_clear().output().await.unwrap();
    assert!(output.status.success(), "{output:?}");
    let listing = String::from_utf8(output.stdout).unwrap();
    let objects = listing.lines().map(|line| line.split_once(';').unwrap());
    objects.map(|(key, size)| (key.to_owned(), size.parse().unwrap())).collect()
}

#[tokio::test]
async fn a_pending_file_larger_than_one_part_is_recovered_from_garage_and_published() {
    let garage = Garage::start(false).await.unwrap();
    let mut deployment = create_deployment(&garage).await;
    deployment.start().await;
    deployment.api().has_vault(json!({"name": "videos"})).await;
    fault(&deployment.fleet.publisher(), json!({"status": 503})).await;
    let content = bytes(1, PART_BYTES + 100_000);
    let id = deployment.api().upload_to("videos", "large.bin", &content).await;
    deployment.enable_backups().await;
    deployment.destroy().await;

    let objects = list(&garage).await;
    assert!(objects.keys().all(|key| key.starts_with(PREFIX)), "{objects:?}");
    assert_eq!(objects.values().filter(|size| **size > PART_BYTES).count(), 1, "{objects:?}");
    deployment.run(RECOVER, 0).await;
    fault(&deployment.fleet.publisher(), json!({})).await;
    deployment.start().await;
    deployment.api().sees(&id, "certified", 0).await;
    assert!(deployment.read("videos/large.bin").await == content);
}

#[tokio::test]
async fn backups_to_garage_start_once_the_credentials_are_corrected_and_old_ones_expire() {
    let garage = Garage::start(false).await.unwrap();
    let mut deployment = create_deployment(&garage).await;
    let wrong_secret = "6b".repeat(32);
    write_credentials(&deployment, &wrong_secret);
    deployment.seat.set("WCDN_BACKUP__SNAPSHOT_INTERVAL", "1s");
    deployment.seat.set("WCDN_BACKUP__RETENTION", "1s");
    deployment.run("recovery-file recovery.txt", 0).await;
    deployment.start().await;
    let state =
        deployment.wait_for("the catalog fails", |state| !state.catalog_problem.is_empty()).await;
    for error in [state.catalog_problem, deployment.run(DRILL, 1).await] {
        assert!(error.contains("Forbidden") && !error.contains(&wrong_secret), "{error}");
    }
    deployment.api().has_vault(json!({"name": "secret", "serverSideEncryption": true})).await;
    deployment.store("secret/first.txt").await;

    write_credentials(&deployment, SECRET_ACCESS_KEY);
    deployment.wait_until_backed_up().await;
    let mut snapshot_ms = deployment.wait_for_snapshot(0).await;
    let first = list(&garage).await;
    let oldest = [".db.gz.age", ".json", ".jsonl.gz.age"]
        .map(|suffix| first.keys().find(|key| key.ends_with(suffix)).unwrap());
    // The three newest snapshots are kept whatever their age.
    for _ in 0..3 {
        snapshot_ms = deployment.wait_for_snapshot(snapshot_ms).await;
    }
    eventually("the oldest snapshot and segment are deleted", async || {
        let objects = list(&garage).await;
        let manifests = objects.keys().filter(|key| key.ends_with(".json")).count();
        manifests == 3 && oldest.iter().all(|key| !objects.contains_key(*key))
    })
    .await;

    deployment.store("secret/last.txt").await;
    deployment.wait_until_backed_up().await;
    deployment.destroy().await;
    let report = deployment.run(RECOVER, 0).await;
    assert!(!report.contains("Problems"), "{report}");
    deployment.start().await;
    deployment.assert_served(&["secret/first.txt", "secret/last.txt"]).await;
}
