//! Automatic backups to a directory, and the commands `recovery-file` and `recover`.

#[path = "backups/contents.rs"]
mod contents;
#[path = "backups/faults.rs"]
mod faults;
#[path = "backups/formats.rs"]
mod formats;
#[path = "backups/keys.rs"]
mod keys;
#[path = "backups/one_vault.rs"]
mod one_vault;
#[path = "backups/selection.rs"]
mod selection;
#[path = "backups/sessions.rs"]
mod sessions;

use std::{collections::BTreeSet, fs, path::PathBuf};

use http::Method;
use serde_json::{Value, json};
use wcdn_dev::Topology;
use wcdn_tests::backups::Deployment;

use crate::support::account::text;

/// Starts a deployment with four vaults and no recovery file. Files in the vault `pending` stay in the spool.
async fn start(change: impl FnOnce(&mut Topology)) -> Deployment {
    let mut deployment = Box::pin(Deployment::create(change)).await;
    deployment.start().await;
    for vault in [
        json!({"name": "photos"}),
        json!({"name": "secret", "serverSideEncryption": true}),
        json!({"name": "batched", "batch": true}),
        json!({"name": "pending", "batch": true, "batchDelay": 3_600}),
    ] {
        deployment.api().has_vault(vault).await;
    }
    deployment
}

/// Lists the objects at the destination whose path contains `part`.
fn objects(deployment: &Deployment, part: &str) -> BTreeSet<PathBuf> {
    let mut paths = deployment.files_in("backups");
    // An object has '#' in its name while it is being written.
    paths.retain(|path| {
        path.to_str().is_some_and(|path| path.contains(part) && !path.contains('#'))
    });
    paths
}

fn snapshots(deployment: &Deployment) -> BTreeSet<PathBuf> {
    objects(deployment, ".db.gz.age")
}

/// Returns the cluster, signing and master keys in hexadecimal.
fn read_keys(deployment: &Deployment) -> [String; 3] {
    ["cluster.key", "control-plane/signing.key", "control-plane/master.key"]
        .map(|file| fs::read_to_string(deployment.path(file)).unwrap().trim().to_owned())
}

/// Returns `VAULT/NAME` of every file, sorted.
async fn file_names(deployment: &Deployment) -> Vec<String> {
    let page = deployment.call(Method::GET, "/files", Value::Null).await;
    let name = |file: &Value| format!("{}/{}", text(&file["vault"]), text(&file["name"]));
    let mut names = Vec::from_iter(page["items"].as_array().unwrap().iter().map(name));
    names.sort();
    names
}

fn contains(bytes: &[u8], part: impl AsRef<[u8]>) -> bool {
    memchr::memmem::find(bytes, part.as_ref()).is_some()
}

#[track_caller]
fn assert_mentions(output: &str, parts: &[&str]) {
    for part in parts {
        assert!(output.contains(part), "no {part:?} in: {output}");
    }
}
