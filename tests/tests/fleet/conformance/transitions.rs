//! Changes of state in the middle of a response.

use bytes::Bytes;
use http::Method;
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use serde_json::json;
use wcdn_proto::{ByteSize, Span};
use wcdn_tests::{bytes, client::Client};

use super::network::Network;

/// More than the edge reads ahead (4 MiB) and the sockets buffer (2 MiB).
const SIZE: usize = 8 << 20;

const PATH: &str = "/cdn/n/photos/a";

/// Starts a network with one pending file. Returns the file's ID and content.
async fn start(is_batched_and_encrypted: bool) -> (Network, String, Bytes) {
    let network = Network::start(|topology| {
        topology.edge.cache.memory = ByteSize::mib(48);
        topology.edge.limits.send_timeout = Span::secs(600);
    })
    .await;
    network.set_publisher_down(true).await;
    let vault = json!({
        "name": "photos",
        "access": "public",
        "batch": is_batched_and_encrypted,
        "serverSideEncryption": is_batched_and_encrypted,
    });
    network.rest.has_vault(vault).await;
    let content = bytes(1, SIZE);
    let file = network.rest.upload("a", &content).await;
    (network, file, content)
}

/// Starts a download, and leaves its body unread.
async fn begin(network: &Network, source: &str) -> Incoming {
    let client = Client::with_small_receive_buffer();
    let request = client.request(Method::GET, &network.fleet.edge(0, PATH));
    let (status, headers, body) = request.open().await.unwrap();
    assert_eq!(status, 200);
    assert_eq!(headers["x-source"], source);
    body
}

async fn assert_finishes(download: Incoming, content: &Bytes) {
    let body = download.collect().await.expect("the download is not cut");
    assert!(body.to_bytes() == content, "the download has other bytes");
}

async fn overwrite(network: &Network) {
    network.rest.upload("a", &"new".into()).await;
    network.barrier().await;
    assert_eq!(network.fleet.get(PATH).await.body, "new");
}

/// Blocks an ID or a URL, and asserts that this cuts the download.
async fn assert_block_cuts(network: &Network, download: Incoming, id: &str) {
    network.sites.operator.block(&[id]).await;
    assert!(download.collect().await.is_err(), "the download survived a block");
    assert_eq!(network.fleet.get(PATH).await.status, 451);
}

#[tokio::test]
async fn a_download_continues_across_certification_and_overwrite() {
    let (mut network, file, content) = start(false).await;
    let pending = begin(&network, "control-plane").await;
    network.set_publisher_down(false).await;
    network.certified(&file).await;
    let certified = begin(&network, "walrus").await;
    overwrite(&network).await;
    // Only Walrus can supply the rest.
    network.fleet.stop_control_plane().await;
    assert_finishes(certified, &content).await;
    assert_finishes(pending, &content).await;
}

#[tokio::test]
async fn an_encrypted_download_continues_in_its_quilt_until_that_is_blocked() {
    let (network, file, content) = start(true).await;
    let finished = begin(&network, "control-plane").await;
    let blocked = begin(&network, "memory").await;
    network.set_publisher_down(false).await;
    let patch = network.certified(&file).await;
    assert_finishes(finished, &content).await;
    // The patch ID did not exist when this download began.
    assert_block_cuts(&network, blocked, &patch).await;
}

#[tokio::test]
async fn a_pending_download_is_cut_by_a_block_but_not_by_an_overwrite() {
    let (network, _, content) = start(false).await;
    let download = begin(&network, "control-plane").await;
    overwrite(&network).await;
    assert_finishes(download, &content).await;

    network.rest.upload("a", &bytes(2, SIZE)).await;
    network.barrier().await;
    let download = begin(&network, "control-plane").await;
    assert_block_cuts(&network, download, &network.fleet.edge(0, PATH)).await;
}
