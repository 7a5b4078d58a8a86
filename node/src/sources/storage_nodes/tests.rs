use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use bytes::Bytes;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpListener,
    task::spawn_blocking,
    time::{Instant, advance},
};
use wcdn_walrus::{BaseUrl, HttpClient, HttpOptions};

use super::*;

fn encoding() -> Encoding {
    Encoding::new(10).unwrap()
}

fn hashes() -> SliverHashes {
    SliverHashes::compute(encoding(), &[Bytes::from_static(b"walrus")]).unwrap()
}

/// What a storage node does with each request.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Does {
    Give,
    Lack,
    Lie,
    /// Never responds, and advances the paused clock past the hedging delay.
    Hang,
}

/// A storage node, and how often it was asked.
async fn node(does: Does) -> (BaseUrl, Arc<AtomicUsize>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap()).parse().unwrap();
    let asked = Arc::new(AtomicUsize::new(0));
    let count = Arc::clone(&asked);
    TaskTracker::new().spawn(async move {
        let mut held = Vec::new();
        while let Ok((mut stream, _)) = listener.accept().await {
            let mut head = Vec::new();
            while !head.ends_with(b"\r\n\r\n") {
                head.push(stream.read_u8().await.unwrap());
            }
            count.fetch_add(1, Relaxed);
            let mut body = hashes().to_bcs();
            body[200] ^= u8::from(does == Does::Lie);
            let (status, body) = match does {
                Does::Lack => ("404 Not Found", Vec::new()),
                _ => ("200 OK", body),
            };
            let head = format!(
                "HTTP/1.1 {status}\r\nconnection: close\r\ncontent-length: {}\r\n\r\n",
                body.len()
            );
            if does == Does::Hang {
                held.push(stream);
                let hedge_delay = latency::LatencyEstimator::default().hedge_delay();
                advance(hedge_delay + Duration::from_millis(10)).await;
            } else {
                stream.write_all(&[head.as_bytes(), &body].concat()).await.unwrap();
            }
        }
    });
    (url, asked)
}

fn proofs(urls: &[BaseUrl]) -> StorageNodes {
    let http = HttpClient::new(HttpOptions::default());
    let ends = (TaskTracker::new(), CancellationToken::new());
    let nodes = urls.iter().map(|url| StorageNode::new(http.clone(), url.clone())).collect();
    StorageNodes::new(nodes, encoding(), &Arc::default(), ends)
}

async fn found(urls: &[BaseUrl]) -> Option<Arc<SliverHashes>> {
    proofs(urls).request_hashes(hashes().blob_id()).unwrap().within(Duration::from_secs(9)).await
}

#[tokio::test(start_paused = true)]
async fn one_good_node_suffices_when_others_miss_corrupt_or_hang() {
    // A blocking task keeps the paused clock from auto-advancing during socket I/O. It ends with the test.
    let (_running, finished) = std::sync::mpsc::sync_channel::<()>(0);
    let _clock_guard = spawn_blocking(move || finished.recv_timeout(Duration::from_secs(30)));
    for others in [Does::Lack, Does::Lie, Does::Hang] {
        let mut urls = vec![node(Does::Give).await.0];
        for _ in 0..2 {
            urls.push(node(others).await.0);
        }
        let began = Instant::now();
        assert_eq!(found(&urls).await.as_deref(), Some(&hashes()), "{others:?}");
        assert!(began.elapsed() < latency::LatencyEstimator::default().timeout(0), "{others:?}");
    }
}

#[tokio::test]
async fn lookup_stops_after_three_nodes_lack_the_metadata() {
    let mut nodes = Vec::new();
    for _ in 0..5 {
        nodes.push(node(Does::Lack).await);
    }
    let urls: Vec<_> = nodes.iter().map(|(url, _)| url.clone()).collect();
    assert_eq!(found(&urls).await, None);
    assert_eq!(
        nodes.iter().map(|(_, asked)| asked.load(Relaxed)).sum::<usize>(),
        MAX_NODES_TRIED_PER_BLOB
    );
}

#[tokio::test]
async fn without_nodes_nothing_is_waited_for() {
    assert!(proofs(&[]).request_hashes(hashes().blob_id()).is_none());
}
