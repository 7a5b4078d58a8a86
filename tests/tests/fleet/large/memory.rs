//! Small responses while large downloads compete for all of the cache's memory.

use futures_util::future::join_all;
use http::StatusCode;
use serde_json::json;
use wcdn_proto::{ByteSize, Span};
use wcdn_tests::{Fleet, bytes, eventually};

/// Sixteen slices of this size leave less memory than the quilt needs.
const SLICE: usize = 1_040_000;

const DOWNLOADS: usize = 17;

#[tokio::test]
async fn file_in_a_quilt_is_served_while_downloads_wait_for_memory() {
    let fleet = Fleet::single(|topology| {
        super::small_memory(topology);
        topology.edge.fetch.slice = ByteSize::new(SLICE as u64);
        topology.edge.fetch.idle_timeout = Span::secs(60);
    })
    .await;
    let style = bytes(1, 2_000);
    let files =
        [("app.css", style.clone(), "text/css"), ("logo.png", bytes(2, 300_000), "image/png")];
    let (quilt, _) = fleet.store_quilt(&files).await;
    let video = bytes(3, (DOWNLOADS + 1) * SLICE);
    let id = fleet.store(video.clone()).await;
    let url = fleet.edge(0, &format!("/cdn/{id}"));
    // The edge learns the video's length and media type.
    assert_eq!(fleet.client.range(&url, "bytes=0-9").await.body, video.slice(..10));

    // Slices pause and keep their memory. The quilt is short enough to arrive.
    fleet.fault_all(json!({"hold_at": 900_000})).await;
    let ranges: Vec<String> =
        (1..=DOWNLOADS).map(|n| format!("bytes={}-{}", n * SLICE, (n + 1) * SLICE - 1)).collect();
    let downloads = join_all(ranges.iter().map(|range| fleet.client.range(&url, range)));
    let stylesheet = async {
        eventually("a download waits for memory", || async {
            fleet.metric("wcdn_shed_total", "reason=\"memory\"").await >= 1.0
        })
        .await;
        let reply = fleet.get(&format!("/cdn/{quilt}/app.css")).await;
        fleet.fault_all(json!({})).await;
        reply
    };
    let (downloads, stylesheet) = tokio::join!(downloads, stylesheet);

    assert_eq!((stylesheet.status, &stylesheet.body), (StatusCode::OK, &style));
    for (reply, expected) in downloads.iter().zip(video.chunks(SLICE).skip(1)) {
        assert!(reply.complete && reply.body == expected, "{:?}", reply.headers);
    }
}
