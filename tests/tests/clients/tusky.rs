//! Tusky's own SDK, of which every call works: at the stand-in for Tusky, and through a control plane.

use std::fs;

use tokio::process::Command;
use wcdn_dev::tusky::KEY_V1;
use wcdn_tests::{Fleet, bytes, tools::tool};

use crate::desk::{printed, script};

/// Has the SDK make each of its calls there. It uploads in pieces of 5,000,000 bytes.
async fn makes_every_call(api: &str, cdn: &str, key: &str, through: &[&str]) {
    let calls = run_sdk(api, cdn, key, through).await;
    assert!(calls.len() > 60, "{calls:?}");
}

/// Runs the script, and returns the names of the calls that it made.
async fn run_sdk(api: &str, cdn: &str, key: &str, mode: &[&str]) -> Vec<String> {
    let home = tempfile::tempdir().unwrap();
    let file = home.path().join("file");
    fs::write(&file, bytes(1, 6_000_000)).unwrap();
    let mut node = Command::new("node");
    node.arg(script("tusky.mjs")).arg(tool("tusky/node_modules"));
    node.args([api, cdn, key]).arg(file).args(mode);
    serde_json::from_str(&printed(&mut node).await).unwrap()
}

/// A control plane rejects key and sign-in calls. All other calls reach the simulator in `tusky_sdk_through_a_control_plane`.
#[tokio::test(flavor = "multi_thread")]
async fn tusky_sdk() {
    let fleet = Fleet::single(|topology| topology.tusky = true).await;
    let tusky = &fleet.cluster.tusky().unwrap().v1;
    let calls = run_sdk(&tusky.api.to_string(), &tusky.cdn.to_string(), KEY_V1, &["auth"]).await;
    assert!(calls.iter().any(|call| call == "apiKey.revoke"), "{calls:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn extended_tusky_sdk_makes_every_call_directly() {
    let fleet = Fleet::single(|topology| topology.tusky = true).await;
    let tusky = &fleet.cluster.tusky().unwrap().v1;
    makes_every_call(&tusky.api.to_string(), &tusky.cdn.to_string(), KEY_V1, &[]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn tusky_sdk_through_a_control_plane() {
    let both = |topology: &mut wcdn_dev::Topology| {
        (topology.control_plane, topology.tusky) = (true, true);
    };
    let fleet = Fleet::single(both).await;
    let control_plane = fleet.cluster.control_plane().unwrap();
    let api = format!("http://{}/tusky/tusky-v1", control_plane.http);
    makes_every_call(&api, &format!("{api}/cdn"), &control_plane.key, &["through"]).await;
}
