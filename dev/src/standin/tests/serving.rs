//! What an aggregator serves.

use std::collections::BTreeMap;

use serde_json::json;
use wcdn_walrus::{AggregatorError, QuiltPart};

use super::*;

#[tokio::test]
async fn stored_blob_is_served_whole_and_by_range() {
    let walrus = walrus(|_| {}).await;
    for blob in [&b""[..], b"x", b"0123456789"] {
        let blob = Bytes::from_static(blob);
        let id = walrus.store(blob.clone()).await;
        let response = walrus.aggregator.blob(&id).await.unwrap();
        assert_eq!(response.total(), blob.len() as u64);
        let (body, end) = all(response).await;
        assert!(end.is_ok() && body == blob, "{end:?}");
    }
    let id = walrus.store("0123456789").await;
    let part = walrus.aggregator.blob_range(&id, 3..=5).await.unwrap();
    assert_eq!(part.total(), 10);
    assert_eq!(all(part).await.0, b"345");
    let outside = walrus.aggregator.blob_range(&id, 3..=10).await;
    assert!(matches!(outside, Err(AggregatorError::RangeNotSatisfiable)));
    walrus.aggregator.status().await.unwrap();
}

#[tokio::test]
async fn object_id_resolves_to_its_blob_even_if_empty() {
    let walrus = walrus(|_| {}).await;
    for blob in ["", "a blob"] {
        let stored = walrus.publisher.store(blob.into(), StoreOptions::default()).await.unwrap();
        let Stored::NewlyCreated { blob: id, object, end_epoch: 35, .. } = stored else {
            panic!("{stored:?}");
        };
        let resolved = walrus.aggregator.resolve_object(&object.parse().unwrap()).await.unwrap();
        assert_eq!((resolved.blob, resolved.content_type), (id, None));
    }
}

#[tokio::test]
async fn an_object_that_is_not_there_is_an_error_of_the_aggregator() {
    let walrus = walrus(|_| {}).await;
    let nobody = "0x2a".parse().unwrap();
    let error = walrus.aggregator.resolve_object(&nobody).await.unwrap_err();
    let is_right = |reason: &str| reason == "INTERNAL_ERROR";
    assert!(
        matches!(&error, AggregatorError::Internal { reason } if is_right(reason)),
        "{error:?}"
    );
    walrus.fault(json!({"missing_object_is_404": true})).await;
    let error = walrus.aggregator.resolve_object(&nobody).await.unwrap_err();
    assert!(error.is_not_found(), "{error:?}");
}

#[tokio::test]
async fn attributes_of_an_object_are_headers_of_its_blob() {
    let walrus = walrus(|_| {}).await;
    let (id, object) = walrus.store_new("a blob").await;
    let set = async |object: &str, attributes: &str| {
        let path = format!("/_attributes/{object}");
        ask(&walrus.standin.publisher_url, "PUT", &path, attributes).await
    };
    let read = async |path: &str, headers: &str| {
        let reply = exchange(walrus.reads_from(), "GET", path, headers, "").await;
        String::from_utf8(reply).unwrap()
    };
    let by_object = format!("/v1/blobs/by-object-id/{object}");
    let attributes =
        json!({"Content-Type": "text/css", "link": "</a>", "etag": "mine", "x-a": "b"});
    let reply = set(&object, &attributes.to_string()).await;
    assert!(reply.starts_with("HTTP/1.1 200 "), "{reply}");
    for range in ["", "range: bytes=0-1\r\n"] {
        let reply = read(&by_object, range).await;
        assert!(reply.contains("content-type: text/css\r\nlink: </a>\r\n"), "{reply}");
        assert!(reply.contains(&format!("etag: {id}\r\n")) && !reply.contains("x-a:"), "{reply}");
    }
    let reply = read(&by_object, "accept: text/html\r\n").await;
    assert!(reply.contains("content-type: text/html\r\n"), "what is accepted wins: {reply}");
    assert!(!read(&format!("/v1/blobs/{id}"), "").await.contains("text/css"));
    set(&object, "{}").await;
    assert!(!read(&by_object, "").await.contains("text/css"));
    assert!(set(&object, "{\"link\": 1}").await.starts_with("HTTP/1.1 400 "));
    assert!(set("0x2a", "{}").await.starts_with("HTTP/1.1 404 "));
}

