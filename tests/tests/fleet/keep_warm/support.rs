//! Setup and waits for tests of warm vaults and of fills between regions.

use std::path::Path;

use http::Method;
use parking_lot::Mutex;
use serde_json::{Value, json};
use wcdn_dev::Topology;
use wcdn_node::Config;
use wcdn_proto::{ByteSize, Span};
use wcdn_tests::{eventually, uploader::Uploader};

use crate::support::account::success;

pub(crate) fn enable_disk(config: &mut Config, directory: &Path) {
    config.cache.disk.path = directory.to_owned();
    config.cache.disk.size = ByteSize::mib(64);
}

pub(crate) fn disable_disk(config: &mut Config) {
    config.cache.disk = Config::default().cache.disk;
}

/// Enables fills between regions, with a head start that a busy host does not use up.
pub(crate) fn enable_region_fills(topology: &mut Topology) {
    topology.region_fills = true;
    topology.edge.region_fills.head_start = Span::secs(20);
}

/// Keeps a vault warm in one region, and waits until that region holds all of it.
pub(crate) async fn keep_warm_in(rest: &Uploader, vault: &str, region: &str) {
    let setting = json!({"enabled": true, "regions": [region]}).to_string();
    let path = format!("/vaults/{vault}/keep-warm");
    success(rest.ask(Method::PUT, &path, "application/json", setting).await);
    wait_until_warm(rest, vault, &[region]).await;
}

/// Waits until a vault is fully warm in exactly these regions, and returns its status.
pub(crate) async fn wait_until_warm(rest: &Uploader, vault: &str, regions: &[&str]) -> Value {
    let expected: Value = regions.iter().map(|region| (*region, json!([]))).collect();
    // Until the name of its first file is published, a vault has neither warm nor cold bytes.
    let is_warm = |status: &Value| {
        let progress = status["progress"].as_array().unwrap();
        cold_reasons(status) == expected && progress.iter().all(|it| it["warmBytes"] != 0)
    };
    let status = wait_for_status(rest, vault, &format!("warm in {regions:?}"), is_warm).await;
    for progress in status["progress"].as_array().unwrap() {
        assert_eq!(progress["warmShare"], 1.0, "{vault}: {status}");
    }
    status
}

/// Waits until a vault's status has exactly the reasons in `expected`, given as `{"REGION": ["REASON", ..]}`.
pub(super) async fn wait_for_cold_reasons(rest: &Uploader, vault: &str, expected: Value) -> Value {
    wait_for_status(rest, vault, &expected.to_string(), |it| cold_reasons(it) == expected).await
}

/// Returns the first status that matches, and prints each one before it.
async fn wait_for_status(
    rest: &Uploader,
    vault: &str,
    description: &str,
    matches: impl Fn(&Value) -> bool,
) -> Value {
    let path = format!("/vaults/{vault}/keep-warm");
    let latest = Mutex::new(Value::Null);
    eventually(&format!("the status of {vault} is {description}"), async || {
        let status = success(rest.ask(Method::GET, &path, "application/json", "").await).json();
        let mut latest = latest.lock();
        if *latest != status {
            eprintln!("{vault}: {status}");
            *latest = status;
        }
        matches(&latest)
    })
    .await;
    latest.into_inner()
}

fn cold_reasons(status: &Value) -> Value {
    let mut reasons = json!({});
    for progress in status["progress"].as_array().unwrap() {
        let cold = progress["cold"].as_array().unwrap();
        let region = progress["region"].as_str().unwrap();
        reasons[region] = cold.iter().map(|it| it["reason"].clone()).collect();
    }
    reasons
}
