//! Aggregators as they are deployed: behind a caching proxy, slow on a cold read, and sometimes old.

use std::{ops::Range, time::Duration};

use bytes::Bytes;
use http::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::process::Command;
use wcdn_dev::Topology;
use wcdn_proto::{BlobId, ByteSize, Span, pb::admin::v1::OriginState};
use wcdn_tests::{Fleet, bytes, program::program};
use wcdn_walrus::{Encoding, blob_id};

use crate::uploads;

const MIB: usize = 1 << 20;

/// Uses the smallest network whose blobs are still fetched and verified row by row.
fn with_rows(topology: &mut Topology) {
    topology.encoding = Encoding::new(200).unwrap();
    topology.max_body = 512 * MIB;
}

/// Sums a counter of the simulator over some of its servers.
async fn total(fleet: &Fleet, urls: impl IntoIterator<Item = String>, counter: &str) -> u64 {
    let mut sum = 0;
    for url in urls {
        let stats = fleet.client.get(&format!("{url}/_stats")).await.json();
        sum += stats[counter].as_u64().unwrap();
    }
    sum
}

async fn whole_reads(fleet: &Fleet) -> u64 {
    total(fleet, (0..3).map(|n| fleet.aggregator(n)), "whole_reads").await
}

async fn check_get(fleet: &Fleet, url: &str, body: &Bytes) {
    let reply = fleet.client.get(url).await;
    assert_eq!(reply.status, StatusCode::OK);
    assert!(reply.complete && reply.body == body, "{} of {} bytes", reply.body.len(), body.len());
}

async fn check_head(fleet: &Fleet, url: &str, body: &Bytes) {
    let reply = fleet.client.head(url).await;
    assert_eq!(reply.status, StatusCode::OK);
    assert_eq!(reply.header("content-length"), body.len().to_string());
}

async fn check_range(fleet: &Fleet, url: &str, body: &Bytes, range: Range<usize>) {
    let bounds = format!("{}-{}", range.start, range.end - 1);
    let reply = fleet.client.range(url, &format!("bytes={bounds}")).await;
    assert_eq!(reply.status, StatusCode::PARTIAL_CONTENT, "{bounds}");
    assert_eq!(reply.header("content-range"), format!("bytes {bounds}/{}", body.len()));
    assert!(reply.complete && reply.body == body.slice(range), "{bounds}");
}

/// Asserts that no edge has counted a fault against an origin.
async fn assert_no_faults(fleet: &Fleet) {
    for edge in fleet.cluster.edges() {
        let pool = fleet.client.get(&format!("{}/debug/origins", edge.admin_url)).await.json();
        for origin in pool["origins"].as_array().unwrap() {
            assert!(origin["state"] == "passing" && origin["faults_in_a_row"] == 0, "{origin}");
        }
    }
}

/// Returns the aggregators in the output of `wcdn origins`.
async fn listed_aggregators(fleet: &Fleet) -> Vec<Value> {
    let (control_plane, home) =
        (fleet.cluster.control_plane().unwrap(), tempfile::tempdir().unwrap());
    let mut command = Command::new(program("wcdn"));
    command.args(["origins", "--json"]).env_clear().env("HOME", home.path());
    command.env("WCDN_ENDPOINT", format!("http://{}", control_plane.grpc));
    let output = command.env("WCDN_API_KEY", &control_plane.key).output().await.unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let listed: Value = serde_json::from_slice(&output.stdout).unwrap();
    let origins = listed["origins"].as_array().unwrap().iter();
    origins.filter(|origin| origin["kind"] == "aggregator").cloned().collect()
}

