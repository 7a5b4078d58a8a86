//! Latency profiles, rate limits and traffic counters. Times are measured on a paused clock.

use std::net::Ipv4Addr;

use futures_util::future::join_all;
use serde_json::json;
use tokio::time::{Instant, pause, timeout};

use super::*;
use crate::{Topology, latency::Outage};

const MIB: usize = 1 << 20;

/// Returns the time that `work` takes, in tenths of a second.
async fn tenths<T>(work: impl Future<Output = T>) -> u128 {
    let started = Instant::now();
    work.await;
    (started.elapsed().as_millis() + 50) / 100
}

async fn stats(daemon: &BaseUrl) -> Value {
    serde_json::from_slice(&get(daemon, "/_stats", "").await.1).unwrap()
}

#[tokio::test]
async fn faults_add_to_the_profile_and_clearing_them_keeps_it() {
    let walrus = walrus(|_| {}).await;
    let path = format!("/v1/blobs/{}", walrus.store(vec![b'x'; 2 * MIB]).await);
    walrus.standin.set_latency(Latency { aggregator_hit: None, ..Latency::MAINNET });
    pause();
    let read = || tenths(get(walrus.reads_from(), &path, ""));
    assert_eq!(read().await, 23 + 5);
    assert_eq!(tokio::join!(read(), read()), (28, 28), "each connection has its own limit");
    walrus.fault(json!({"corrupt": true})).await;
    assert_eq!(read().await, 23 + 5);
    walrus.fault(json!({"latency_ms": 1_000, "connection_mib_s": 2})).await;
    assert_eq!(read().await, 23 + 10 + 10);
    ask(walrus.reads_from(), "DELETE", "/_faults", "").await;
    assert_eq!(read().await, 23 + 5);
}

#[tokio::test]
async fn the_publisher_is_slow_except_while_seeding() {
    let walrus = walrus(|_| {}).await;
    walrus.standin.set_latency(Latency::MAINNET);
    pause();
    let store = |blob| tenths(ask(&walrus.standin.publisher_url, "PUT", "/v1/blobs", blob));
    assert_eq!(walrus.standin.with_instant_publisher(store("seed")).await, 0);
    assert_eq!(store("upload").await, 200);
}

#[tokio::test]
async fn sixteen_percent_of_storage_nodes_are_down_and_the_silent_ones_break_ranges() {
    let latency = Latency::MAINNET.with_instant_publisher();
    let topology = Topology { latency, ..Topology::for_tests() };
    let starting = crate::walrus::start(&topology, Ipv4Addr::LOCALHOST.into(), Default::default());
    let standin = starting.await.unwrap();
    let publisher =
        Publisher::new(HttpClient::new(HttpOptions::default()), standin.publisher_url.clone());
    let stored = publisher.store(vec![b'x'; 10_000].into(), StoreOptions::default()).await;
    let blob = format!("/v1/blobs/{}", stored.unwrap().blob_id());
    let metadata = format!("{blob}/metadata");
    pause();
    let replies = join_all(standin.storage_node_urls.iter().map(async |node| {
        let reply = timeout(Duration::from_secs(3_600), ask(node, "GET", &metadata, "")).await;
        reply.ok().map(|reply| reply.starts_with("HTTP/1.1 200"))
    }))
    .await;
    let count = |outcome| replies.iter().filter(|reply| **reply == outcome).count();
    assert_eq!([Some(true), Some(false), None].map(count), [21, 2, 2], "served, refused, hung");
    assert_eq!(tenths(get(&standin.storage_node_urls[0], &metadata, "")).await, 3);
    let aggregator = &standin.aggregator_urls[0];
    assert_eq!(get(aggregator, &blob, "bytes=0-9999").await.0, 500);
    assert_eq!(get(aggregator, &blob, "").await.0, 200);
    standin.set_latency(latency.with_silent_percent(0));
    assert_eq!(get(aggregator, &blob, "bytes=0-9999").await.0, 206);
}

#[tokio::test]
async fn stats_count_sent_bytes_and_open_requests() {
    let walrus = walrus(|_| {}).await;
    let id = walrus.store(vec![b'x'; MIB]).await;
    let counters = async || {
        let stats = stats(walrus.reads_from()).await;
        ["body_bytes", "in_flight"].map(|name| stats[name].as_u64().unwrap())
    };
    get(walrus.reads_from(), &format!("/v1/blobs/{id}"), "bytes=0-99").await;
    assert_eq!(counters().await, [100, 0]);

    // At this rate, only the chunk that comes with the headers is ever sent.
    walrus.fault(json!({"connection_mib_s": 1e-300})).await;
    let mut response = walrus.aggregator.blob(&id).await.unwrap();
    assert_eq!(response.total(), MIB as u64);
    assert!(response.chunk().await.unwrap().is_some());
    assert_eq!(counters().await, [100 + (64 << 10), 1]);
    drop(response);
    let closed = async { while counters().await != [100 + (64 << 10), 0] {} };
    timeout(Duration::from_secs(60), closed).await.unwrap();
}

#[test]
fn the_profile_name_sets_the_share_of_silent_nodes() {
    for percent in (0..=32).step_by(4) {
        let latency: Latency = format!("mainnet:silent={percent}").parse().unwrap();
        let silent = (0..25).filter(|node| latency.outage(*node) == Some(Outage::Hang));
        assert_eq!(silent.count() * 4, percent);
    }
    for percent in ["", "3", "36"] {
        assert!(format!("mainnet:silent={percent}").parse::<Latency>().is_err());
    }
}

#[tokio::test]
async fn an_aggregator_caches_successful_responses_by_url() {
    let walrus = walrus(|_| {}).await;
    let aggregator = walrus.reads_from();
    let blob = format!("/v1/blobs/{}", walrus.store("0123456789").await);
    let range = format!("{blob}/byte-range?start=2&length=3");
    let invalid = format!("{blob}/byte-range?start=2&length=30");
    walrus.standin.set_latency(Latency::MAINNET);
    pause();
    exchange(aggregator, "GET", &blob, "cache-control: no-store\r\n", "").await;
    for (path, repeated) in [(&blob, 0), (&range, 0), (&invalid, 23)] {
        assert_eq!(tenths(get(aggregator, path, "")).await, 23, "{path}");
        assert_eq!(tenths(get(aggregator, path, "")).await, repeated, "{path}");
    }
    assert_eq!(get(aggregator, &range, "").await, (200, b"234".to_vec()));
    assert_eq!(stats(aggregator).await["cache_hits"], 3);
    ask(aggregator, "DELETE", "/_cache", "").await;
    assert_eq!(tenths(get(aggregator, &blob, "")).await, 23);
}
