//! `wcdn doctor walrus` passes against the simulator, notices each broken assumption, and spends only what it may.

#[path = "contract/breaks.rs"]
mod breaks;
#[path = "contract/network.rs"]
mod network;
#[path = "contract/proxy.rs"]
mod proxy;

use std::{
    collections::BTreeSet,
    fs,
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

use http::{Method, StatusCode, header};
use serde_json::json;
use wcdn_walrus::Encoding;

use self::network::{Network, SECRET};

/// The cost of the first test blob at 1,000 shards: 63 MiB for two epochs, with the write fee.
const FIRST_PURCHASE: u64 = 63 * 380_000;

#[tokio::test(flavor = "multi_thread")]
async fn every_case_passes_and_fails_once_its_assumption_is_broken() {
    let network = Network::small().await;
    network.simulator.change_publisher_faults(|faults| faults.jwt_verify = true);
    let healthy = network.run().await;
    assert_eq!(healthy.names("pass").len(), healthy.cases().len(), "{healthy:#?}");
    assert_eq!(healthy.0["spentFrost"], network.paid().await);

    for name in healthy.names("pass") {
        let mut network = Network::small().await;
        let expected = breaks::break_assumption(&mut network, name).await;
        let report = network.run().await;
        report.assert(name, "fail", expected.received);
        let failing = expected.also_failing.iter().copied().chain([name]).collect();
        assert_eq!(BTreeSet::from_iter(report.names("fail")), failing, "{name}: {report:#?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn delays_caches_drifting_prices_and_a_minority_of_failed_nodes_do_not_fail_a_case() {
    let mut network = Network::start(Encoding::new(10).unwrap(), Duration::from_secs(2)).await;
    network.options.insert("--timeout", "10m".to_owned());
    network.break_aggregator(json!({"ignore_ranges": true, "cache_404": true})).await;
    // The publisher is busy at first, and then reports costs from prices that are 3% out of date.
    let is_busy = AtomicBool::new(true);
    network.publisher.on_request(move |request| {
        if request.method == Method::PUT && is_busy.swap(false, Ordering::Relaxed) {
            request.status = Some(StatusCode::TOO_MANY_REQUESTS);
        }
    });
    network.publisher.on_response(|it| it.replace(r#""cost":380000"#, r#""cost":391400"#));
    network.options.insert("--max-spend", "1".to_owned());
    network.break_storage_nodes(1, json!({"refuse": true})).await;
    let report = network.run().await;
    assert_eq!(report.names("pass").len(), report.cases().len(), "{report:#?}");
    report.assert("aggregator.range-header", "pass", "the whole blob");
    report.assert("storage-node.rows", "pass", "3 of 4 nodes, with 80% of the shards");
}

#[tokio::test(flavor = "multi_thread")]
async fn mainnet_is_only_read_unless_there_is_a_limit_which_is_kept() {
    let mut network = Network::posing_as("mainnet").await;
    let report = network.run().await;
    assert_eq!(network.paid().await, 0);
    assert!(report.names("fail").is_empty(), "{report:#?}");
    report.assert("publisher.upload", "skip", "pass --max-spend");
    report.assert("aggregator.byte-range", "pass", "");
    report.assert("storage-node.recovery", "pass", "");

    // The renewal costs 0.175 WAL, and each of the other three purchases about 0.025.
    network.options.insert("--max-spend", "0.06".to_owned());
    let report = network.run().await;
    assert!((2 * FIRST_PURCHASE..=60_000_000).contains(&network.paid().await), "{report:#?}");
    assert!(report.names("fail").is_empty(), "{report:#?}");
    report.assert("publisher.renewal", "skip", "it can cost 0.1838 WAL, and 0.0360 WAL");
    report.assert("publisher.batch", "pass", "");
    report.assert("publisher.split", "skip", "--max-spend");
}

#[tokio::test(flavor = "multi_thread")]
async fn purchases_stop_when_their_network_or_price_is_in_doubt() {
    // A full node of another network: nothing is bought.
    let network = Network::small().await;
    network.break_full_node(|faults| faults.chain = Some("mainnet".to_owned()));
    network.run().await.assert("publisher.upload", "skip", "needs full-node.chain");
    assert_eq!(network.paid().await, 0);

    // A publisher of another network: one small blob is bought.
    let mut network = Network::small().await;
    let other = Network::small().await;
    network.options.insert("--publisher", other.publisher.url.clone());
    let report = network.run().await;
    report.assert("storage-node.status", "fail", "Nonexistent");
    report.assert("publisher.renewal", "skip", "needs storage-node.status");
    assert_eq!(other.paid().await, 380_000);

    // A publisher that charges more than the list price: a limit ends the purchases.
    let mut network = Network::small().await;
    network.options.insert("--max-spend", "1".to_owned());
    network.publisher.rewrite_target("epochs=2&", "epochs=3&");
    network.run().await.assert("publisher.batch", "skip", "more than its list price");
    assert_eq!(network.paid().await, 480_000);

    // A publisher that requires a token: the report names the option.
    let mut network = Network::small().await;
    network.options.remove("--publisher-secret-file");
    network.run().await.assert("publisher.upload", "fail", "pass --publisher-secret-file");

    // A 500 may follow a payment, so it counts.
    let network = Network::small().await;
    network.simulator.change_publisher_faults(|faults| faults.fail_after_payment = true);
    let report = network.run().await;
    assert_eq!(report.0["spentFrost"], 380_000);
    assert_eq!(network.paid().await, 380_000);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failure_shows_what_was_expected_and_received_but_no_credentials() {
    let mut network = Network::small().await;
    network.break_full_node(|faults| faults.token = Some("Hq3vX8nTz5Kd".to_owned()));
    let headers_file = network.dir.path().join("headers");
    fs::write(&headers_file, "\u{feff}x-token: Hq3vX8nTz5Kd\r\n").unwrap();
    network.options.insert("--full-node-headers-file", headers_file.display().to_string());
    network.options.insert("--publisher", format!("{}/k9Xw2mQ7pLs4/", network.publisher.url));
    // The publisher echoes everything that it could know, with a terminal escape.
    network.publisher.on_request(|request| {
        let Some(token) = request.headers.get(header::AUTHORIZATION) else {
            request.target = request.target.replace("/k9Xw2mQ7pLs4", "");
            return;
        };
        let token = token.to_str().unwrap();
        request.body = format!("\x1b[2J /k9Xw2mQ7pLs4 Hq3vX8nTz5Kd {SECRET} {token}").into();
        request.status = Some(StatusCode::BAD_REQUEST);
    });
    for flags in [&["--json"][..], &["--verbose"], &["--quiet"]] {
        let output = network.run_with(flags).await;
        assert_eq!(output.status.code(), Some(1));
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        for secret in ["k9Xw2mQ7pLs4", "Hq3vX8nTz5Kd", SECRET, "eyJ", "\x1b"] {
            assert!(!text.contains(secret), "{secret:?} in {text}");
        }
        assert!(text.contains("Bearer [redacted]") && text.contains("1 of 41 cases"), "{text}");
        let is_explained = text.contains("FAIL  publisher.upload\n      Expected:  A new blob")
            && text.contains("Received:  the publisher rejected the request")
            && text.contains("Source:    walrus:crates/");
        assert_eq!(is_explained, flags != ["--json"], "{text}");
    }
}