/// Reads a small blob, a large one, and one above `verify.max` through nginx in every way.
async fn serve_through_nginx(has_storage_nodes: bool, largest: usize, change: fn(&mut Topology)) {
    let fleet = Fleet::with(|topology| {
        with_rows(topology);
        topology.control_plane = true;
        topology.control.health.interval = Span::secs(1);
        if !has_storage_nodes {
            // The committee cannot be read from an object that does not exist.
            topology.control.walrus.staking_object = Some("0xdead".parse().unwrap());
        }
        change(topology);
        assert!(largest as u64 > topology.edge.verify.max.bytes());
    })
    .await;
    let _proxies = fleet.put_nginx_before_aggregators().await;
    fleet.cluster.standin().unwrap().set_storage_node_rtt(Duration::from_millis(200));
    for edge in 0..3 {
        let known = fleet.metric_of(edge, "wcdn_storage_nodes", "").await;
        assert_eq!(known, if has_storage_nodes { 3.0 } else { 0.0 });
    }

    for (seed, length) in (1..).zip([10 << 10, 20 * MIB, largest]) {
        let body = bytes(seed, length);
        let id = fleet.store(body.clone()).await;
        let [first, second, third] = [0, 1, 2].map(|n| fleet.edge(n, &format!("/cdn/{id}")));
        let (middle, end) = (length / 3..length / 3 + length / 10, length - 1_000..length);

        // Each edge starts cold with a different kind of request.
        let before = whole_reads(&fleet).await;
        check_head(&fleet, &first, &body).await;
        let after_head = whole_reads(&fleet).await;
        check_range(&fleet, &second, &body, end.clone()).await;
        let started = [after_head - before, whole_reads(&fleet).await - after_head];
        assert!(started.iter().all(|reads| *reads <= 3), "{length}: {started:?} whole reads");
        check_get(&fleet, &third, &body).await;

        check_range(&fleet, &first, &body, middle.clone()).await;
        check_head(&fleet, &third, &body).await;
        check_range(&fleet, &third, &body, middle).await;
        check_range(&fleet, &second, &body, end).await;
        check_get(&fleet, &third, &body).await;
    }

    assert_no_faults(&fleet).await;
    for edge in 0..3 {
        for outcome in ["refused", "broken", "lied"] {
            let label = format!("outcome=\"{outcome}\"");
            assert_eq!(fleet.metric_of(edge, "wcdn_origin_requests_total", &label).await, 0.0);
        }
    }
    let operator = fleet.operator();
    for name in ["aggregator-1", "aggregator-2", "aggregator-3"] {
        operator.sees_origin(name, OriginState::Healthy).await;
        let changes = operator.health_of(name).await.changes;
        let is_bad = |state| matches!(state, OriginState::Unhealthy | OriginState::Ejected);
        assert!(!changes.iter().any(|change| is_bad(change.to())), "{name}: {changes:?}");
    }
    let listed = listed_aggregators(&fleet).await;
    let states: Vec<_> = listed.iter().map(|origin| &origin["state"]).collect();
    assert_eq!(states, ["healthy"; 3], "{listed:?}");
}

fn lower_verify_max(topology: &mut Topology) {
    topology.edge.verify.max = ByteSize::mib(21);
}

