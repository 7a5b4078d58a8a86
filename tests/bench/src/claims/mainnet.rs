//! Cold reads with the mainnet latency profile. The simulator, the edges and the clients run in this process.
//!
//! The edges have no Redis, peers or preloading, and each edge reads a blob only once. It therefore has none of the blob's
//! bytes or hashes, and does not know its length. Aggregators' caches are emptied before each read through an edge, and
//! no direct read is a cache hit.

pub(crate) mod reads;
pub(crate) mod silent_nodes;
pub(crate) mod site;
pub(crate) mod video;

use std::time::Duration;

use anyhow::ensure;
use futures_util::future::join_all;
use http::{HeaderMap, Method};
use tokio::time::{sleep, timeout};
use wcdn_dev::{Latency, Topology};
use wcdn_tests::{Fleet, bytes, client::Reply};
use wcdn_walrus::{BlobId, Encoding};

use crate::figures::{Figures, Rounds, Unit};

/// Size of an unrelated blob that each edge reads first, so that it has measured its origins like an edge in service.
const WARM_UP_BYTES: usize = 8 << 20;

/// Maximum wait for the requests that an edge continues after its viewer has left.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);

/// Starts a control plane and at least `edges` edges. The publisher is instant, because it only stores the test data.
async fn start(aggregators: u16, edges: u16) -> Fleet {
    start_with(aggregators, edges, |_| {}).await
}

async fn start_with(aggregators: u16, edges: u16, change: impl FnOnce(&mut Topology)) -> Fleet {
    Fleet::with(|topology| {
        topology.latency = Latency::MAINNET.with_instant_publisher();
        (topology.encoding, topology.max_body) = (Encoding::PUBLIC, usize::MAX);
        (topology.aggregators, topology.edges_per_region) = (aggregators, edges.div_ceil(3));
        (topology.control_plane, topology.control.storing.preload) = (true, false);
        change(topology);
    })
    .await
}

/// Reads an unrelated blob through the first `edges` edges.
async fn warm_up(fleet: &Fleet, edges: u16) -> anyhow::Result<()> {
    let path = format!("/cdn/{}", fleet.store(bytes(u64::MAX, WARM_UP_BYTES)).await);
    let read = async |edge: u16| fleet.client.get(&fleet.edge(edge.into(), &path)).await;
    for reply in join_all((0..edges).map(read)).await {
        let is_complete = reply.status.is_success() && reply.complete;
        ensure!(is_complete, "the warm-up read failed, with status {}", reply.status);
    }
    wait_until_idle(fleet).await;
    Ok(())
}

async fn clear_aggregator_caches(fleet: &Fleet) {
    for url in fleet.cluster.standin().iter().flat_map(|simulator| &simulator.aggregator_urls) {
        let url = format!("http://{}/_cache", url.authority());
        fleet.client.request(Method::DELETE, &url).send().await;
    }
}

/// Has the simulator encode a blob before a timed read. It keeps the symbols of one blob; real nodes have them on disk.
async fn encode_symbols(fleet: &Fleet, id: &BlobId) {
    if let Some(simulator) = fleet.cluster.standin() {
        let node = simulator.storage_node_urls[0].authority();
        let route = "decodingSymbols?targetSlivers=0&targetType=primary";
        fleet.client.get(&format!("http://{node}/v1/blobs/{id}/{route}")).await;
    }
}

/// Reads from the first aggregator, without using or filling its cache.
async fn read_directly(fleet: &Fleet, path: &str) -> Reply {
    let url = format!("{}{path}", fleet.aggregator(0));
    fleet.client.request(Method::GET, &url).header("cache-control", "no-store").send().await
}

/// Returns the sum of a counter over all aggregators. `pointer` is a JSON pointer into `/_stats`.
async fn aggregator_stat(fleet: &Fleet, pointer: &str) -> f64 {
    let mut sum = 0.0;
    for url in fleet.cluster.standin().iter().flat_map(|simulator| &simulator.aggregator_urls) {
        let stats = fleet.client.get(&format!("http://{}/_stats", url.authority())).await.json();
        sum += stats.pointer(pointer).and_then(|count| count.as_f64()).unwrap_or(0.0);
    }
    sum
}

/// Waits until the aggregators have no open request, so that one read does not disturb the next.
async fn wait_until_idle(fleet: &Fleet) {
    let idle = async {
        while aggregator_stat(fleet, "/in_flight").await > 0.0 {
            sleep(Duration::from_millis(50)).await;
        }
    };
    if timeout(IDLE_TIMEOUT, idle).await.is_err() {
        eprintln!("the aggregators are still busy {IDLE_TIMEOUT:?} after the last read");
    }
}

/// Returns whether an edge reports that it verified a response itself.
fn is_verified(headers: &HeaderMap) -> bool {
    let status = headers.get("cache-status").and_then(|value| value.to_str().ok());
    status.is_some_and(|status| status.contains("detail=full"))
}

/// Adds the ratio of two medians of seconds, with an upper limit if it has one.
fn compare(figures: &mut Figures, what: &str, edge: &Rounds, direct: &Rounds, limit: Option<f64>) {
    let (edge, direct) = (edge.median(), direct.median());
    figures.result(what, edge / direct, limit, Unit::Times);
    figures.detail(format!("edge {edge:.2} s, aggregator {direct:.2} s"));
}
