mod blob_objects;
mod epochs;
mod faults;
mod full_node;
mod latency;
mod publisher;
mod reading;
mod serving;
mod sites;
mod storage_nodes;
mod wallets;

use bytes::Bytes;
use serde_json::Value;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};
use wcdn_walrus::{
    Aggregator, BlobId, BlobResponse, BodyError, HttpClient, HttpOptions, Publisher, StoreOptions,
    Stored,
};

use super::*;

const EPOCH: u32 = chain::FIRST_EPOCH;

struct Walrus {
    standin: Standin,
    publisher: Publisher,
    aggregator: Aggregator,
}

async fn listener() -> TcpListener {
    TcpListener::bind("127.0.0.1:0").await.unwrap()
}

/// One publisher, one aggregator and one storage node, with something else about them.
async fn walrus(change: impl FnOnce(&mut StandinOptions)) -> Walrus {
    let mut options = StandinOptions {
        encoding: Encoding::new(100).unwrap(),
        publisher: listener().await,
        aggregators: vec![listener().await],
        storage_nodes: vec![listener().await],
        full_node: listener().await,
        epoch_duration: Duration::from_secs(86_400),
        dir: None,
        visible_after: Duration::ZERO,
        max_body: MAX_BODY,
        max_quilt_body: MAX_QUILT_BODY,
    };
    change(&mut options);
    let standin = Standin::start(options, CancellationToken::new()).await.unwrap();
    let http = HttpClient::new(HttpOptions::default());
    Walrus {
        publisher: Publisher::new(http.clone(), standin.publisher_url.clone()),
        aggregator: Aggregator::new(http, standin.aggregator_urls[0].clone()),
        standin,
    }
}

impl Walrus {
    async fn store(&self, blob: impl Into<Bytes>) -> BlobId {
        let stored = self.publisher.store(blob.into(), StoreOptions::default()).await;
        stored.unwrap().blob_id()
    }

    /// Stores a blob that outlasts the next epoch change.
    async fn store_for_two_epochs(&self, blob: &'static str) -> BlobId {
        let options = StoreOptions { epochs: Some(2), ..StoreOptions::default() };
        self.publisher.store(blob.into(), options).await.unwrap().blob_id()
    }

    /// Stores a blob, and tells its object, too.
    async fn store_new(&self, blob: &'static str) -> (BlobId, String) {
        let stored = self.publisher.store(blob.into(), StoreOptions::default()).await.unwrap();
        let Stored::NewlyCreated { blob, object, .. } = stored else {
            panic!("{stored:?}");
        };
        (blob, object)
    }

    fn reads_from(&self) -> &BaseUrl {
        &self.standin.aggregator_urls[0]
    }

    fn node(&self) -> &BaseUrl {
        &self.standin.storage_node_urls[0]
    }

    async fn fault(&self, faults: Value) {
        fault(self.reads_from(), faults).await;
    }
}

async fn fault(daemon: &BaseUrl, faults: Value) {
    let reply = ask(daemon, "PUT", "/_faults", &faults.to_string()).await;
    assert!(reply.starts_with("HTTP/1.1 200"), "{reply}");
}

/// One request on a connection of its own; everything that comes back.
async fn ask(daemon: &BaseUrl, method: &str, path: &str, body: &str) -> String {
    String::from_utf8_lossy(&exchange(daemon, method, path, "", body).await).into_owned()
}

/// The status and the body of a GET, with a range if that is not empty.
async fn get(daemon: &BaseUrl, path: &str, range: &str) -> (u16, Vec<u8>) {
    let range = if range.is_empty() { String::new() } else { format!("range: {range}\r\n") };
    let reply = exchange(daemon, "GET", path, &range, "").await;
    let end = reply.windows(4).position(|bytes| bytes == b"\r\n\r\n").unwrap();
    let status = str::from_utf8(&reply["HTTP/1.1 ".len()..][..3]).unwrap();
    (status.parse().unwrap(), reply[end + 4..].to_vec())
}

async fn exchange(
    daemon: &BaseUrl,
    method: &str,
    path: &str,
    headers: &str,
    body: &str,
) -> Vec<u8> {
    let url = daemon.to_string();
    let address = url.strip_prefix("http://").unwrap();
    let mut stream = TcpStream::connect(address).await.unwrap();
    let length = body.len();
    let request = format!(
        "{method} {path} HTTP/1.1\r\nhost: walrus\r\nconnection: close\r\n{headers}\
         content-length: {length}\r\n\r\n{body}"
    );
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut reply = Vec::new();
    stream.read_to_end(&mut reply).await.unwrap();
    reply
}

/// The reason that an error gives.
fn reason(body: &[u8]) -> String {
    let error: Value = serde_json::from_slice(body).unwrap();
    error["error"]["details"][0]["reason"].as_str().unwrap().to_owned()
}

async fn all(mut response: BlobResponse) -> (Vec<u8>, Result<(), BodyError>) {
    let mut body = Vec::new();
    loop {
        match response.chunk().await {
            Ok(Some(chunk)) => body.extend_from_slice(&chunk),
            Ok(None) => return (body, Ok(())),
            Err(error) => return (body, Err(error)),
        }
    }
}
