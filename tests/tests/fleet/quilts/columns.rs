//! Files of quilts too large to be fetched for them: by their columns, proved one by one.

use bytes::Bytes;
use futures_util::future::join_all;
use http::{Method, StatusCode};
use serde_json::json;
use wcdn_dev::Topology;
use wcdn_proto::{BlobId, ByteSize, QuiltPatchId};
use wcdn_tests::{Fleet, bytes, client::Reply};
use wcdn_walrus::quilt::{NewPatch, QuiltIndex};

/// An eighth of it is held of one blob: less than the largest file below, and than any quilt.
fn small_memory(topology: &mut Topology) {
    topology.edge.cache.memory = ByteSize::mib(16);
    topology.edge.fetch.slice = ByteSize::mib(1);
    topology.max_body = 64 << 20;
}

const SMALL: usize = 2_000;
const LARGE: usize = 5_000_000;

fn files() -> Vec<NewPatch> {
    let file = |name: &str, seed, length, media: &str| NewPatch {
        identifier: name.into(),
        tags: [("Content-Type".to_owned(), media.to_owned())].into(),
        data: bytes(seed, length),
    };
    vec![
        file("app.css", 1, SMALL, "text/css"),
        file("film.mp4", 2, LARGE, "video/mp4"),
        file("map.bin", 3, 700_000, "application/octet-stream"),
    ]
}

async fn stored(fleet: &Fleet) -> (BlobId, QuiltIndex) {
    fleet.store_built(files(), |_, _| {}).await
}

fn id_of(quilt: BlobId, index: &QuiltIndex, name: &str) -> QuiltPatchId {
    index.find(name).unwrap().id(quilt)
}

fn is_proved(reply: &Reply) -> bool {
    reply.header("cache-status").ends_with("detail=full")
        && reply.header("cache-control") == "public, max-age=31536000, immutable"
}

#[tokio::test]
async fn small_file_fetches_the_index_once_and_then_only_its_columns() {
    let fleet = Fleet::single(small_memory).await;
    let (quilt, index) = stored(&fleet).await;
    let css = fleet.get(&format!("/cdn/{quilt}/app.css")).await;
    assert_eq!((css.status, &css.body), (StatusCode::OK, &bytes(1, SMALL)));
    assert!(is_proved(&css), "{css:?}");
    assert_eq!(css.header("content-type"), "text/css");
    assert_eq!(css.header("x-quilt-patch-identifier"), "app.css");
    let id = id_of(quilt, &index, "app.css");
    assert_eq!(css.header("etag"), format!("\"{id}\""));
    assert_eq!(fleet.fetches(&quilt).await, 2);
    assert!(fleet.metric("wcdn_origin_bytes_total", "").await < 10_000.0);
    assert_eq!(fleet.get(&format!("/cdn/{id}")).await.header("x-cache"), "HIT");
    let map = fleet.get(&format!("/cdn/{}", id_of(quilt, &index, "map.bin"))).await;
    assert!(is_proved(&map) && map.body == bytes(3, 700_000), "{:?}", map.headers);
    assert_eq!(fleet.fetches(&quilt).await, 3);
    let list = fleet.get(&format!("/v1/quilts/{quilt}/patches")).await;
    let theirs = format!("{}/v1/quilts/{quilt}/patches", fleet.aggregator(0));
    assert_eq!(list.json(), fleet.client.get(&theirs).await.json());
    assert_eq!(list.header("x-content-type-options"), "nosniff");
}

#[tokio::test]
async fn names_and_columns_without_a_file_are_404() {
    let fleet = Fleet::single(small_memory).await;
    let (quilt, index) = stored(&fleet).await;
    let nothing = fleet.get(&format!("/cdn/{quilt}/nothing")).await;
    assert_eq!(
        (nothing.status, nothing.code()),
        (StatusCode::NOT_FOUND, "QUILT_PATCH_NOT_FOUND".into())
    );
    let start = index.find("film.mp4").unwrap().start;
    let forged = QuiltPatchId::new(quilt, start + 1, start + 2).unwrap();
    let reply = fleet.get(&format!("/cdn/{forged}")).await;
    assert_eq!((reply.status, reply.code()), (StatusCode::NOT_FOUND, "NOT_A_QUILT".into()));
    // A large blob of another length than quilts have.
    let blob = fleet.store(bytes(9, 3_000_001)).await;
    let reply = fleet.get(&format!("/cdn/{blob}/a")).await;
    assert_eq!((reply.status, reply.code()), (StatusCode::NOT_FOUND, "NOT_A_QUILT".into()));
    assert_eq!(fleet.fetches(&blob).await, 0, "its length is proved");
}

