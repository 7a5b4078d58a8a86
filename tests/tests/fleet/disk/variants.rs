//! Compressed variants on the disk tier.

use bytes::Bytes;
use http::Method;
use wcdn_proto::ByteSize;
use wcdn_tests::{
    bytes,
    client::Reply,
    eventually, region,
    sites::{self, Deployer},
};

use super::DiskFleet;

const SITE: &str = "blog.localhost";

fn stylesheet() -> String {
    let rule = |n| format!(".column-{n} {{ margin: {}px; display: inline-block }}\n", n * 7 % 31);
    (0..40).map(rule).collect()
}

/// Repeats a request until its body is shorter than `limit`.
async fn shorter_than(limit: usize, get: impl AsyncFn() -> Reply) -> Reply {
    eventually("the variant is ready", async || get().await.body.len() < limit).await;
    get().await
}

async fn jobs(fleet: &DiskFleet, edge: usize) -> f64 {
    fleet.metric_of(edge, "wcdn_compression_jobs_total", "").await
}

#[track_caller]
fn assert_same(reply: &Reply, original: &Reply, source: &str) {
    assert_eq!((reply.header("x-source"), &reply.body), (source, &original.body));
    for name in ["etag", "content-type", "content-encoding", "vary"] {
        assert_eq!(reply.header(name), original.header(name), "{name}");
        assert_ne!(reply.header(name), "", "{name}");
    }
}

#[tokio::test]
async fn only_the_owner_stores_variants_and_it_restores_the_best_ones() {
    let mut fleet = DiskFleet::start(|topology| {
        region::reading_through_each_other(topology);
        topology.edge.cache.compress_by_id = true;
    })
    .await;
    region::know_each_other(&fleet).await;
    let text = stylesheet();
    let id = fleet.store(Bytes::from(text.clone())).await;
    let (owner, other) = (region::owners(&id)[0], region::owners(&id)[1]);
    let get = async |fleet: &DiskFleet, edge, coding: &str| {
        let request = fleet.client.request(Method::GET, &fleet.edge(edge, &format!("/cdn/{id}")));
        request.header("accept-encoding", coding).send().await
    };
    let fast = get(&fleet, other, "br").await;
    let gzip = get(&fleet, owner, "gzip").await;
    get(&fleet, owner, "br").await;
    fleet.wait_until_written(owner, 3).await;

    // A fast variant is restored, and is still recompressed once it is hot.
    fleet.restart(owner, |_| {}).await;
    assert_same(&get(&fleet, owner, "br").await, &fast, "disk");
    assert_eq!(jobs(&fleet, owner).await, 0.0);
    let best = shorter_than(fast.body.len(), async || get(&fleet, owner, "br").await).await;
    fleet.wait_until_written(owner, 4).await;

    // A request for the uncompressed body restores the variants too.
    fleet.restart(owner, |_| {}).await;
    assert_eq!(get(&fleet, owner, "identity").await.body, text);
    assert_same(&get(&fleet, owner, "gzip").await, &gzip, "memory");
    for _ in 0..20 {
        assert_same(&get(&fleet, owner, "br").await, &best, "memory");
    }
    assert_eq!(jobs(&fleet, owner).await, 0.0);
    assert_eq!(fleet.metric_of(owner, "wcdn_disk_records", "").await, 3.0);
    assert_eq!(fleet.metric_of(other, "wcdn_disk_records", "").await, 0.0);

    fleet.operator().purge(&[id]).await;
    assert_eq!(fleet.metric_of(owner, "wcdn_disk_records", "").await, 0.0);
    fleet.stop().await;
}

#[tokio::test]
async fn a_site_file_is_compressed_at_once_after_an_eviction_and_a_restart() {
    let mut fleet = DiskFleet::start(|topology| {
        sites::configure(topology);
        topology.edge.cache.memory = ByteSize::mib(16);
        topology.edge.fetch.slice = ByteSize::mib(1);
    })
    .await;
    let (deployer, text) = (Deployer { operator: fleet.operator() }, stylesheet());
    deployer.create_site("blog").await;
    deployer.deploy("blog", &[("index.html", "<!doctype html>"), ("a.css", &text)]).await;
    let get = async |fleet: &DiskFleet| {
        sites::request(fleet, 0, SITE, "/a.css").header("accept-encoding", "gzip").send().await
    };
    let original = get(&fleet).await;
    fleet.wait_until_written(0, 2).await;

    // Repeated requests keep the other blobs in memory for longer than the stylesheet.
    let mut ids = Vec::new();
    for seed in 0..10 {
        ids.push(fleet.store(bytes(seed, 1_900_000)).await);
    }
    for id in ids.iter().cycle().take(40) {
        fleet.client.get_into_memory(&fleet.edge(0, &format!("/cdn/{id}"))).await;
    }
    assert_same(&get(&fleet).await, &original, "disk");
    assert_eq!(jobs(&fleet, 0).await, 1.0);

    fleet.restart(0, |_| {}).await;
    assert_same(&get(&fleet).await, &original, "disk");
    assert_eq!(jobs(&fleet, 0).await, 0.0);
    fleet.stop().await;
}
