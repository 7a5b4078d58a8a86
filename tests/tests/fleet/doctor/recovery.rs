//! The doctor, the status and Prometheus metrics follow the real backup job.

use std::fs;

use wcdn_proto::Span;
use wcdn_tests::{Fleet, client::Client, eventually};

use super::{doctor, start};

/// A valid age public key. The test decrypts nothing.
const RECIPIENT: &str = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p";

async fn wait_for_metric(fleet: &Fleet, sample: &str) {
    let url = format!("http://{}/metrics", fleet.cluster.control_plane().unwrap().admin);
    eventually(sample, async || {
        String::from_utf8_lossy(&Client::default().get(&url).await.body).contains(sample)
    })
    .await;
}

#[tokio::test]
async fn an_unwritable_destination_fails_until_it_is_repaired() {
    let folder = tempfile::tempdir().unwrap();
    let data = tempfile::tempdir().unwrap();
    let destination = folder.path().join("backups");
    fs::write(&destination, "not a directory").unwrap();
    let (fleet, _) = start(|topology| {
        topology.regions = 1;
        topology.data = Some(data.path().to_owned());
        let backup = &mut topology.control.backup;
        backup.destination = Some(destination.to_str().unwrap().parse().unwrap());
        backup.initial_recipient = Some(RECIPIENT.to_owned());
        backup.catalog_interval = Span::millis(200);
    })
    .await;
    wait_for_metric(&fleet, "wcdn_control_backup_failing 1").await;
    doctor(&fleet, &[]).await.assert("fail", "backups", "", "last error");

    fs::remove_file(&destination).unwrap();
    fs::create_dir_all(&destination).unwrap();
    eventually("backups succeed", async || {
        fleet.operator().status().await.backups.unwrap().state == "ok"
    })
    .await;
    wait_for_metric(&fleet, "wcdn_control_backup_failing 0").await;
    wait_for_metric(&fleet, r#"wcdn_control_backup_age_seconds{part="catalog"}"#).await;
    wait_for_metric(&fleet, r#"wcdn_control_backup_max_age_seconds{part="snapshot"} 9000"#).await;
    doctor(&fleet, &[]).await.assert("warn", "backups", "", "same file system");
}
