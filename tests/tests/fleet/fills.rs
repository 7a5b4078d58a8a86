//! One fetch for many viewers, and what becomes of it when they leave.

use futures_util::future::join_all;
use http::{Method, StatusCode};
use http_body_util::BodyExt;
use serde_json::json;
use wcdn_proto::{ByteSize, Span};
use wcdn_tests::{Fleet, bytes, client::Reply, eventually, relay::Relay};
use wcdn_walrus::Encoding;

/// Cancels a request once its fill has started, and then releases the held origin requests.
async fn cancel_during_fill(relays: &[Relay], request: impl Future<Output = Reply>) {
    let started = eventually("the edge connects to an origin", || async {
        relays.iter().any(|relay| relay.clients() > 0)
    });
    tokio::select! {
        reply = request => panic!("the edge responded without an origin: {reply:?}"),
        () = started => {}
    }
    relays.iter().for_each(Relay::heal);
}

#[tokio::test]
async fn a_herd_after_one_blob_costs_one_fetch() {
    let fleet = Fleet::single(|_| {}).await;
    let body = bytes(1, 200_000);
    let id = fleet.store(body.clone()).await;
    fleet.fault_all(json!({"latency_ms": 200})).await;
    let url = fleet.edge(0, &format!("/cdn/{id}"));
    let herd = (0..100).map(|_| fleet.client.get(&url));
    let relays = fleet.hold_origin_requests().await;
    let release = async {
        eventually("the whole herd is connected", || async {
            fleet.metric("wcdn_connections", "").await >= 100.0
        })
        .await;
        relays.iter().for_each(Relay::heal);
    };
    let (replies, ()) = tokio::join!(join_all(herd), release);
    assert!(replies.iter().all(|reply| reply.status == StatusCode::OK && reply.body == body));
    assert_eq!(fleet.fetches(&id).await, 1);
    let collapsed = |reply: &&Reply| reply.header("cache-status").contains("collapsed");
    assert_eq!(replies.iter().filter(collapsed).count(), 99);
}

#[tokio::test]
async fn a_large_blob_streams_verified_rows_before_it_is_complete() {
    let fleet = Fleet::single(|_| {}).await;
    let body = bytes(2, 3_000_000);
    let id = fleet.store(body.clone()).await;
    fleet.fault_all(json!({"stall_at": 2_000_000})).await;
    let url = fleet.edge(0, &format!("/cdn/{id}"));
    let (status, headers, mut rest) = fleet.client.request(Method::GET, &url).open().await.unwrap();
    assert_eq!(status, StatusCode::OK);
    assert_eq!(headers["content-length"], "3000000");
    assert_eq!(headers["cache-control"], "public, max-age=31536000, immutable");
    let mut came = 0;
    while came < 1_700_000 {
        let frame = rest.frame().await.unwrap().unwrap();
        came += frame.data_ref().unwrap().len();
    }
    assert!(came <= 2_000_000);
}

#[tokio::test]
async fn a_small_fill_survives_its_first_viewer() {
    let fleet = Fleet::single(|_| {}).await;
    let id = fleet.store(bytes(3, 100_000)).await;
    fleet.fault_all(json!({"latency_ms": 300})).await;
    let url = fleet.edge(0, &format!("/cdn/{id}"));
    let relays = fleet.hold_origin_requests().await;
    cancel_during_fill(&relays, fleet.client.get(&url)).await;
    eventually("the fill ends by itself", || async {
        fleet.metric("wcdn_fills_total", "result=\"filled\"").await == 1.0
    })
    .await;
    assert_eq!(fleet.get(&format!("/cdn/{id}")).await.header("x-cache"), "HIT");
    assert_eq!(fleet.fetches(&id).await, 1);
}

#[tokio::test]
async fn a_large_fill_that_nobody_waits_for_is_given_up() {
    let fleet = Fleet::single(|_| {}).await;
    let id = fleet.store(bytes(4, 6_000_000)).await;
    fleet.fault_all(json!({"stall_at": 1_500_000})).await;
    let url = fleet.edge(0, &format!("/cdn/{id}"));
    let (_, _, body) = fleet.client.request(Method::GET, &url).open().await.unwrap();
    assert_eq!(fleet.metric("wcdn_fills_in_flight", "").await, 1.0);
    drop(body);
    eventually("the fill is given up and its memory returned", || async {
        fleet.metric("wcdn_fills_total", "result=\"abandoned\"").await == 1.0
            && fleet.metric("wcdn_cache_bytes", "").await == 0.0
    })
    .await;
    assert_eq!(fleet.metric("wcdn_responses_cut_total", "").await, 1.0);
    assert_eq!(fleet.metric("wcdn_failed_transfers_total", "").await, 0.0);
}

