//! Redis in bad weather: viewers see none of it.

use std::cell::Cell;

use bytes::Bytes;
use futures_util::future::join_all;
use http::StatusCode;
use serde_json::json;
use wcdn_dev::Topology;
use wcdn_proto::{BlobId, Span};
use wcdn_tests::{
    Fleet, bytes,
    client::Reply,
    eventually,
    redis::{Redis, record_key, slice_key},
    signal::Signal,
};

/// Two nodes of each region before one Redis. There is one region by default.
async fn fleet(redis: &Redis, change: impl FnOnce(&mut Topology)) -> Fleet {
    Fleet::single(|topology| {
        topology.edges_per_region = 2;
        redis.serve(topology);
        change(topology);
    })
    .await
}

pub(super) async fn get(fleet: &Fleet, edge: usize, id: &BlobId) -> Reply {
    fleet.client.get(&fleet.edge(edge, &format!("/cdn/{id}"))).await
}

async fn shared(fleet: &Fleet, redis: &Redis, seed: u64, length: usize) -> BlobId {
    let id = fleet.store(bytes(seed, length)).await;
    assert_eq!(get(fleet, 0, &id).await.body, bytes(seed, length));
    eventually("the region has the blob", || redis.has(&id)).await;
    id
}

/// Fresh blobs and known ones are all served right.
async fn all_is_served(
    fleet: &Fleet,
    known: &BlobId,
    known_body: &Bytes,
    seeds: std::ops::Range<u64>,
) {
    for seed in seeds {
        let id = fleet.store(bytes(seed, 20_000)).await;
        let miss = get(fleet, 0, &id).await;
        assert_eq!((miss.status, &miss.body), (StatusCode::OK, &bytes(seed, 20_000)));
        assert!(miss.header("cache-status").ends_with("detail=full"));
        let hit = get(fleet, 0, known).await;
        assert_eq!((hit.status, hit.header("x-source")), (StatusCode::OK, "memory"));
        assert_eq!(&hit.body, known_body);
    }
}

/// Requests new blobs until one reaches Redis. After a failed write, the edge skips writes for a while.
async fn wait_until_writes_resume(fleet: &Fleet, redis: &Redis) {
    let (mut seed, last) = (1_000, Cell::new(None));
    eventually("blobs are shared again", || {
        seed += 1;
        let last = &last;
        async move {
            let is_shared = match last.take() {
                Some(id) => redis.has(&id).await,
                None => false,
            };
            let id = fleet.store(bytes(seed, 10_000)).await;
            get(fleet, 0, &id).await;
            last.set(Some(id));
            is_shared
        }
    })
    .await;
}

pub(super) const AVAILABLE: &str = "wcdn_redis_available";

#[tokio::test]
async fn a_killed_redis_is_missed_by_nobody_and_used_again_when_it_is_back() {
    let mut redis = Redis::start().await;
    let fleet = fleet(&redis, |_| {}).await;
    let id = shared(&fleet, &redis, 1, 10_000).await;
    redis.kill();
    all_is_served(&fleet, &id, &bytes(1, 10_000), 100..110).await;
    assert_eq!(fleet.metric(AVAILABLE, "").await, 0.0);
    redis.restart().await;
    eventually("redis is used again", || async { fleet.metric(AVAILABLE, "").await == 1.0 }).await;
    shared(&fleet, &redis, 2, 10_000).await;
}

#[tokio::test]
async fn a_redis_that_was_never_there_is_no_reason_not_to_serve() {
    let mut redis = Redis::start().await;
    redis.kill();
    let fleet = fleet(&redis, |_| {}).await;
    let id = fleet.store(bytes(1, 10_000)).await;
    get(&fleet, 0, &id).await;
    all_is_served(&fleet, &id, &bytes(1, 10_000), 100..105).await;
    let ready = fleet.client.get(&format!("{}/readyz", fleet.cluster.edges()[0].admin_url)).await;
    assert_eq!(ready.status, StatusCode::OK);
}

#[tokio::test]
async fn a_hung_redis_costs_two_deadlines_and_is_then_left_alone() {
    let redis = Redis::start().await;
    let fleet = fleet(&redis, |topology| topology.edge.redis.timeout = Span::secs(2)).await;
    let id = shared(&fleet, &redis, 1, 10_000).await;
    redis.signal(Signal::Stop);
    all_is_served(&fleet, &id, &bytes(1, 10_000), 100..130).await;
    let outages = "operation=\"get\",result=\"outage\"";
    assert_eq!(fleet.metric("wcdn_redis_operations_total", outages).await, 2.0);
    let closed = "operation=\"get\",result=\"closed\"";
    assert_eq!(fleet.metric("wcdn_redis_operations_total", closed).await, 28.0);
    redis.signal(Signal::Continue);
    eventually("redis is used again", || async { fleet.metric(AVAILABLE, "").await == 1.0 }).await;
    wait_until_writes_resume(&fleet, &redis).await;
    let again = shared(&fleet, &redis, 2, 10_000).await;
    assert_eq!(get(&fleet, 1, &again).await.header("x-source"), "redis");
}

