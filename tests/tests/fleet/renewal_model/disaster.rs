//! Backups, and the recovery of a control plane whose disk is lost.

use std::{collections::BTreeSet, fs, path::Path};

use serde_json::Value;
use wcdn_tests::backups::RECOVER;

use super::deployment::Deployment;

/// Creates the recovery file, which starts the backups.
pub(super) async fn enable_backups(deployment: &Deployment) {
    deployment.servers.run("recovery-file recovery.txt", 0).await;
}

/// Waits until the catalog has every change so far, and every requested snapshot is stored.
pub(super) async fn wait_until_backed_up(deployment: &Deployment) {
    let since_ms = deployment.now_ms();
    let epoch = deployment.servers.operator().head().await.epoch;
    let backed_up = deployment.servers.wait_for("every change is backed up", |state| {
        state.catalog_at_ms > since_ms
            && state.snapshot_at_ms > state.snapshot_requested_ms
            && state.snapshot_epoch == epoch
    });
    backed_up.await;
}

/// Destroys the control plane once the catalog has the users' changes, whatever its jobs are doing. Then recovers it without
/// the snapshots from the time `lost_since` on, and returns the report.
pub(super) async fn recover(deployment: &mut Deployment, lost_since: u64) -> String {
    let since_ms = deployment.now_ms();
    let servers = &deployment.servers;
    servers.wait_for("the catalog is current", |state| state.catalog_at_ms > since_ms).await;
    deployment.servers.destroy().await;
    delete_snapshots(deployment, deployment.unix_ms(lost_since));
    let report = deployment.servers.run(RECOVER, 0).await;
    deployment.start_process().await;
    report
}

/// Deletes the snapshots from `since_ms` on, and the pending uploads that only they have.
fn delete_snapshots(deployment: &Deployment, since_ms: u64) {
    let objects = deployment.servers.files_in("backups");
    let in_folder = |folder: &'static str| {
        objects.iter().filter(move |path| path.parent().unwrap().ends_with(folder))
    };
    let mut kept_uploads = BTreeSet::new();
    for path in in_folder("snapshots") {
        let (at_ms, _) = file_name(path).split_once('-').unwrap();
        if at_ms.parse::<u64>().unwrap() >= since_ms {
            fs::remove_file(path).unwrap();
        } else if file_name(path).ends_with(".json") {
            let manifest: Value = serde_json::from_slice(&fs::read(path).unwrap()).unwrap();
            let names = manifest["spool"].as_array().unwrap().iter();
            kept_uploads.extend(names.map(|name| name.as_str().unwrap().to_owned()));
        }
    }
    for path in in_folder("spool").filter(|path| !kept_uploads.contains(file_name(path))) {
        fs::remove_file(path).unwrap();
    }
}

fn file_name(path: &Path) -> &str {
    path.file_name().unwrap().to_str().unwrap()
}
