use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpListener,
};

use super::*;

const PATIENCE: Duration = Duration::from_secs(10);

fn courier(allow_private: bool) -> OutboundClient {
    OutboundClient::new(&Outgoing { allow_private })
}

/// Asks a server that answers this, and then closes.
async fn answered(bytes: &[u8], patience: Duration) -> Result<OutboundResponse, SendError> {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/a?b=c", listener.local_addr().unwrap()).parse().unwrap();
    let answering = async {
        let (mut stream, _) = listener.accept().await.unwrap();
        let mut asked = Vec::new();
        while !asked.ends_with(b"the body") {
            let mut some = [0; 512];
            let count = stream.read(&mut some).await.unwrap();
            assert!(count > 0, "it breaks off");
            asked.extend_from_slice(&some[..count]);
        }
        assert!(asked.starts_with(b"POST /a?b=c HTTP/1.1\r\n"));
        if bytes.is_empty() {
            // Nothing comes until the other side leaves.
            drop(stream.read(&mut [0; 1]).await);
        }
        stream.write_all(bytes).await.unwrap();
    };
    let courier = courier(true);
    let asking = courier.post(&url, HeaderMap::new(), Bytes::from("the body"), patience);
    tokio::join!(asking, answering).0
}

#[tokio::test]
async fn any_status_is_returned_with_a_truncated_text_body() {
    let ok = answered(b"HTTP/1.1 200 OK\r\ncontent-length: 4\r\n\r\na\0\xffb", PATIENCE).await;
    let ok = ok.unwrap();
    assert_eq!((ok.status, ok.body.as_str()), (StatusCode::OK, "a\u{fffd}\u{fffd}b"));
    let away = b"HTTP/1.1 302 Found\r\nlocation: http://127.0.0.1:1/\r\nretry-after: 7\r\n\r\n";
    let away = answered(away, PATIENCE).await.unwrap();
    assert_eq!(away.status, StatusCode::FOUND);
    assert_eq!(away.location.as_deref(), Some("http://127.0.0.1:1/"));
    assert_eq!(away.retry_after, Some(Duration::from_secs(7)));
    let long = [&b"HTTP/1.1 500 No\r\n\r\n"[..], "é".repeat(5_000).as_bytes()].concat();
    assert_eq!(answered(&long, PATIENCE).await.unwrap().body, "é".repeat(MAX_RESPONSE_BYTES / 2));
}

#[tokio::test]
async fn silent_or_malformed_response_is_a_failure() {
    let silent = answered(b"", Duration::from_millis(200)).await.unwrap_err();
    assert!(matches!(silent, SendError::Timeout { .. }), "{silent}");
    let broken = answered(b"what?\r\n\r\n", PATIENCE).await.unwrap_err();
    assert!(matches!(broken, SendError::Transport { outage: Outage::Broken, .. }), "{broken}");
}

#[tokio::test]
async fn internal_address_is_rejected_and_the_error_names_the_setting() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    for host in ["127.0.0.1", "localhost", "[::1]", "[::ffff:127.0.0.1]", "0.0.0.0"] {
        let url = format!("https://{host}:{port}/").parse().unwrap();
        let asked = courier(false).post(&url, HeaderMap::new(), Bytes::new(), PATIENCE).await;
        let told = asked.unwrap_err().to_string();
        assert!(told.contains("outgoing.allow_private"), "{host}: {told}");
    }
    let accepted = tokio::time::timeout(Duration::ZERO, listener.accept()).await;
    assert!(accepted.is_err(), "somebody connected");
    let plain = "http://example.com/".parse().unwrap();
    assert!(matches!(courier(false).check_url(&plain), Err(SendError::InsecureUrl)));
    assert!(courier(false).check_url(&"https://example.com/".parse().unwrap()).is_ok());
    assert!(courier(true).check_url(&plain).is_ok());
}