#[tokio::test]
async fn a_redis_that_became_a_copy_is_connected_to_anew() {
    let redis = Redis::start().await;
    let fleet = fleet(&redis, |it| it.regions = 3).await;
    shared(&fleet, &redis, 1, 10_000).await;
    let connections = async || {
        let told: String = redis.ask(redis::cmd("INFO").arg("stats")).await;
        let line = told.lines().find_map(|line| line.strip_prefix("total_connections_received:"));
        line.expect("it counts them").parse::<u64>().unwrap()
    };
    let role = async |of: &str, port: &str| {
        redis.ask::<()>(redis::cmd("REPLICAOF").arg(of).arg(port)).await;
    };
    role("127.0.0.1", "1").await;
    let before = connections().await;
    let id = fleet.store(bytes(2, 10_000)).await;
    assert_eq!(get(&fleet, 0, &id).await.body, bytes(2, 10_000));
    // Each question is a connection of its own.
    let mut asked = 0;
    eventually("whoever may write is looked for", || {
        asked += 1;
        let limit = before + asked + 2;
        let connections = connections();
        async move { connections.await > limit }
    })
    .await;
    role("NO", "ONE").await;
    wait_until_writes_resume(&fleet, &redis).await;
}

#[tokio::test]
async fn a_crowd_that_waits_for_its_turn_at_redis_takes_no_room() {
    const CROWD: u64 = 25;
    let redis = Redis::start().await;
    let fleet = fleet(&redis, |topology| topology.edge.redis.timeout = Span::secs(10)).await;
    let ids = join_all((0..CROWD).map(|seed| fleet.store(bytes(seed, 1_000)))).await;
    redis.signal(Signal::Stop);
    let crowd = join_all(ids.iter().map(|id| get(&fleet, 0, id)));
    let looking = async {
        eventually("all ask", || async {
            fleet.metric("wcdn_fills_in_flight", "").await == CROWD as f64
        })
        .await;
        let held = fleet.metric("wcdn_cache_bytes", "").await;
        redis.signal(Signal::Continue);
        held
    };
    let (replies, held) = tokio::join!(crowd, looking);
    assert!(replies.iter().all(|reply| reply.status == StatusCode::OK));
    assert!(held < f64::from(10 << 20), "{held} bytes for eight that ask at once");
}

#[tokio::test]
async fn a_redis_without_memory_is_read_and_not_waited_for() {
    let redis = Redis::with(&["--maxmemory", "3mb", "--maxmemory-policy", "noeviction"]).await;
    let fleet = fleet(&redis, |_| {}).await;
    let id = shared(&fleet, &redis, 1, 10_000).await;
    redis.ask::<()>(redis::cmd("CONFIG").arg("SET").arg("maxmemory").arg("1")).await;
    all_is_served(&fleet, &id, &bytes(1, 10_000), 100..110).await;
    eventually("writes are refused", || async {
        let refused = "operation=\"set\",result=\"refused\"";
        fleet.metric("wcdn_redis_operations_total", refused).await >= 10.0
    })
    .await;
    assert_eq!(fleet.metric(AVAILABLE, "").await, 1.0, "it can still be read");
    assert_eq!(get(&fleet, 1, &id).await.header("x-source"), "redis");
}

#[tokio::test]
async fn wrong_data_at_a_key_is_not_served() {
    let redis = Redis::start().await;
    let fleet = fleet(&redis, |it| it.regions = 3).await;
    let body = bytes(1, 2_500_000);
    let id = shared(&fleet, &redis, 1, body.len()).await;
    let record = redis.get(&record_key(&id)).await.unwrap();
    let first = redis.get(&slice_key(&id, 0)).await.unwrap();
    let mut swapped = first.to_vec();
    swapped[77] ^= 1;
    let mut forged = record.to_vec();
    forged[2] ^= 1;
    let wrong: [(String, Vec<u8>); 6] = [
        (record_key(&id), forged),
        (record_key(&id), Vec::new()),
        (record_key(&id), vec![9; 4_000_000]),
        (slice_key(&id, 0), swapped),
        (slice_key(&id, 0), first[1..].to_vec()),
        (slice_key(&id, 0), Vec::new()),
    ];
    for (edge, (key, value)) in (1..).zip(wrong) {
        redis.set(&record_key(&id), &record).await;
        redis.set(&slice_key(&id, 0), &first).await;
        redis.set(&key, &value).await;
        let edge = edge % 6;
        let reply = get(&fleet, edge, &id).await;
        assert!(reply.complete && reply.body == body, "{key}");
        if edge > 0 {
            assert_eq!(reply.header("x-source"), "walrus", "{key}");
            eventually("the right bytes are written over it", || async {
                fleet.metric_of(edge, "wcdn_redis_operations_total", "result=\"stored\"").await
                    == 1.0
            })
            .await;
        }
    }
}

