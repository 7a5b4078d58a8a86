//! A purchase that a publisher may have made counts against the budget, is reused, and is never recorded as free.

use std::sync::mpsc;

use http::{Method, StatusCode};
use serde_json::{Value, json};
use wcdn_dev::{Topology, standin::chain::FIRST_PRICES};
use wcdn_proto::Span;
use wcdn_tests::{bytes, client::Client, eventually, script::ScriptedOrigin};

use crate::uploads::{Uploader, fault, fleet, id_of, purchases};

/// Cost of a small blob for one epoch, in FROST.
pub(crate) const PRICE: u64 = FIRST_PRICES.unit_cost(1);

/// Returns the total that the simulated publisher has paid.
pub(crate) async fn paid_frost(publisher: &str) -> u64 {
    let stats = Client::default().get(&format!("{publisher}/_stats")).await.json();
    stats["paid_frost"].as_u64().unwrap()
}

/// Sets a budget that has capacity for one reservation.
fn small_budget(topology: &mut Topology) {
    topology.control.storing.epochs = 1;
    topology.control.storing.max_frost_per_day = 2 * PRICE - 1;
}

async fn get(uploader: &Uploader, path: &str) -> Value {
    uploader.ask(Method::GET, path, "text/plain", "").await.json()
}

/// Puts a publisher that always returns 500 first in the pool. Also returns the requests that it receives.
async fn add_broken_publisher(uploader: &Uploader) -> (ScriptedOrigin, mpsc::Receiver<String>) {
    let (sender, requests) = mpsc::channel();
    let broken = ScriptedOrigin::start(move |request| {
        if request.contains("/v1/blobs?") {
            sender.send(request.to_owned()).unwrap();
        }
        b"HTTP/1.1 500 Internal Server Error\r\ncontent-length: 0\r\nconnection: close\r\n\r\n"
            .to_vec()
    })
    .await;
    let mut pool = get(uploader, "/origins").await;
    let first = json!({"name": "broken", "url": broken.url()});
    pool["publishers"].as_array_mut().unwrap().insert(0, first);
    pool.as_object_mut().unwrap().remove("revision");
    let set = uploader.ask(Method::PUT, "/origins", "application/json", pool.to_string()).await;
    assert_eq!(set.status, StatusCode::OK, "{set:?}");
    (broken, requests)
}

#[tokio::test]
async fn an_empty_wallet_is_retried_then_reported_and_uses_no_budget() {
    let (_fleet, uploader) = fleet(|topology| {
        topology.regions = 1;
        small_budget(topology);
    })
    .await;
    uploader.has_vault(json!({"name": "photos"})).await;
    let (_broken, requests) = add_broken_publisher(&uploader).await;
    let file = uploader.upload("a", &bytes(1, 100)).await;
    let file = uploader.sees(&file, "certified", 0).await;
    assert_eq!((&file["publisher"], &file["costFrost"]), (&json!("publisher-1"), &json!(PRICE)));
    assert_eq!(file["estimatedCostFrost"], Value::Null);
    let reuses: Vec<bool> =
        requests.try_iter().map(|it| it.contains("reuse_resources=true")).collect();
    assert_eq!(reuses, [false, true, true]);
    eventually("the publisher is reported as failing", async || {
        get(&uploader, "/audit").await.to_string().contains("publisher.failing")
    })
    .await;
}

#[tokio::test]
async fn without_storage_nodes_a_failover_records_the_first_attempt_as_an_estimate() {
    let (_fleet, uploader) = fleet(|topology| {
        topology.regions = 1;
        topology.control.walrus.proofs = false;
    })
    .await;
    uploader.has_vault(json!({"name": "photos", "epochs": 1})).await;
    let _broken = add_broken_publisher(&uploader).await;
    let file = uploader.upload("a", &bytes(1, 100)).await;
    let file = uploader.sees(&file, "certified", 0).await;
    assert_eq!(
        (&file["costFrost"], &file["estimatedCostFrost"]),
        (&json!(2 * PRICE), &json!(PRICE))
    );
}

#[tokio::test]
async fn a_500_after_payment_counts_against_the_budget_and_the_purchase_is_reused() {
    let (fleet, uploader) = fleet(|topology| {
        topology.regions = 1;
        small_budget(topology);
    })
    .await;
    let publisher = fleet.publisher();
    uploader.has_vault(json!({"name": "photos"})).await;
    fault(&publisher, json!({"fail_after_payment": true})).await;
    let first = uploader.upload("a", &bytes(1, 5_000)).await;
    // Beyond the retries, when storage nodes are queried.
    eventually("the publisher is reported as failing", async || {
        get(&uploader, "/audit").await.to_string().contains("publisher.failing")
            && uploader.file(&first).await["status"] == "received"
    })
    .await;
    let second = uploader.upload("b", &bytes(2, 5_000)).await;
    uploader.is_told(&second, "storing.max_frost_per_day").await;
    fault(&publisher, json!({})).await;
    let file = uploader.sees(&first, "certified", 0).await;
    assert_eq!((&file["costFrost"], &file["estimatedCostFrost"]), (&json!(PRICE), &json!(PRICE)));
    assert_eq!(paid_frost(&publisher).await, PRICE);
}

