use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpListener,
};

use super::*;
use crate::HttpOptions;

fn code() -> Encoding {
    Encoding::new(10).unwrap()
}

fn hashes(text: &'static str) -> SliverHashes {
    SliverHashes::compute(code(), &[Bytes::from_static(text.as_bytes())]).unwrap()
}

/// Asks a node that answers so for the hashes of the blob `walrus`.
async fn ask(status: &str, body: &[u8]) -> Result<SliverHashes, StorageNodeError> {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let base = format!("http://{}", listener.local_addr().unwrap()).parse().unwrap();
    let node = StorageNode::new(HttpClient::new(HttpOptions::default()), base);
    let id = hashes("walrus").blob_id();
    let serving = async {
        let (mut stream, _) = listener.accept().await.unwrap();
        let mut head = Vec::new();
        while !head.ends_with(b"\r\n\r\n") {
            head.push(stream.read_u8().await.unwrap());
        }
        let path = format!("GET /v1/blobs/{id}/metadata HTTP/1.1\r\n");
        assert!(head.starts_with(path.as_bytes()));
        let answer = format!("HTTP/1.1 {status}\r\ncontent-length: {}\r\n\r\n", body.len());
        stream.write_all(answer.as_bytes()).await.unwrap();
        stream.write_all(body).await.unwrap();
    };
    tokio::join!(node.hashes(code(), &id), serving).0
}

#[tokio::test]
async fn valid_metadata_is_verified_and_returned() {
    let expected = hashes("walrus");
    assert_eq!(ask("200 OK", &expected.to_bcs()).await.unwrap(), expected);
}

#[tokio::test]
async fn data_from_another_blob_is_rejected_whatever_it_claims() {
    let (right, other) = (hashes("walrus"), hashes("seal"));
    let mut claims = other.to_bcs();
    claims[..32].copy_from_slice(&right.to_bcs()[..32]);
    let mut flipped = right.to_bcs();
    flipped[100] ^= 1;
    for wrong in [claims, flipped, other.to_bcs()] {
        let found = ask("200 OK", &wrong).await;
        assert!(matches!(found, Err(StorageNodeError::Invalid(_))), "{found:?}");
    }
    let whole = right.to_bcs();
    let short = &whole[..whole.len() - 1];
    for wrong in [&[&whole[..], b"!"].concat(), short, b"<!doctype html>"] {
        let found = ask("200 OK", wrong).await;
        assert!(matches!(found, Err(StorageNodeError::Length { expected: 703 })), "{found:?}");
    }
}

#[tokio::test]
async fn blob_errors_are_distinguished_from_node_failures() {
    assert!(ask("404 Not Found", b"{}").await.unwrap_err().is_about_blob());
    assert!(ask("451 Withheld", b"{}").await.unwrap_err().is_about_blob());
    for status in ["500 Broken", "503 Away", "429 Busy", "302 Elsewhere"] {
        assert!(!ask(status, b"").await.unwrap_err().is_about_blob(), "{status}");
    }
}