#[tokio::test]
async fn a_large_file_is_a_large_body_in_bounded_memory() {
    let fleet = Fleet::single(small_memory).await;
    let (quilt, _) = stored(&fleet).await;
    let url = fleet.edge(0, &format!("/cdn/{quilt}/film.mp4"));
    let film = bytes(2, LARGE);
    let whole = fleet.client.get(&url).await;
    assert!(whole.complete && whole.body == film);
    assert!(is_proved(&whole), "{:?}", whole.headers);
    assert_eq!(whole.header("content-type"), "video/mp4");
    assert_eq!(whole.header("accept-ranges"), "bytes");
    let head = fleet.client.head(&url).await;
    assert_eq!((head.status, head.header("content-length")), (StatusCode::OK, "5000000"));
    let fetched = fleet.metric("wcdn_origin_bytes_total", "").await;
    for (range, expected) in [
        ("bytes=0-9", 0..10),
        ("bytes=2999990-3200000", 2_999_990..3_200_001),
        ("bytes=-5", LARGE - 5..LARGE),
    ] {
        let part = fleet.client.range(&url, range).await;
        assert_eq!(part.status, StatusCode::PARTIAL_CONTENT, "{range}");
        assert!(part.complete && part.body == film.slice(expected), "{range}");
    }
    let more = fleet.metric("wcdn_origin_bytes_total", "").await - fetched;
    assert!(more < 500_000.0, "{more} bytes for three small ranges");
    let etag = whole.header("etag");
    let again = fleet.client.request(Method::GET, &url).header("if-none-match", etag).send().await;
    assert_eq!(again.status, StatusCode::NOT_MODIFIED);
    assert!(fleet.metric("wcdn_cache_bytes", "").await <= f64::from(16 << 20));
}

#[tokio::test]
async fn backward_ranges_do_not_use_up_the_aggregators() {
    let fleet = Fleet::single(small_memory).await;
    let (quilt, _) = stored(&fleet).await;
    fleet.fault_storage_nodes(json!({"without_slivers": true})).await;
    let starts = [LARGE - 100, 4_000_000, 3_000_000, 2_000_000, 1_000_000, 0];
    let ranges = starts.map(|start| format!("{start}-{}", start + 99)).join(",");
    let url = fleet.edge(0, &format!("/cdn/{quilt}/film.mp4"));
    let reply = fleet.client.range(&url, &format!("bytes={ranges}")).await;
    assert_eq!((reply.status, reply.complete), (StatusCode::PARTIAL_CONTENT, true));
    let film = bytes(2, LARGE);
    for start in starts {
        let expected = &film[start..start + 100];
        assert!(reply.body.windows(100).any(|window| window == expected), "{start}");
    }
}

#[tokio::test]
async fn corrupt_or_truncated_origin_responses_never_reach_the_viewer() {
    let fleet = Fleet::with(small_memory).await;
    let (quilt, _) = stored(&fleet).await;
    let (fine, lie) = (json!({}), json!({"corrupt": true}));
    let cut = json!({"truncate_at": 1_000_000});
    let weather = [
        (&fine, [&lie, &lie, &lie]),
        (&fine, [&cut, &cut, &cut]),
        // Without storage nodes to ask, one honest aggregator suffices.
        (&json!({"without_slivers": true}), [&lie, &cut, &fine]),
    ];
    for (region, (nodes, faults)) in weather.into_iter().enumerate() {
        fleet.fault_storage_nodes(nodes.clone()).await;
        for (n, fault) in faults.into_iter().enumerate() {
            fleet.fault(n, fault.clone()).await;
        }
        for (name, seed, length) in [("app.css", 1, SMALL), ("film.mp4", 2, LARGE)] {
            let url = fleet.edge(region, &format!("/cdn/{quilt}/{name}"));
            let reply = fleet.client.get(&url).await;
            assert!(reply.complete && reply.body == bytes(seed, length), "{region} {name}");
            assert!(is_proved(&reply), "{region} {name}: {:?}", reply.headers);
        }
    }
    let lies = fleet.metric("wcdn_origin_requests_total", "outcome=\"lied\"").await;
    assert!(lies > 0.0, "what storage nodes keep tells who lied");
}

/// Sets a bit of the header of a file that nobody reads, and that is not in the layout that everybody knows.
fn otherwise(fleet: &Fleet, blob: &mut [u8], index: &QuiltIndex, name: &str) {
    let size = blob.len() / usize::try_from(fleet.encoding.symbols()).unwrap();
    blob[usize::from(index.find(name).unwrap().start) * size + 5] |= 2;
}