#[tokio::test(flavor = "multi_thread")]
async fn blobs_are_served_through_nginx_with_distant_storage_nodes() {
    serve_through_nginx(true, 22 * MIB, lower_verify_max).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn blobs_are_served_through_nginx_without_storage_nodes() {
    serve_through_nginx(false, 22 * MIB, lower_verify_max).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "stores and reads 300 MiB twice, which is slow: cargo test --test fleet -- --ignored a_300_mib"]
async fn a_300_mib_blob_is_served_through_nginx_with_default_limits() {
    for has_storage_nodes in [true, false] {
        let public = |topology: &mut Topology| topology.encoding = Encoding::PUBLIC;
        serve_through_nginx(has_storage_nodes, 300 * MIB, public).await;
    }
}

#[tokio::test]
async fn a_404_that_nginx_cached_before_an_upload_does_not_outlive_certification() {
    let (fleet, uploader) = uploads::fleet(|_| {}).await;
    let proxies = fleet.put_nginx_before_aggregators().await;
    let body = bytes(1, 5_000);
    let id = blob_id(fleet.encoding, std::slice::from_ref(&body)).unwrap();
    for nginx in &proxies {
        let early = fleet.client.get(&format!("{}/v1/blobs/{id}", nginx.url)).await;
        assert_eq!(early.status, StatusCode::NOT_FOUND);
    }
    uploader.has_vault(json!({"name": "photos"})).await;
    let file = uploader.upload_to("photos", "a.bin", &body).await;
    uploader.sees(&file, "certified", 3).await;
    for edge in 0..3 {
        check_get(&fleet, &fleet.edge(edge, &format!("/cdn/{id}")), &body).await;
    }
    assert_eq!(fleet.metric("wcdn_origin_requests_total", "outcome=\"not_found\"").await, 0.0);
    assert_no_faults(&fleet).await;
}

#[tokio::test]
async fn a_recently_certified_blob_is_found_although_two_aggregators_lag() {
    let (fleet, uploader) = uploads::fleet(|it| it.regions = 1).await;
    uploader.has_vault(json!({"name": "photos"})).await;
    let body = bytes(2, 5_000);
    let id = blob_id(fleet.encoding, std::slice::from_ref(&body)).unwrap();
    let file = uploader.upload_to("photos", "a.bin", &body).await;
    uploader.sees(&file, "certified", 1).await;
    let url = fleet.edge(0, &format!("/cdn/{id}"));
    // Each aggregator in turn is the only one that has the blob.
    for current in 0..3 {
        fleet.fault_all(json!({"status": 404})).await;
        fleet.fault(current, json!({})).await;
        fleet.operator().purge(&[id]).await;
        let fetches = fleet.fetches(&id).await;
        check_get(&fleet, &url, &body).await;
        assert!(fleet.fetches(&id).await > fetches);
    }
}

#[tokio::test]
async fn health_probes_accept_a_cached_404_an_ignored_range_and_a_missing_route() {
    let body = bytes(3, 5_000);
    let (fleet, _) = uploads::fleet(|topology| {
        topology.regions = 1;
        let id = blob_id(topology.encoding, std::slice::from_ref(&body)).unwrap();
        topology.control.health.known_blob = Some(id);
        topology.control.health.interval = Span::secs(600);
    })
    .await;
    for (n, no_byte_range) in [(0, false), (1, true)] {
        let faults =
            json!({"cache_404": true, "ignore_ranges": true, "no_byte_range": no_byte_range});
        fleet.fault(n, faults).await;
    }
    let (operator, names) = (fleet.operator(), ["aggregator-1", "aggregator-2"]);
    let missing = operator.probe(&names).await;
    assert_eq!(missing.iter().filter(|(_, probe)| probe.result != "ok").count(), 2, "{missing:?}");
    let id = fleet.store(body).await;
    let cached = fleet.client.get(&format!("{}/v1/blobs/{id}", fleet.aggregator(0))).await;
    assert_eq!(cached.status, StatusCode::NOT_FOUND);
    let probes = operator.probe(&names).await;
    assert!(probes.len() == 4 && probes.iter().all(|(_, it)| it.result == "ok"), "{probes:?}");
}

/// Starts a fleet whose edges read a blob of more than 2 MiB in slices of 1 MiB.
async fn fleet_with_slices(faults: Value) -> (Fleet, BlobId, Bytes) {
    let fleet = Fleet::single(|topology| {
        topology.edge.verify.max = ByteSize::mib(2);
        topology.edge.fetch.slice = ByteSize::mib(1);
    })
    .await;
    fleet.fault_all(faults).await;
    let body = bytes(4, 3 * MIB + 17);
    let id = fleet.store(body.clone()).await;
    (fleet, id, body)
}

#[tokio::test]
async fn an_edge_causes_one_whole_read_per_origin_to_learn_that_range_is_ignored() {
    let (fleet, ..) = fleet_with_slices(json!({"ignore_ranges": true})).await;
    for seed in 10..16 {
        let body = bytes(seed, 2 * MIB + 1);
        let url = fleet.edge(0, &format!("/cdn/{}", fleet.store(body.clone()).await));
        check_head(&fleet, &url, &body).await;
        check_range(&fleet, &url, &body, MIB - 5..MIB + 5).await;
    }
    assert!(whole_reads(&fleet).await <= 3);
    assert_no_faults(&fleet).await;
}

#[tokio::test]
async fn aggregators_without_the_byte_range_route_serve_slices() {
    for ignore_ranges in [false, true] {
        let faults = json!({"no_byte_range": true, "ignore_ranges": ignore_ranges});
        let (fleet, id, body) = fleet_with_slices(faults).await;
        let url = fleet.edge(0, &format!("/cdn/{id}"));
        check_range(&fleet, &url, &body, 2 * MIB - 5..2 * MIB + 5).await;
        check_get(&fleet, &url, &body).await;
        assert_eq!(whole_reads(&fleet).await > 0, ignore_ranges);
        assert_no_faults(&fleet).await;
    }
}

#[tokio::test]
async fn a_large_blob_is_read_whole_from_aggregators_that_serve_no_parts() {
    let fleet = Fleet::single(with_rows).await;
    // The delay lets the hashes arrive first, so that the fill tries to fetch rows.
    fleet.fault_all(json!({"no_byte_range": true, "ignore_ranges": true, "latency_ms": 300})).await;
    let body = bytes(5, 17 * MIB);
    let id = fleet.store(body.clone()).await;
    check_get(&fleet, &fleet.edge(0, &format!("/cdn/{id}")), &body).await;
    assert!(whole_reads(&fleet).await <= 3);
    assert_no_faults(&fleet).await;
}

#[tokio::test]
async fn a_dropped_download_resumes_at_an_aggregator_that_ignores_range() {
    let fleet = Fleet::single(|_| {}).await;
    // No aggregator sends the whole blob in one response.
    fleet.fault_all(json!({"ignore_ranges": true, "truncate_at": 2 * MIB})).await;
    let body = bytes(6, 3 * MIB);
    let id = fleet.store(body.clone()).await;
    check_get(&fleet, &fleet.edge(0, &format!("/cdn/{id}")), &body).await;
}

#[tokio::test]
async fn objects_resolve_although_proxies_weaken_or_drop_the_etag() {
    let fleet = Fleet::single(|topology| topology.edge.fetch.tries = 2).await;
    fleet.fault_all(json!({"weak_etag": true, "ignore_ranges": true})).await;
    fleet.fault(0, json!({"drop_etag": true})).await;
    for seed in 0..12 {
        let (url, body) = (format!("{}/v1/blobs", fleet.publisher()), bytes(seed, 100));
        let stored = fleet.client.request(Method::PUT, &url).body(body.clone()).send().await.json();
        let object = stored["newlyCreated"]["blobObject"]["id"].as_str().unwrap();
        check_get(&fleet, &fleet.edge(0, &format!("/v1/blobs/by-object-id/{object}")), &body).await;
        assert_no_faults(&fleet).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn slow_cold_reads_of_a_large_blob_trigger_no_recovery_from_storage_nodes() {
    let fleet = Fleet::single(with_rows).await;
    fleet.fault_all(json!({"latency_ms": 2_300})).await;
    // An edge in service has measured its origins.
    let small = fleet.store(bytes(7, 100)).await;
    assert_eq!(fleet.get(&format!("/cdn/{small}")).await.status, StatusCode::OK);
    let body = bytes(8, 17 * MIB);
    let id = fleet.store(body.clone()).await;
    check_get(&fleet, &fleet.edge(0, &format!("/cdn/{id}")), &body).await;
    let fetches = fleet.fetches(&id).await;
    assert!((4..=12).contains(&fetches), "{fetches} requests; the blob is fetched in runs of rows");
    let nodes = &fleet.cluster.standin().unwrap().storage_node_urls;
    let requests = total(&fleet, nodes.iter().map(ToString::to_string), "requests").await;
    assert!(requests <= 6, "{requests} requests; the metadata of two blobs takes at most 6");
}
