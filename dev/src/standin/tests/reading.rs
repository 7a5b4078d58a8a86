//! What it takes an aggregator to read a blob, on a clock that jumps to whatever is awaited.

use serde_json::json;
use tokio::time::Instant;
use wcdn_walrus::QuiltPart;

use super::*;

const MIB: usize = 1 << 20;

/// Of the 34 rows of a blob of a MiB: 67 symbols of 462 bytes.
const ROW: usize = 67 * 462;

/// So many bytes a second.
fn pace(bytes: usize) -> Value {
    json!({"read_mib_s": bytes as f64 / MIB as f64})
}

/// The status, and the tenths of a second it took.
async fn timed(daemon: &BaseUrl, path: &str, range: &str) -> (u16, u128) {
    let begun = Instant::now();
    let (status, _) = get(daemon, path, range).await;
    (status, (begun.elapsed().as_millis() + 50) / 100)
}

#[tokio::test]
async fn concurrent_whole_blob_reads_share_the_aggregators_bandwidth() {
    let walrus = walrus(|_| {}).await;
    let path = format!("/v1/blobs/{}", walrus.store(vec![b'x'; MIB]).await);
    walrus.fault(pace(MIB / 2)).await;
    tokio::time::pause();
    let read = || timed(walrus.reads_from(), &path, "");
    assert_eq!(read().await, (200, 20));
    let (a, b, c) = tokio::join!(read(), read(), read());
    for (status, tenths) in [a, b, c] {
        assert!(status == 200 && (58..=62).contains(&tenths), "{status} after {tenths}");
    }
}

#[tokio::test]
async fn disconnected_client_frees_its_bandwidth() {
    let walrus = walrus(|_| {}).await;
    let path = format!("/v1/blobs/{}", walrus.store(vec![b'x'; MIB]).await);
    walrus.fault(pace(MIB / 10)).await;
    tokio::time::pause();
    let read = || timed(walrus.reads_from(), &path, "");
    let impatient = tokio::time::timeout(Duration::from_secs(2), read());
    let (gone, (status, tenths)) = tokio::join!(impatient, read());
    assert!(gone.is_err() && status == 200, "{gone:?}");
    assert!((108..=112).contains(&tenths), "half of two seconds were lost: {tenths}");
}

#[tokio::test]
async fn a_range_takes_as_long_as_the_rows_it_touches() {
    let walrus = walrus(|_| {}).await;
    let path = format!("/v1/blobs/{}", walrus.store(vec![b'x'; MIB]).await);
    walrus.fault(pace(ROW)).await;
    tokio::time::pause();
    let last = ROW - 1;
    for (first, last, rows) in [(0, 0, 1), (0, last, 1), (last, ROW, 2), (5, 3 * ROW, 4)] {
        let taken = timed(walrus.reads_from(), &path, &format!("bytes={first}-{last}")).await;
        assert_eq!(taken, (206, 10 * rows), "{first}-{last}");
        let length = last - first + 1;
        let path = format!("{path}/byte-range?start={first}&length={length}");
        assert_eq!(timed(walrus.reads_from(), &path, "").await, (200, 10 * rows), "{path}");
    }
}

#[tokio::test]
async fn a_file_of_a_quilt_takes_as_long_as_its_columns() {
    let walrus = walrus(|_| {}).await;
    let part = |identifier: &str, length: usize| QuiltPart {
        identifier: identifier.into(),
        content: vec![b'x'; length].into(),
        tags: [].into(),
    };
    let parts = vec![part("large", MIB), part("small", 10)];
    let quilt = walrus.publisher.store_quilt(parts, StoreOptions::default()).await.unwrap();
    let length = all(walrus.aggregator.blob(&quilt.blob_id()).await.unwrap()).await.0.len();
    let column = length / 67;
    walrus.fault(pace(column)).await;
    tokio::time::pause();
    for patch in &quilt.patches {
        let path = format!("/v1/blobs/by-quilt-patch-id/{}", patch.id);
        let columns = u128::from(patch.id.end() - patch.id.start());
        assert_eq!(timed(walrus.reads_from(), &path, "").await, (200, 10 * columns));
    }
}

