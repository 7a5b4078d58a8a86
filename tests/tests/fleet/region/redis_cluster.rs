//! A Redis Cluster in bad weather, under load: viewers see none of it.

use std::sync::{
    Arc,
    atomic::{AtomicBool, AtomicU64, Ordering::SeqCst},
};

use bytes::Bytes;
use http::StatusCode;
use tokio_util::task::TaskTracker;
use wcdn_proto::BlobId;
use wcdn_tests::{Fleet, bytes, eventually, redis::RedisCluster};

use crate::weather_redis::{AVAILABLE, get};

/// Viewers that ask for known and fresh blobs until told to stop; counts what was not right.
struct Load {
    stop: Arc<AtomicBool>,
    served: Arc<AtomicU64>,
    viewers: Vec<tokio::task::JoinHandle<()>>,
}

impl Load {
    fn begin(fleet: &Arc<Fleet>, known: Vec<(BlobId, Bytes)>) -> Self {
        let (stop, served) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicU64::new(0)));
        let known = Arc::new(known);
        let tasks = TaskTracker::new();
        let viewers = (0..6u64).map(|viewer| {
            let (fleet, known) = (Arc::clone(fleet), Arc::clone(&known));
            let (stop, served) = (Arc::clone(&stop), Arc::clone(&served));
            tasks.spawn(async move {
                for round in 0u64.. {
                    if stop.load(SeqCst) {
                        return;
                    }
                    let edge = usize::try_from((viewer + round) % 6).unwrap();
                    let fresh = bytes(1_000_000 + viewer * 10_000 + round, 9_000);
                    let id = fleet.store(fresh.clone()).await;
                    let (old, body) = &known[usize::try_from(round).unwrap() % known.len()];
                    for (id, body) in [(&id, &fresh), (old, body)] {
                        let reply = get(&fleet, edge, id).await;
                        assert_eq!(reply.status, StatusCode::OK, "{reply:?}");
                        assert!(reply.complete && reply.body == body, "{id}");
                        served.fetch_add(1, SeqCst);
                    }
                }
            })
        });
        let viewers = viewers.collect();
        Self { stop, served, viewers }
    }

    /// Waits until viewers were served `more` times.
    async fn serves(&self, more: u64) {
        let until = self.served.load(SeqCst) + more;
        eventually("viewers are served", || async { self.served.load(SeqCst) >= until }).await;
    }

    /// Ends it; a viewer that got something wrong fails the test here.
    async fn end(self) {
        self.stop.store(true, SeqCst);
        for viewer in self.viewers {
            viewer.await.expect("every viewer got what it asked for");
        }
    }
}

async fn before_cluster(cluster: &RedisCluster) -> (Arc<Fleet>, Load) {
    let fleet = Fleet::with(|topology| {
        topology.edges_per_region = 2;
        cluster.serve(topology);
    })
    .await;
    let fleet = Arc::new(fleet);
    let mut known = Vec::new();
    for seed in 0..20 {
        let body = bytes(seed, 40_000);
        let id = fleet.store(body.clone()).await;
        assert_eq!(get(&fleet, 0, &id).await.body, body);
        known.push((id, body));
    }
    eventually("the cluster is used", || async {
        fleet.metric("wcdn_redis_operations_total", "result=\"stored\"").await >= 15.0
    })
    .await;
    let load = Load::begin(&fleet, known);
    (fleet, load)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_master_of_a_cluster_that_fails_under_load_is_replaced_unseen() {
    let mut cluster = RedisCluster::start().await;
    let (fleet, load) = before_cluster(&cluster).await;
    load.serves(50).await;
    let master = cluster.masters()[0];
    cluster.kill(master);
    load.serves(50).await;
    eventually("a replica is promoted", || async { cluster.masters().len() == 3 }).await;
    eventually("all of it is used again", || async { fleet.metric(AVAILABLE, "").await == 1.0 })
        .await;
    load.serves(50).await;
    load.end().await;
    let again = fleet.store(bytes(77, 5_000)).await;
    get(&fleet, 0, &again).await;
    eventually("what is new is shared again", || async {
        get(&fleet, 1, &again).await.header("x-source") != "walrus"
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn slots_that_move_between_masters_under_load_are_followed() {
    Box::pin(reshard_under_load(500, 150)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_two_thousand_slots_that_move_between_masters_under_load_are_followed() {
    Box::pin(reshard_under_load(2_000, 50)).await;
}

/// Moves `slots` slots, and then waits for `responses` more responses. With fewer slots, it takes more requests to reach
/// one that has moved.
async fn reshard_under_load(slots: usize, responses: u64) {
    let cluster = RedisCluster::start().await;
    let (fleet, load) = before_cluster(&cluster).await;
    load.serves(30).await;
    let masters = cluster.masters();
    cluster.reshard(masters[0], masters[1], slots).await;
    load.serves(responses).await;
    load.end().await;
    eventually("all of it is used", || async { fleet.metric(AVAILABLE, "").await == 1.0 }).await;
}
