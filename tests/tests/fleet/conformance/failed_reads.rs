//! The status of a response whose first bytes cannot be read.

use serde_json::json;
use wcdn_tests::{bytes, client::Reply};

use super::{
    network::{LARGE, Network},
    resources::{Kind::*, Property::*, Resource, Row, Url},
};

/// Ranges that start in the last slice or chunk of a file.
const UNCACHED_RANGES: [&str; 2] = ["bytes=-10", "bytes=-10,0-9"];

const FIRST_BYTE: (&str, &str) = ("range", "bytes=0-0");

fn is_server_error(reply: &Reply) -> bool {
    reply.status.is_server_error() && reply.complete && reply.header("cache-control") == "no-store"
}

#[tokio::test]
async fn a_failed_first_read_is_a_server_error() {
    let mut network = Network::start(|topology| topology.ipfs = true).await;
    let mut resources = Vec::new();
    for row in [
        Row(Ipfs, &[Sliced]),
        Row(Name, &[Sliced]),
        Row(Name, &[Batched, Sliced]),
        Row(SignedUrl, &[Encrypted, Sliced]),
    ] {
        resources.push(Box::pin(Resource::create(&network, row)).await);
    }
    for file in resources.iter().filter_map(|it| it.file.as_ref()) {
        network.certified(file).await;
    }
    network.rest.has_vault(json!({"name": "photos", "batch": true, "batchDelay": 3_600})).await;
    network.rest.upload("pending", &bytes(0, LARGE)).await;
    let pending = Url::cdn("/cdn/n/photos/pending");
    let urls: Vec<_> = resources.iter().map(|it| &it.url).chain([&pending]).collect();

    // The edge learns everything that it needs for the headers.
    network.purge_all().await;
    for url in &urls {
        assert_eq!(url.get(&network, &[FIRST_BYTE]).await.status, 206, "{url:?}");
    }
    network.stop_walrus().await;
    network.fleet.fault_gateways(json!({"status": 500})).await;
    network.fleet.stop_control_plane().await;

    let mut failures = Vec::new();
    for url in urls {
        for range in UNCACHED_RANGES {
            let reply = url.get(&network, &[("range", range)]).await;
            if !is_server_error(&reply) {
                failures.push(format!(
                    "{url:?} {range}: {}, {} bytes",
                    reply.status,
                    reply.body.len()
                ));
            }
        }
    }
    assert!(failures.is_empty(), "{failures:#?}");
}

#[tokio::test]
async fn a_stale_if_range_selects_the_source_for_the_whole_file() {
    let mut network = Network::start(|_| {}).await;
    network.set_publisher_down(true).await;
    network.rest.has_vault(json!({"name": "photos"})).await;
    let content = bytes(1, LARGE);
    let file = network.rest.upload("a", &content).await;
    let url = Url::cdn("/cdn/n/photos/a");
    assert_eq!(url.get(&network, &[FIRST_BYTE]).await.header("x-source"), "control-plane");

    // Only the first chunk of the upload is in memory, and only Walrus has the others.
    network.set_publisher_down(false).await;
    network.certified(&file).await;
    assert_eq!(url.get(&network, &[FIRST_BYTE]).await.header("x-source"), "memory");
    network.fleet.stop_control_plane().await;

    let reply = url.get(&network, &[FIRST_BYTE, ("if-range", "\"stale\"")]).await;
    assert_eq!(reply.status, 200);
    assert!(reply.complete && reply.body == content, "received {} bytes", reply.body.len());
    assert_eq!(reply.header("x-cache"), "MISS");
}
