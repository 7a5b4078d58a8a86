use std::{io, time::Duration};

use axum::extract::{FromRequest, Multipart};
use proptest::prelude::*;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpListener,
};

use super::*;
use crate::HttpOptions;

/// The names and contents of a form's fields, as axum reads them: the real publisher is built on it.
fn read(form: Bytes) -> Vec<(String, Bytes)> {
    let request = Request::put("/")
        .header(header::CONTENT_TYPE, "multipart/form-data; boundary=edge")
        .body(form.into())
        .unwrap();
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    runtime.block_on(async {
        let mut form = Multipart::from_request(request, &()).await.unwrap();
        let mut fields = Vec::new();
        while let Some(field) = form.next_field().await.unwrap() {
            let name = field.name().unwrap().to_owned();
            fields.push((name, field.bytes().await.unwrap()));
        }
        fields
    })
}

fn part(identifier: &str) -> QuiltPart {
    QuiltPart {
        identifier: identifier.to_owned(),
        content: Bytes::from_static(b"content"),
        tags: BTreeMap::new(),
    }
}

proptest! {
    #[test]
    fn files_keep_their_names_and_contents(
        names in prop::collection::vec(r#"[-a-z0-9 "\\%;=é/.]{1,12}"#, 1..4),
        content in prop::collection::vec(any::<u8>(), 0..200),
    ) {
        prop_assume!(names.iter().all(|name| !name.ends_with('\\')));
        let content = Bytes::from(content);
        let parts: Vec<_> = names
            .iter()
            .map(|name| QuiltPart { content: content.clone(), ..part(name) })
            .collect();
        let fields: Vec<_> = names.into_iter().map(|name| (name, content.clone())).collect();
        prop_assert_eq!(read(form("edge", &parts).unwrap()), fields);
    }
}

#[test]
fn tags_go_into_a_field_of_their_own() {
    let tagged = QuiltPart {
        tags: BTreeMap::from([("content-type".into(), "text/plain".into())]),
        ..part("a.txt")
    };
    let fields = read(form("edge", &[tagged, part("b.txt")]).unwrap());
    let (name, tags) = fields.last().unwrap();
    assert_eq!((fields.len(), name.as_str()), (3, "_metadata"));
    let expected = serde_json::json!([
        {"identifier": "a.txt", "tags": {"content-type": "text/plain"}}
    ]);
    let tags: serde_json::Value = serde_json::from_slice(tags).unwrap();
    assert_eq!(tags, expected);
}

#[test]
fn identifiers_that_multipart_would_alter_are_rejected() {
    for name in ["_metadata", "back\\", "two\nlines", "a\r\nb: c"] {
        let refused = form("edge", &[part(name)]);
        assert!(
            matches!(refused, Err(PublisherError::Identifier { identifier, .. }) if identifier == name),
            "{name:?}"
        );
    }
}

#[test]
fn only_what_differs_from_the_defaults_is_asked_for() {
    assert_eq!(query(&StoreOptions::default()), "");
    let options = StoreOptions {
        epochs: Some(5),
        permanent: true,
        send_object_to: Some("0x2a&share=true".into()),
        reuse_resources: true,
    };
    let expected =
        "?epochs=5&permanent=true&send_object_to=0x2a%26share%3Dtrue&reuse_resources=true";
    assert_eq!(query(&options), expected);
}

#[test]
fn no_two_forms_have_the_same_boundary() {
    assert_ne!(boundary(), boundary());
}

/// A publisher at which nobody answers yet.
async fn publisher() -> (TcpListener, Publisher) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let http = HttpClient::new(HttpOptions::default());
    (listener, Publisher::new(http, url.parse().unwrap()))
}

/// Takes a request up to the end of its body, and answers it; its head.
async fn answer(listener: TcpListener, length: usize, answer: &str) -> String {
    let (mut stream, _) = listener.accept().await.unwrap();
    let (mut request, end) = (Vec::new(), b"\r\n\r\n");
    let head = loop {
        assert!(stream.read_buf(&mut request).await.unwrap() > 0, "it breaks off");
        let head = request.windows(end.len()).position(|bytes| bytes == end);
        if let Some(head) = head.filter(|head| request.len() == head + end.len() + length) {
            break head;
        }
    };
    let text = format!("HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n{answer}", answer.len());
    stream.write_all(text.as_bytes()).await.unwrap();
    String::from_utf8(request[..head].to_vec()).unwrap().to_lowercase()
}

const CERTIFIED: &str = r#"{"alreadyCertified":{"blobId":"M4hsZGQ1oCktdzegB6HnI6Mi28S2nqOPHxK-W7_4BUk",
    "event":{"txDigest":"4XQHFa9S324wTzYHF3vsBSwpUZuLpmwTHYMFv9nsttSs","eventSeq":"0"},"endEpoch":35}}"#;

#[tokio::test]
async fn a_blob_that_comes_while_it_is_sent_arrives_with_its_length_and_a_token() {
    let (listener, publisher) = publisher().await;
    let secret = TokenSecret::parse("secret", Duration::from_secs(60)).unwrap();
    let publisher = publisher.with_secret(secret);
    let (pieces, blob) = StreamingBody::new(300_000);
    let feeding = async {
        for _ in 0..3 {
            pieces.send(Ok(vec![7; 100_000].into())).await.unwrap();
        }
    };
    let storing = publisher.store_pieces(blob, StoreOptions::default());
    let (stored, (), head) = tokio::join!(storing, feeding, answer(listener, 300_000, CERTIFIED));
    assert!(matches!(stored, Ok(Stored::AlreadyCertified { end_epoch: 35, .. })), "{stored:?}");
    assert!(head.starts_with("put /v1/blobs http/1.1"), "{head}");
    assert!(head.contains("content-length: 300000") && head.contains("authorization: bearer ey"));
}

#[tokio::test]
async fn a_blob_that_breaks_off_while_it_is_sent_is_not_taken_for_a_shorter_one() {
    let (listener, publisher) = publisher().await;
    let (pieces, blob) = StreamingBody::new(10);
    let feeding = async {
        pieces.send(Ok("12345".into())).await.unwrap();
        pieces.send(Err(io::ErrorKind::NotFound.into())).await.unwrap();
    };
    let taking = async {
        let (mut stream, _) = listener.accept().await.unwrap();
        let mut request = Vec::new();
        drop(stream.read_to_end(&mut request).await);
        request
    };
    let storing = publisher.store_pieces(blob, StoreOptions::default());
    let (stored, (), request) = tokio::join!(storing, feeding, taking);
    assert!(matches!(stored, Err(PublisherError::Connect { .. })), "{stored:?}");
    assert!(!request.ends_with(b"0\r\n\r\n"), "it seems to be whole");
}
