//! The REST API as others read its description.

use std::path::Path;

use wcdn_tests::{Fleet, openapi};

async fn fleet() -> Fleet {
    Fleet::single(|topology| {
        topology.control_plane = true;
        // Nobody else asks as often.
        topology.control.limits.key_per_minute = 0;
        topology.control.limits.anonymous_per_minute = 0;
        topology.control.limits.failures_per_minute = 0;
    })
    .await
}

fn http(fleet: &Fleet) -> (String, String) {
    let control_plane = fleet.cluster.control_plane().expect("there is a control plane");
    (format!("http://{}", control_plane.http), control_plane.key.clone())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_validator_finds_nothing_wrong_with_the_description() {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/openapi.json");
    openapi::validate(&file).await.unwrap_or_else(|told| panic!("{told}"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_fuzzer_finds_no_server_error_and_no_answer_that_is_not_described() {
    Box::pin(fuzz(1)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_api_fuzzing_with_more_requests_finds_no_fault() {
    Box::pin(fuzz(3)).await;
}

async fn fuzz(examples: u32) {
    let fleet = fleet().await;
    let (http, key) = http(&fleet);
    openapi::fuzz(&http, &key, examples).await.unwrap_or_else(|told| panic!("{told}"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_browser_shows_the_description_and_makes_a_call() {
    assert_eq!(Box::pin(call_from_browser("short")).await, 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_a_browser_shows_every_operation() {
    let operations = Box::pin(call_from_browser("full")).await;
    assert!(operations >= 39, "{operations}");
}

/// Makes a call from the API reference page, and returns the number of operations that the page shows.
async fn call_from_browser(depth: &str) -> usize {
    let fleet = fleet().await;
    let (http, key) = http(&fleet);
    let seen = openapi::browse(&http, &key, depth).await;
    let seen = seen.unwrap_or_else(|told| panic!("{told}"));
    assert!(seen.title.starts_with("WCDN control plane"), "{}", seen.title);
    assert_eq!(seen.status, "200");
    assert!(seen.body.contains("\"items\""), "{}", seen.body);
    assert_eq!(seen.errors, Vec::<String>::new());
    let elsewhere: Vec<_> = seen
        .requests
        .iter()
        .filter(|url| !url.starts_with(&http) && !url.starts_with("data:"))
        .collect();
    assert!(elsewhere.is_empty(), "{elsewhere:?}");
    seen.operations
}