#[tokio::test]
async fn uploading_a_failed_file_again_reuses_its_purchase() {
    let (fleet, uploader) = fleet(|topology| {
        topology.regions = 1;
        topology.control.storing.give_up_after = Span::secs(1);
    })
    .await;
    let (publisher, content) = (fleet.publisher(), bytes(1, 5_000));
    uploader.has_vault(json!({"name": "photos", "epochs": 1})).await;
    fault(&publisher, json!({"fail_after_payment": true})).await;
    let file = uploader.upload("a", &content).await;
    uploader.sees(&file, "failed", 0).await;
    fault(&publisher, json!({})).await;
    uploader.upload("b", &content).await;
    let file = uploader.sees(&file, "certified", 0).await;
    assert_eq!((paid_frost(&publisher).await, &file["costFrost"]), (PRICE, &json!(PRICE)));
}

#[tokio::test]
async fn an_unreported_cost_is_estimated_for_a_quilt_and_a_blob_that_walrus_has_is_free() {
    let (fleet, uploader) = fleet(|topology| {
        topology.regions = 1;
        topology.control.storing.quilt_delay = Span::millis(50);
    })
    .await;
    let publisher = fleet.publisher();
    uploader.has_vault(json!({"name": "photos", "epochs": 1})).await;
    let content = bytes(1, 5_000);
    let url = format!("{publisher}/v1/blobs?permanent=true&epochs=5");
    assert!(
        fleet
            .client
            .request(Method::PUT, &url)
            .body(content.clone())
            .send()
            .await
            .status
            .is_success()
    );
    let free = uploader.upload("a", &content).await;
    let free = uploader.sees(&free, "certified", 0).await;
    assert_eq!((&free["costFrost"], &free["estimatedCostFrost"]), (&json!(0), &Value::Null));

    uploader.has_vault(json!({"name": "icons", "epochs": 1, "batch": true})).await;
    fault(&publisher, json!({"max_body": 10})).await;
    let file = uploader.upload_to("icons", "b", &bytes(2, 100)).await;
    uploader.is_told(&file, "--max-quilt-body-size").await;
    fault(&publisher, json!({"unconfirmed": true})).await;
    uploader.is_told(&file, "did not get enough confirmations").await;
    fault(&publisher, json!({})).await;
    let file = uploader.sees(&file, "certified", 0).await;
    assert_eq!((&file["costFrost"], &file["estimatedCostFrost"]), (&json!(PRICE), &json!(PRICE)));
    eventually("usage has the estimate", async || {
        let usage = get(&uploader, "/analytics/usage").await;
        let is_estimated = |it: &Value| {
            it["vault"] == "icons" && it["costFrost"] == PRICE && it["estimatedCostFrost"] == PRICE
        };
        usage["usages"].as_array().unwrap().iter().any(is_estimated)
    })
    .await;
}

#[tokio::test]
async fn a_renewal_that_was_paid_without_a_response_is_reused_and_estimated() {
    let (mut fleet, uploader) = fleet(|topology| {
        topology.regions = 1;
        topology.control.walrus.refresh_interval = Span::millis(500);
    })
    .await;
    let enter = async |fleet: &wcdn_tests::Fleet, epoch: u32| {
        fleet.cluster.standin().unwrap().chain.change(|state| state.epoch = epoch);
        eventually("the epoch is known", async || {
            fleet.operator().status().await.committee.is_some_and(|known| known.epoch == epoch)
        })
        .await;
    };
    uploader.has_vault(json!({"name": "photos", "epochs": 2, "renew": true})).await;
    let (publisher, content) = (fleet.publisher(), bytes(1, 5_000));
    let id = id_of(fleet.encoding, &content);
    let file = uploader.upload("a", &content).await;
    uploader.sees(&file, "certified", 1).await;
    let first_cost = paid_frost(&publisher).await;
    fault(&publisher, json!({"unconfirmed": true})).await;
    enter(&fleet, 35).await;
    eventually("the renewal is paid", async || purchases(&publisher, &id).await == 2).await;
    // A restart begins the next round of renewals.
    fleet.stop_control_plane().await;
    fault(&publisher, json!({})).await;
    fleet.start_control_plane().await;
    let uploader = Uploader::of(&fleet);
    eventually("it is renewed", async || uploader.file(&file).await["endEpoch"] == 37).await;
    let (file, paid) = (uploader.file(&file).await, paid_frost(&publisher).await);
    assert_eq!(purchases(&publisher, &id).await, 2);
    assert_eq!(
        (&file["costFrost"], &file["estimatedCostFrost"]),
        (&json!(paid), &json!(paid - first_cost))
    );
}
