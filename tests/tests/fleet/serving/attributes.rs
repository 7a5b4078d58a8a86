//! What whoever stored content says of it reaches viewers: attributes of objects, and tags of files.

use bytes::Bytes;
use http::{Method, StatusCode};
use serde_json::{Value, json};
use wcdn_tests::{Fleet, client::Reply};
use wcdn_walrus::quilt::NewPatch;

/// Begins as what it says it is, and so looks packed.
const PACKED: &[u8] = &{
    let mut bytes = [7; 3_000];
    [bytes[0], bytes[1], bytes[2]] = [0x1f, 0x8b, 8];
    bytes
};

/// The id of an object that holds these bytes, and that of the blob.
async fn object(fleet: &Fleet, body: &'static [u8]) -> (String, String) {
    let url = format!("{}/v1/blobs", fleet.publisher());
    let stored = fleet.client.request(Method::PUT, &url).body(body).send().await.json();
    let blob = &stored["newlyCreated"]["blobObject"];
    (blob["id"].as_str().unwrap().to_owned(), blob["blobId"].as_str().unwrap().to_owned())
}

async fn describe(fleet: &Fleet, object: &str, attributes: Value) {
    let url = format!("{}/_attributes/{object}", fleet.publisher());
    let reply = fleet.client.request(Method::PUT, &url).body(attributes.to_string()).send().await;
    assert_eq!(reply.status, StatusCode::OK, "{reply:?}");
}

fn said(reply: &Reply) -> [&str; 4] {
    ["content-type", "content-encoding", "content-disposition", "content-language"]
        .map(|name| reply.header(name))
}

#[tokio::test]
async fn object_attributes_set_the_response_headers() {
    let fleet = Fleet::single(|_| {}).await;
    let (object, blob) = object(&fleet, PACKED).await;
    let attributes = json!({
        "Content-Type": "text/css", "content-encoding": "gzip", "CONTENT-LANGUAGE": "de",
        "content-disposition": "attachment; filename=\"a.css\"", "link": "</a>", "x-a": "b",
    });
    describe(&fleet, &object, attributes).await;
    let path = format!("/v1/blobs/by-object-id/{object}");
    for _ in 0..2 {
        let reply = fleet.get(&path).await;
        assert_eq!((reply.status, &reply.body[..]), (StatusCode::OK, PACKED), "as it is stored");
        let expected = ["text/css", "gzip", "attachment; filename=\"a.css\"", "de"];
        assert_eq!(said(&reply), expected);
        assert_eq!(reply.header("cache-control"), "public, max-age=60", "attributes change");
        assert_eq!((reply.header("link"), reply.header("x-a")), ("", ""));
        assert!(reply.header("etag").starts_with(&format!("\"{blob}.")), "{reply:?}");
        assert!(!reply.header("vary").contains("ccept-encoding"), "everybody gets the same");
        let url = fleet.edge(0, &path);
        let asking = fleet.client.request(Method::GET, &url);
        let same = asking.header("if-none-match", reply.header("etag")).send().await;
        assert_eq!((same.status, said(&same)), (StatusCode::NOT_MODIFIED, [""; 4]));
        let part = fleet.client.range(&url, "bytes=0-1").await;
        assert_eq!((part.status, &part.body[..]), (StatusCode::PARTIAL_CONTENT, &PACKED[..2]));
        assert_eq!(part.header("content-encoding"), "gzip", "ranges are of what is packed");
        let several = fleet.client.range(&url, "bytes=0-1,2000-2001").await;
        assert_eq!((several.status, &several.body[..]), (StatusCode::OK, PACKED));
    }
    let plain = fleet.get(&format!("/cdn/{blob}")).await;
    assert_eq!(
        said(&plain),
        ["application/gzip", "", "", ""],
        "they are the object's, not the blob's"
    );
    assert_eq!(plain.header("etag"), format!("\"{blob}\""));
}

#[tokio::test]
async fn an_edge_tells_another_which_blob_an_object_holds() {
    let fleet = Fleet::single(|_| {}).await;
    let (object, blob) = object(&fleet, b"p {}").await;
    describe(&fleet, &object, json!({"content-type": "text/css"})).await;
    let edge = fleet.edge(0, "").parse().unwrap();
    let client = wcdn_walrus::HttpClient::new(wcdn_walrus::HttpOptions::default());
    let aggregator = wcdn_walrus::Aggregator::new(client, edge);
    let resolved = aggregator.resolve_object(&object.parse().unwrap()).await.unwrap();
    assert_eq!(resolved.blob.to_string(), blob);
    assert_eq!(resolved.content_type.as_deref(), Some("text/css"));
}

#[tokio::test]
async fn unsafe_attributes_are_ignored() {
    let fleet = Fleet::single(|_| {}).await;
    let (object, blob) = object(&fleet, b"<script>alert(1)</script>").await;
    let attributes = json!({
        "content-type": "text/plain, text/html", "content-encoding": "chunked",
        "content-disposition": "x".repeat(3_000), "content-language": "<>",
    });
    describe(&fleet, &object, attributes).await;
    let reply = fleet.get(&format!("/v1/blobs/by-object-id/{object}")).await;
    assert_eq!(said(&reply), ["text/html; charset=utf-8", "", "", ""]);
    assert_eq!(reply.header("content-security-policy"), "sandbox");
    assert_eq!(reply.header("etag"), format!("\"{blob}\""), "they say nothing");
}

#[tokio::test]
async fn quilt_tags_set_the_response_headers_in_any_letter_case() {
    let fleet = Fleet::single(|_| {}).await;
    let file = |name: &str, tags: &[(&str, &str)]| NewPatch {
        identifier: name.into(),
        tags: tags.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect(),
        data: Bytes::from_static(PACKED),
    };
    let files = vec![
        file("app.js", &[("Content-Encoding", "GZIP"), ("content-LANGUAGE", "en")]),
        file("page", &[("content-encoding", "br"), ("Content-Type", "text/html")]),
        file("unknown", &[("content-encoding", "gzip")]),
    ];
    let (quilt, index) = fleet.store_built(files, |_, _| {}).await;
    // The second time as a hit, whose head is written another way.
    for _ in 0..2 {
        let js = fleet.get(&format!("/cdn/{quilt}/app.js")).await;
        assert_eq!(said(&js), ["text/javascript", "gzip", "", "en"]);
        assert_eq!(js.header("cache-control"), "public, max-age=31536000, immutable");
        let id = index.find("app.js").unwrap().id(quilt);
        assert_eq!(js.header("etag"), format!("\"{id}\""));
        let page = fleet.get(&format!("/cdn/{quilt}/page")).await;
        assert_eq!(said(&page), ["text/html", "br", "", ""]);
        assert_eq!(page.header("content-security-policy"), "sandbox");
        let unknown = fleet.get(&format!("/cdn/{quilt}/unknown")).await;
        assert_eq!(said(&unknown)[..2], ["application/octet-stream", "gzip"]);
    }
}