#[tokio::test]
async fn another_type_at_a_key_is_a_miss_and_is_written_over() {
    let redis = Redis::start().await;
    let fleet = fleet(&redis, |_| {}).await;
    let body = bytes(1, 30_000);
    let id = fleet.store(body.clone()).await;
    redis.ask::<()>(redis::cmd("RPUSH").arg(record_key(&id)).arg("x")).await;
    redis.ask::<()>(redis::cmd("HSET").arg(slice_key(&id, 0)).arg("x").arg("y")).await;
    let reply = get(&fleet, 0, &id).await;
    assert_eq!((reply.status, &reply.body), (StatusCode::OK, &body));
    eventually("the record is written over", || async {
        let kind: String = redis.ask(redis::cmd("TYPE").arg(record_key(&id))).await;
        kind == "string"
    })
    .await;
    assert_eq!(fleet.metric(AVAILABLE, "").await, 1.0);
    let other = get(&fleet, 1, &id).await;
    assert_eq!((other.header("x-source"), &other.body), ("redis", &body));
}

#[tokio::test]
async fn a_blob_that_is_evicted_while_it_is_read_goes_on_from_an_origin() {
    let redis = Redis::start().await;
    let fleet = fleet(&redis, |_| {}).await;
    let body = bytes(1, 3_300_000);
    let id = shared(&fleet, &redis, 1, body.len()).await;
    redis.ask::<()>(redis::cmd("DEL").arg(slice_key(&id, 2))).await;
    let reply = get(&fleet, 1, &id).await;
    assert!(reply.complete && reply.body == body);
    let fetched = fleet.metric_of(1, "wcdn_origin_bytes_total", "").await;
    assert_eq!(fetched, f64::from(1 << 20), "nothing but the slice that was gone");
    eventually("the fill ends", || async {
        fleet.metric_of(1, "wcdn_fills_in_flight", "").await == 0.0
    })
    .await;
    let again = get(&fleet, 1, &id).await;
    assert_eq!(again.header("cache-status"), "\"us-west-2\"; hit; detail=attested");
    eventually("what was gone is given back", || async {
        redis.get(&slice_key(&id, 2)).await.is_some()
    })
    .await;
}

#[tokio::test]
async fn a_liar_is_found_out_by_the_digest_of_the_slice_that_was_gone() {
    let redis = Redis::start().await;
    let fleet = fleet(&redis, |_| {}).await;
    for bad in 0..3 {
        let seed = 50 + bad as u64;
        let body = bytes(seed, 3_300_000);
        let id = shared(&fleet, &redis, seed, body.len()).await;
        redis.ask::<()>(redis::cmd("DEL").arg(slice_key(&id, 1))).await;
        fleet.fault(bad, json!({"corrupt": true})).await;
        let reply = get(&fleet, 1, &id).await;
        assert!(reply.complete && reply.body == body, "the others are honest");
        fleet.fault(bad, json!({})).await;
    }
}

#[tokio::test]
async fn what_a_liar_adds_to_an_evicted_blob_reaches_nobody() {
    let redis = Redis::start().await;
    let fleet = fleet(&redis, |_| {}).await;
    let body = bytes(1, 3_300_000);
    let id = shared(&fleet, &redis, 1, body.len()).await;
    redis.ask::<()>(redis::cmd("DEL").arg(slice_key(&id, 2))).await;
    fleet.fault_all(json!({"corrupt": true})).await;
    let reply = get(&fleet, 1, &id).await;
    assert!(!reply.complete && reply.body.len() <= 2 << 20);
    assert_eq!(reply.body, body.slice(..reply.body.len()));
    fleet.fault_all(json!({})).await;
    let again = get(&fleet, 1, &id).await;
    assert!(again.complete && again.body == body);
}

#[tokio::test]
async fn a_redis_that_comes_back_with_older_data_is_as_good() {
    let redis = Redis::start().await;
    let fleet = fleet(&redis, |it| it.regions = 2).await;
    let id = shared(&fleet, &redis, 1, 1_500_000).await;
    let mut old = Vec::new();
    for key in [record_key(&id), slice_key(&id, 0), slice_key(&id, 1)] {
        old.push((key.clone(), redis.get(&key).await.unwrap()));
    }
    redis.ask::<()>(&redis::cmd("FLUSHALL")).await;
    let newer = shared(&fleet, &redis, 2, 10_000).await;
    for (key, value) in &old {
        redis.set(key, value).await;
    }
    redis.ask::<()>(redis::cmd("DEL").arg(record_key(&newer))).await;
    for edge in 1..4 {
        assert_eq!(get(&fleet, edge, &id).await.body, bytes(1, 1_500_000));
        assert_eq!(get(&fleet, edge, &newer).await.body, bytes(2, 10_000));
    }
}