#[tokio::test]
async fn a_range_on_a_dead_row_fails_after_ten_seconds_at_every_aggregator() {
    let other = listener().await;
    let walrus = walrus(|options| options.aggregators.push(other)).await;
    let path = format!("/v1/blobs/{}", walrus.store(vec![b'x'; MIB]).await);
    for aggregator in &walrus.standin.aggregator_urls {
        fault(aggregator, json!({"dead_rows": 0.5})).await;
    }
    tokio::time::pause();
    let mut found = [Vec::new(), Vec::new()];
    for row in 0..MIB.div_ceil(ROW) {
        let range = format!("bytes={0}-{0}", row * ROW);
        for (aggregator, found) in walrus.standin.aggregator_urls.iter().zip(&mut found) {
            found.push(timed(aggregator, &path, &range).await);
        }
    }
    assert_eq!(found[0], found[1]);
    assert!(found[0].iter().all(|answer| [(206, 0), (500, 100)].contains(answer)), "{found:?}");
    let dead = found[0].iter().filter(|(status, _)| *status == 500).count();
    assert!((5..30).contains(&dead), "{dead} of 34");
    assert_eq!(timed(walrus.reads_from(), &path, "").await, (200, 0), "whole ones do without");
}

#[tokio::test]
async fn unavailable_blob_returns_503_after_seventeen_seconds() {
    let walrus = walrus(|_| {}).await;
    let path = format!("/v1/blobs/{}", walrus.store("0123456789").await);
    walrus.fault(json!({"unavailable": true})).await;
    tokio::time::pause();
    assert_eq!(timed(walrus.reads_from(), &path, "").await, (503, 170));
    assert_eq!(timed(walrus.reads_from(), &path, "bytes=0-1").await, (503, 170));
    tokio::time::resume();
    walrus.fault(json!({"unavailable": true, "unavailable_after_ms": 0})).await;
    let (status, body) = get(walrus.reads_from(), &path, "").await;
    assert_eq!((status, reason(&body).as_str()), (503, "BLOB_UNAVAILABLE"));
    let part = format!("{path}/byte-range?start=0&length=2");
    assert_eq!(get(walrus.reads_from(), &part, "").await.0, 500, "this route knows no better");
    let nobody = format!("/v1/blobs/{}", BlobId::from_bytes([7; 32]));
    assert_eq!(get(walrus.reads_from(), &nobody, "").await.0, 404);
}

#[tokio::test]
async fn a_blob_encoded_wrongly_is_read_in_parts_and_without_checks_only() {
    let walrus = walrus(|_| {}).await;
    let path = format!("/v1/blobs/{}", walrus.store("0123456789").await);
    walrus.fault(json!({"inconsistent": true})).await;
    for (query, range, status) in [
        ("", "", 500),
        ("?strict_consistency_check=true", "", 500),
        ("?skip_consistency_check=true", "", 200),
        ("", "bytes=0-1", 206),
    ] {
        let (found, _) = get(walrus.reads_from(), &format!("{path}{query}"), range).await;
        assert_eq!(found, status, "{query} {range}");
    }
}

#[tokio::test]
async fn an_aggregator_may_be_made_to_ignore_ranges() {
    let walrus = walrus(|_| {}).await;
    let path = format!("/v1/blobs/{}", walrus.store("0123456789").await);
    walrus.fault(json!({"ignore_ranges": true})).await;
    for range in ["bytes=2-3", "bytes=5-"] {
        let whole = get(walrus.reads_from(), &path, range).await;
        assert_eq!(whole, (200, b"0123456789".to_vec()), "{range}");
    }
}

#[tokio::test]
async fn shares_and_speeds_that_make_no_sense_are_refused() {
    let walrus = walrus(|_| {}).await;
    for faults in ["{\"dead_rows\": 1.5}", "{\"read_mib_s\": -1}", "{\"latency_share\": 2}"] {
        let reply = ask(walrus.reads_from(), "PUT", "/_faults", faults).await;
        assert!(reply.starts_with("HTTP/1.1 400 "), "{faults}: {reply}");
    }
}

#[tokio::test]
async fn a_quilt_file_or_index_on_a_silent_node_is_served_after_ten_seconds() {
    let walrus = walrus(|_| {}).await;
    let part =
        QuiltPart { identifier: "a".into(), content: vec![b'x'; 100].into(), tags: [].into() };
    let quilt = walrus.publisher.store_quilt(vec![part], StoreOptions::default()).await.unwrap();
    let id = quilt.blob_id();
    walrus.fault(json!({"dead_rows": 1.0})).await;
    tokio::time::pause();
    for (path, tenths) in [
        (format!("/v1/blobs/by-quilt-patch-id/{}", quilt.patches[0].id), 100),
        (format!("/v1/quilts/{id}/patches"), 100),
        (format!("/v1/blobs/by-quilt-id/{id}/a"), 200),
        (format!("/v1/blobs/{id}"), 0),
    ] {
        assert_eq!(timed(walrus.reads_from(), &path, "").await, (200, tenths), "{path}");
    }
}
