//! Tests that use a client: the dashboard in a browser, the SDKs, and third-party upload tools, fuzzers and linters.

#![allow(clippy::unwrap_used, reason = "helpers of tests are tests")]

#[path = "clients/backups.rs"]
mod backups;
#[path = "clients/dashboard.rs"]
mod dashboard;
#[path = "clients/dashboard_images.rs"]
mod dashboard_images;
#[path = "clients/desk.rs"]
mod desk;
#[path = "clients/encrypted_video.rs"]
mod encrypted_video;
#[path = "clients/followed_vault.rs"]
mod followed_vault;
#[path = "clients/grpc.rs"]
mod grpc;
#[path = "clients/linters.rs"]
mod linters;
#[path = "clients/openapi.rs"]
mod openapi;
#[path = "clients/peers.rs"]
mod peers;
#[path = "clients/proto_lint.rs"]
mod proto_lint;
#[path = "clients/python.rs"]
mod python;
#[path = "clients/s3.rs"]
mod s3;
#[path = "clients/sites.rs"]
mod sites;
#[path = "clients/team.rs"]
mod team;
#[path = "clients/tusky.rs"]
mod tusky;
#[path = "clients/typescript.rs"]
mod typescript;
#[path = "clients/user_uploads.rs"]
mod user_uploads;
#[path = "clients/walrus_sdk.rs"]
mod walrus_sdk;
#[path = "clients/walrus_sites.rs"]
mod walrus_sites;

use tokio::process::Command;
use wcdn_tests::tools::tool;

use crate::desk::{Desk, script};

/// What a script in JavaScript is started with, before all that every client is told.
fn node(name: &str) -> Command {
    let mut node = Command::new("node");
    node.arg(script(name)).arg(tool("js/node_modules"));
    node
}

#[tokio::test(flavor = "multi_thread")]
async fn tus_js_client() {
    let desk = Desk::open().await;
    let names = desk.upload(node("tus.mjs")).await;
    assert!(names.len() > 7, "{names:?}");
    desk.all_are_served(&names).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn uppy() {
    let desk = Desk::open().await;
    let names = desk.upload(node("uppy.mjs")).await;
    assert!(names.iter().any(|name| name.contains('/')), "one is in a folder: {names:?}");
    desk.all_are_served(&names).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn tuspy() {
    let desk = Desk::open().await;
    let mut python = Command::new(tool("tuspy/bin/python"));
    python.arg(script("tuspy.py"));
    let names = desk.upload(python).await;
    desk.all_are_served(&names).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn standard_webhooks() {
    let desk = Desk::open().await;
    let names = desk.upload(node("webhooks.mjs")).await;
    desk.all_are_served(&names).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn curl() {
    let desk = Desk::open().await;
    let names = desk.upload_by_curl(&["one.bin", "two/three.bin"]).await;
    desk.all_are_served(&names).await;
}