#[tokio::test]
async fn a_cold_blob_that_is_read_range_by_range_is_fetched_once() {
    // What is proved as it comes leaves before its end.
    let fleet = Fleet::single(|topology| topology.encoding = Encoding::PUBLIC).await;
    let body = bytes(16, 6_000_000);
    let id = fleet.store(body.clone()).await;
    fleet.fault_all(json!({"stall_at": 3_000_000})).await;
    let url = fleet.edge(0, &format!("/cdn/{id}"));
    for start in (0..2_500_000).step_by(500_000) {
        let reply = fleet.client.range(&url, &format!("bytes={start}-{}", start + 499_999)).await;
        assert_eq!(reply.body, body.slice(start..start + 500_000));
    }
    assert_eq!(fleet.metric("wcdn_fills_total", "result=\"abandoned\"").await, 0.0);
}

#[tokio::test]
async fn a_large_fill_whose_viewer_left_before_it_began_is_given_up() {
    let fleet = Fleet::single(|_| {}).await;
    let id = fleet.store(bytes(14, 6_000_000)).await;
    fleet.fault_all(json!({"latency_ms": 200, "stall_at": 1_500_000})).await;
    let url = fleet.edge(0, &format!("/cdn/{id}"));
    let relays = fleet.hold_origin_requests().await;
    cancel_during_fill(&relays, fleet.client.get(&url)).await;
    eventually("the fill is given up", || async {
        fleet.metric("wcdn_fills_total", "result=\"abandoned\"").await == 1.0
    })
    .await;
}

#[tokio::test]
async fn a_look_at_the_length_of_a_large_blob_is_not_given_up() {
    let fleet = Fleet::single(|topology| topology.edge.fetch.idle_timeout = Span::secs(2)).await;
    let id = fleet.store(bytes(15, 6_000_000)).await;
    fleet.fault_all(json!({"latency_ms": 200, "stall_at": 0})).await;
    let url = fleet.edge(0, &format!("/cdn/{id}"));
    let relays = fleet.hold_origin_requests().await;
    cancel_during_fill(&relays, fleet.client.range(&url, "bytes=10-19")).await;
    eventually("an origin is asked", || async { fleet.fetches(&id).await >= 1 }).await;
    fleet.fault_all(json!({})).await;
    eventually("another one tells the length", || async {
        fleet.metric("wcdn_fills_total", "result=\"filled\"").await == 1.0
    })
    .await;
}

#[tokio::test]
async fn a_client_that_asks_for_much_and_leaves_does_not_empty_the_cache() {
    let fleet = Fleet::single(|topology| {
        topology.edge.cache.memory = ByteSize::mib(16);
        topology.edge.fetch.slice = ByteSize::mib(1);
    })
    .await;
    let known = join_all((0..46).map(|n| fleet.store(bytes(2_000 + n, 256 << 10)))).await;
    let known: Vec<String> = known.iter().map(|id| format!("/cdn/{id}")).collect();
    for path in &known {
        assert_eq!(fleet.get(path).await.status, StatusCode::OK);
    }
    let large = join_all((0..8).map(|n| fleet.store(bytes(3_000 + n, 1_900_000)))).await;
    // Slow instead of stalled: a stalled fill ends after a second, and a waiting request would take its share.
    fleet.fault_all(json!({"connection_mib_s": 0.2})).await;
    let urls: Vec<String> = large.iter().map(|id| fleet.edge(0, &format!("/cdn/{id}"))).collect();
    let opened = urls.iter().map(|url| fleet.client.request(Method::GET, url).open());
    let opened = join_all(opened).await;
    let begun = opened.iter().filter(|it| it.as_ref().unwrap().0 == StatusCode::OK).count();
    assert_eq!(begun, 3, "the others are told to come back");
    drop(opened);
    fleet.fault_all(json!({})).await;
    let mut hits = 0;
    for path in &known {
        hits += usize::from(fleet.get(path).await.header("x-cache") == "HIT");
    }
    assert!(hits >= 35, "{hits} of 46 are still there");
}