#[tokio::test]
async fn nonstandard_quilt_layout_is_not_reported_as_corruption() {
    let fleet = Fleet::with(small_memory).await;
    let change = |blob: &mut [u8], index: &QuiltIndex| {
        otherwise(&fleet, blob, index, "app.css");
        otherwise(&fleet, blob, index, "film.mp4");
    };
    let (quilt, _) = fleet.store_built(files(), change).await;
    for (name, seed, length) in [("app.css", 1, SMALL), ("film.mp4", 2, LARGE)] {
        let reply = fleet.get(&format!("/cdn/{quilt}/{name}")).await;
        assert!(reply.complete && reply.body == bytes(seed, length), "{name}");
        assert!(
            is_proved(&reply),
            "{name}: the columns come from storage nodes: {:?}",
            reply.headers
        );
    }
    fleet.fault_storage_nodes(json!({"without_slivers": true})).await;
    for name in ["app.css", "film.mp4"] {
        let reply = fleet.client.get(&fleet.edge(1, &format!("/cdn/{quilt}/{name}"))).await;
        assert_eq!(reply.status, StatusCode::BAD_GATEWAY, "agreement does not verify {name}");
    }
    for edge in 0..2 {
        let lies = fleet.metric_of(edge, "wcdn_origin_requests_total", "outcome=\"lied\"").await;
        assert_eq!(lies, 0.0);
    }
}

#[tokio::test]
async fn whole_quilt_is_fetched_as_a_fallback_if_it_fits_in_memory() {
    let fleet = Fleet::single(|topology| topology.max_body = 64 << 20).await;
    let change = |blob: &mut [u8], index: &QuiltIndex| otherwise(&fleet, blob, index, "app.css");
    let (quilt, _) = fleet.store_built(files(), change).await;
    fleet.fault_storage_nodes(json!({"without_slivers": true})).await;
    let reply = fleet.get(&format!("/cdn/{quilt}/app.css")).await;
    assert!(is_proved(&reply) && reply.body == bytes(1, SMALL), "{reply:?}");
    let fetched = fleet.fetches(&quilt).await;
    let map = fleet.get(&format!("/cdn/{quilt}/map.bin")).await;
    assert!(is_proved(&map) && map.body == bytes(3, 700_000));
    assert_eq!(fleet.fetches(&quilt).await, fetched, "it is cut out of what is in memory");
}

#[tokio::test]
async fn file_is_verified_when_storage_nodes_are_unreachable() {
    let fleet = Fleet::single(small_memory).await;
    let (quilt, index) = stored(&fleet).await;
    fleet.fault_storage_nodes(json!({"refuse": true})).await;
    for (name, seed, length) in [("app.css", 1, SMALL), ("film.mp4", 2, LARGE)] {
        let url = fleet.edge(0, &format!("/cdn/{quilt}/{name}"));
        let reply = fleet.client.get(&url).await;
        assert!(reply.complete && reply.body == bytes(seed, length), "{name}");
        assert!(is_proved(&reply), "{:?}", reply.headers);
        let etag = format!("\"{}\"", id_of(quilt, &index, name));
        assert_eq!(reply.header("etag"), etag);
        let part = fleet.client.range(&url, "bytes=1990-").await;
        assert!(part.complete && part.body == bytes(seed, length).slice(1_990..), "{name}");
    }
}

#[tokio::test]
async fn concurrent_requests_for_one_file_cause_two_origin_requests() {
    let fleet = Fleet::single(small_memory).await;
    let (quilt, _) = stored(&fleet).await;
    let url = fleet.edge(0, &format!("/cdn/{quilt}/app.css"));
    for reply in join_all((0..60).map(|_| fleet.client.get(&url))).await {
        assert_eq!((reply.status, reply.body), (StatusCode::OK, bytes(1, SMALL)));
    }
    assert_eq!(fleet.fetches(&quilt).await, 2);
}

#[tokio::test]
async fn empty_file_is_served_and_verified() {
    let fleet = Fleet::single(small_memory).await;
    let mut files = files();
    files[0].data = Bytes::new();
    let (quilt, _) = fleet.store_built(files, |_, _| {}).await;
    let reply = fleet.get(&format!("/cdn/{quilt}/app.css")).await;
    assert_eq!((reply.status, reply.header("content-length")), (StatusCode::OK, "0"));
    assert!(is_proved(&reply), "{reply:?}");
}
