//! Walrus Sites, from the simulated chain to the viewer.

#[path = "walrus_sites/content.rs"]
mod content;
#[path = "walrus_sites/deleted_blobs.rs"]
mod deleted_blobs;
#[path = "walrus_sites/full_nodes.rs"]
mod full_nodes;
#[path = "walrus_sites/limits.rs"]
mod limits;
#[path = "walrus_sites/names.rs"]
mod names;
#[path = "walrus_sites/operations.rs"]
mod operations;
#[path = "walrus_sites/replicas.rs"]
mod replicas;
#[path = "walrus_sites/routing.rs"]
mod routing;
#[path = "walrus_sites/updates.rs"]
mod updates;

use std::time::Duration;

use futures_util::future::join_all;
use http::StatusCode;
use wcdn_dev::standin::{
    full_node::{FullNode, FullNodeFaults, Method},
    sites::{SiteDefinition, SiteFile},
};
use wcdn_proto::ObjectId;
use wcdn_tests::{Fleet, client::Reply, eventually, sites};

/// The hosts of the example sites, by SuiNS name.
const DOCS_HOST: &str = "docs.wal.localhost";
const APP_HOST: &str = "app.docs.wal.localhost";

/// Returns an object ID that the examples do not use.
const fn object(n: u8) -> ObjectId {
    ObjectId::from_bytes([0x60 + n; 32])
}

/// Returns a site that has only a home page.
fn one_page(content: &str) -> SiteDefinition {
    SiteDefinition::new("one page").with_file(SiteFile::new("/index.html", content.to_owned()))
}

fn full_node(fleet: &Fleet, n: usize) -> &FullNode {
    &fleet.cluster.standin().unwrap().full_nodes[n]
}

/// Returns the faults of a full node whose proxy fails every call with `status`.
fn failing_with(status: StatusCode) -> FullNodeFaults {
    FullNodeFaults { status: Some(status), ..FullNodeFaults::default() }
}

/// Returns the faults of a load balancer whose replicas are this many milliseconds behind.
fn lagging_by(lags_ms: &[u64]) -> FullNodeFaults {
    let replica_lags = lags_ms.iter().copied().map(Duration::from_millis).collect();
    FullNodeFaults { replica_lags, ..FullNodeFaults::default() }
}

/// Waits until a full node has received `count` more calls to `method`.
async fn wait_for_calls(node: &FullNode, method: Method, count: u64) {
    let target = node.calls(method) + count;
    eventually(&format!("{method:?} is called"), async || node.calls(method) >= target).await;
}

fn text(reply: &Reply) -> &str {
    std::str::from_utf8(&reply.body).unwrap()
}

/// Requests a page from every edge, as a browser does.
async fn get_from_each_edge(fleet: &Fleet, host: &str, path: &str) -> Vec<Reply> {
    let get = |edge| sites::request(fleet, edge, host, path).header("accept", "text/html").send();
    join_all((0..fleet.cluster.edges().len()).map(get)).await
}

/// Asserts that every edge serves `content` with status 200, and returns the last response.
async fn assert_serves(fleet: &Fleet, host: &str, path: &str, content: &str) -> Reply {
    let mut replies = get_from_each_edge(fleet, host, path).await;
    for reply in &replies {
        assert_eq!((reply.status.as_u16(), text(reply)), (200, content), "{host}{path}");
    }
    replies.pop().unwrap()
}

/// Asserts that every edge returns its own HTML error page with `status`, and that the page contains `cause`.
async fn assert_error_page(fleet: &Fleet, host: &str, path: &str, status: u16, cause: &str) {
    for reply in get_from_each_edge(fleet, host, path).await {
        assert_eq!(reply.status, status, "{host}{path}: {reply:?}");
        assert!(reply.header("content-type").starts_with("text/html"), "{host}{path}: {reply:?}");
        assert!(text(&reply).contains(cause), "{host}{path} lacks {cause:?}: {reply:?}");
    }
}

/// Waits until the home page has `status` and contains `content` on every edge.
async fn wait_for_home_page(fleet: &Fleet, host: &str, status: u16, content: &str) {
    eventually(&format!("{host} returns {status} with {content:?}"), async || {
        let replies = get_from_each_edge(fleet, host, "/").await;
        replies.iter().all(|reply| reply.status == status && text(reply).contains(content))
    })
    .await;
}