#[tokio::test]
async fn a_client_that_reads_a_little_of_many_blobs_does_not_empty_the_cache() {
    let fleet = Fleet::single(|topology| {
        // Enough rows to verify single slices.
        topology.encoding = Encoding::new(200).unwrap();
        topology.edge.cache.memory = ByteSize::mib(16);
        topology.edge.fetch.slice = ByteSize::mib(1);
    })
    .await;
    let known = join_all((0..46).map(|n| fleet.store(bytes(4_000 + n, 256 << 10)))).await;
    let known: Vec<String> = known.iter().map(|id| format!("/cdn/{id}")).collect();
    for path in &known {
        assert_eq!(fleet.get(path).await.status, StatusCode::OK);
    }
    let large = join_all((0..8).map(|n| fleet.store(bytes(5_000 + n, 1_900_000)))).await;
    fleet.fault_all(json!({"stall_at": 1_000_000})).await;
    let urls: Vec<String> = large.iter().map(|id| fleet.edge(0, &format!("/cdn/{id}"))).collect();
    let read = join_all(urls.iter().map(|url| fleet.client.range(url, "bytes=0-9"))).await;
    assert!(read.iter().any(|it| it.body.len() == 10), "{read:?}");
    fleet.fault_all(json!({})).await;
    let mut hits = 0;
    for path in &known {
        hits += usize::from(fleet.get(path).await.header("x-cache") == "HIT");
    }
    assert!(hits >= 35, "{hits} of 46 are still there");
}

#[tokio::test]
async fn a_viewer_that_leaves_does_not_hurt_the_others() {
    let fleet = Fleet::single(|_| {}).await;
    let body = bytes(5, 4_000_000);
    let id = fleet.store(body.clone()).await;
    fleet.fault_all(json!({"latency_ms": 100})).await;
    let url = fleet.edge(0, &format!("/cdn/{id}"));
    let leaving = async {
        let (_, _, body) = fleet.client.request(Method::GET, &url).open().await.unwrap();
        drop(body);
    };
    let (reply, ()) = tokio::join!(fleet.client.get(&url), leaving);
    assert!(reply.complete && reply.body == body);
    assert_eq!(fleet.fetches(&id).await, 1);
}

#[tokio::test]
async fn memory_stays_within_its_budget_in_a_storm_of_new_blobs() {
    const BUDGET: u64 = 16 << 20;
    let fleet = Fleet::single(|topology| {
        topology.edge.cache.memory = ByteSize::new(BUDGET);
        topology.edge.fetch.slice = ByteSize::mib(1);
        topology.edge.verify.wait = Span::secs(20);
    })
    .await;
    let bodies: Vec<_> = (0..120).map(|n| bytes(1_000 + n, 300_000)).collect();
    let ids = join_all(bodies.iter().map(|body| fleet.store(body.clone()))).await;
    let urls: Vec<String> = ids.iter().map(|id| fleet.edge(0, &format!("/cdn/{id}"))).collect();
    let (mut peak, mut shed) = (0.0_f64, 0);
    for (urls, bodies) in urls.chunks(10).zip(bodies.chunks(10)) {
        let replies = join_all(urls.iter().map(|url| fleet.client.get(url))).await;
        for (reply, body) in replies.iter().zip(bodies) {
            match reply.status {
                StatusCode::OK => assert_eq!(reply.body, *body),
                status => {
                    assert_eq!(status, StatusCode::SERVICE_UNAVAILABLE, "{reply:?}");
                    assert_eq!(reply.header("retry-after"), "1");
                    shed += 1;
                }
            }
        }
        peak = peak.max(fleet.metric("wcdn_cache_bytes", "").await);
    }
    assert!(peak <= BUDGET as f64, "{peak} bytes");
    assert!(peak > 0.5 * BUDGET as f64, "the budget is used: {peak} bytes");
    assert_eq!(shed, 0, "eviction makes room for a quarter of the budget");
}