#[tokio::test]
async fn files_of_a_quilt_are_served_by_name_and_by_patch() {
    let walrus = walrus(|_| {}).await;
    let part = |identifier: &str, content: Bytes| QuiltPart {
        identifier: identifier.into(),
        content,
        tags: BTreeMap::from([("content-type".into(), "text/plain".into())]),
    };
    let large = Bytes::from(vec![b'l'; 3 << 20]);
    let parts = vec![part("a/b \"c\".txt", "in a quilt".into()), part("large", large)];
    let quilt = walrus.publisher.store_quilt(parts, StoreOptions::default()).await.unwrap();
    let named: Vec<_> = quilt.patches.iter().map(|patch| patch.identifier.as_str()).collect();
    assert_eq!(named, ["a/b \"c\".txt", "large"]);
    let id = quilt.blob_id();
    let by_name = format!("/v1/blobs/by-quilt-id/{id}/a%2Fb%20%22c%22.txt");
    let by_patch = format!("/v1/blobs/by-quilt-patch-id/{}", quilt.patches[0].id);
    for path in [by_name, by_patch] {
        let reply = ask(walrus.reads_from(), "GET", &path, "").await;
        assert!(reply.ends_with("\r\n\r\nin a quilt"), "{reply}");
        assert!(reply.contains(&format!("etag: {id}\r\n")), "the quilt's: {reply}");
        assert!(reply.contains("content-type: text/plain\r\n"), "{reply}");
        assert!(reply.contains("x-quilt-patch-identifier: a/b \"c\".txt\r\n"), "{reply}");
    }
    let list = ask(walrus.reads_from(), "GET", &format!("/v1/quilts/{id}/patches"), "").await;
    assert!(list.contains(&format!("\"patch_id\":\"{}\"", quilt.patches[1].id)), "{list}");
    let stats = ask(walrus.reads_from(), "GET", "/_stats", "").await;
    let (_, stats) = stats.split_once("\r\n\r\n").unwrap();
    let stats: Value = serde_json::from_str(stats).unwrap();
    assert_eq!(stats["requests"], 3);
    assert_eq!(stats["by_blob"], json!({id.to_string(): 3}));
}

#[tokio::test]
async fn head_returns_the_same_headers_as_get() {
    let walrus = walrus(|_| {}).await;
    let id = walrus.store("a blob").await;
    let path = format!("/v1/blobs/{id}");
    let undated = |reply: String| {
        let (head, body) = reply.split_once("\r\n\r\n").unwrap();
        let lines = head.lines().filter(|line| !line.starts_with("date: "));
        (lines.map(str::to_owned).collect::<Vec<_>>(), body.to_owned())
    };
    for faults in [json!({}), json!({"extra_bytes": 3})] {
        walrus.fault(faults).await;
        let (get, body) = undated(ask(walrus.reads_from(), "GET", &path, "").await);
        let (head, nothing) = undated(ask(walrus.reads_from(), "HEAD", &path, "").await);
        assert_eq!((head, nothing.as_str()), (get, ""));
        assert!(body.starts_with("a blob"));
    }
}

#[tokio::test]
async fn every_response_has_cors_headers() {
    let walrus = walrus(|_| {}).await;
    let vary = "vary: origin, access-control-request-method, access-control-request-headers\r\n";
    for (method, path, status) in [
        ("GET", "/status", 200),
        ("GET", "/v1/nothing", 404),
        ("POST", "/v1/blobs/x", 405),
        ("GET", "/v1/blobs/x", 400),
        ("OPTIONS", "/v1/nothing", 200),
    ] {
        let reply = ask(walrus.reads_from(), method, path, "").await;
        assert!(reply.starts_with(&format!("HTTP/1.1 {status} ")), "{path}: {reply}");
        assert!(reply.contains("access-control-allow-origin: *\r\n"), "{path}: {reply}");
        assert!(reply.contains(vary), "{path}: {reply}");
    }
}

#[tokio::test]
async fn a_blob_just_stored_is_seen_after_a_while() {
    let hour = Duration::from_secs(3_600);
    let walrus = walrus(|options| options.visible_after = hour).await;
    let id = walrus.store("a blob").await;
    let early = walrus.aggregator.blob(&id).await.unwrap_err();
    assert!(matches!(early, AggregatorError::BlobNotFound), "{early:?}");
    tokio::time::pause();
    tokio::time::advance(hour).await;
    tokio::time::resume();
    assert!(walrus.aggregator.blob(&id).await.is_ok());
}

#[tokio::test]
async fn blobs_persist_on_disk_and_partial_files_are_ignored() {
    let home = tempfile::tempdir().unwrap();
    let kept = |options: &mut StandinOptions| options.dir = Some(home.path().to_owned());
    let id = walrus(kept).await.store("a blob").await;
    std::fs::write(home.path().join(format!(".{id}.0")), "a bl").unwrap();
    let again = walrus(kept).await;
    assert_eq!(all(again.aggregator.blob(&id).await.unwrap()).await.0, b"a blob");
}
