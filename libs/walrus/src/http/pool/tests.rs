use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
    sync::mpsc,
};
use tokio_util::task::TaskTracker;

use super::*;
use crate::{Aggregator, AggregatorError, BlobId, HttpClient, HttpOptions};

const ANSWER: &[u8] = b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nOK";

const ID: BlobId = BlobId::from_bytes([1; 32]);

/// `false` when there is no further one.
async fn read_head(stream: &mut TcpStream) -> bool {
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        match stream.read_u8().await {
            Ok(byte) => head.push(byte),
            Err(_closed) => return false,
        }
    }
    true
}

/// An aggregator of which a connection answers so many requests so, and closes at the next one; gives how
/// many connections were made once `client` is done.
async fn connections(
    (answers, answer): (usize, &'static [u8]),
    options: HttpOptions,
    client: impl AsyncFnOnce(Aggregator, mpsc::Receiver<()>),
) -> usize {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap()).parse().unwrap();
    let (closed, closes) = mpsc::channel(16);
    let tasks = TaskTracker::new();
    let mut accepted = 0;
    let serve = async {
        loop {
            let (mut stream, _) = listener.accept().await.unwrap();
            accepted += 1;
            let closed = closed.clone();
            tasks.spawn(async move {
                for _ in 0..answers {
                    if !read_head(&mut stream).await {
                        return closed.send(()).await;
                    }
                    stream.write_all(answer).await.unwrap();
                }
                read_head(&mut stream).await;
                Ok(())
            });
        }
    };
    tokio::select! {
        () = serve => {}
        () = client(Aggregator::new(HttpClient::new(options), url), closes) => {}
    }
    accepted
}

#[tokio::test]
async fn sequential_requests_reuse_a_connection_and_concurrent_ones_do_not() {
    let made = connections((usize::MAX, ANSWER), HttpOptions::default(), async |aggregator, _| {
        for _ in 0..3 {
            let mut blob = aggregator.blob(&ID).await.unwrap();
            assert_eq!(blob.chunk().await.unwrap().unwrap(), "OK");
        }
        let (one, other) = tokio::join!(aggregator.blob(&ID), aggregator.blob(&ID));
        drop((one.unwrap(), other.unwrap()));
    });
    assert_eq!(made.await, 2);
}

#[tokio::test]
async fn a_request_that_meets_a_closing_connection_is_sent_once_more() {
    let made = connections((1, ANSWER), HttpOptions::default(), async |aggregator, _| {
        for _ in 0..3 {
            aggregator.blob(&ID).await.unwrap().chunk().await.unwrap();
        }
    });
    assert_eq!(made.await, 3);
}

#[tokio::test]
async fn a_new_connection_that_breaks_is_not_tried_again() {
    let made = connections((0, ANSWER), HttpOptions::default(), async |aggregator, _| {
        let error = aggregator.status().await.unwrap_err();
        assert!(matches!(error, AggregatorError::Connect { .. }), "{error:?}");
    });
    assert_eq!(made.await, 1);
}

#[tokio::test]
async fn a_short_answer_that_nobody_reads_does_not_cost_its_connection() {
    let made = connections((usize::MAX, ANSWER), HttpOptions::default(), async |aggregator, _| {
        for _ in 0..3 {
            aggregator.status().await.unwrap();
        }
    });
    assert_eq!(made.await, 1);
}

#[tokio::test]
async fn an_answer_that_is_given_up_closes_its_connection() {
    const LONG: &[u8] = b"HTTP/1.1 200 OK\r\ncontent-length: 1000000\r\n\r\nOK";
    let options = HttpOptions::default();
    let made = connections((usize::MAX, LONG), options, async |aggregator, mut closes| {
        drop(aggregator.blob(&ID).await.unwrap());
        closes.recv().await.unwrap();
        aggregator.blob(&ID).await.unwrap();
    });
    assert_eq!(made.await, 2);
}

#[tokio::test]
async fn a_connection_that_nobody_uses_is_closed_in_time() {
    let options =
        HttpOptions { pool_idle_timeout: Duration::from_millis(50), ..HttpOptions::default() };
    let made = connections((usize::MAX, ANSWER), options, async |aggregator, mut closes| {
        aggregator.blob(&ID).await.unwrap().chunk().await.unwrap();
        closes.recv().await.unwrap();
    });
    assert_eq!(made.await, 1);
}

#[tokio::test]
async fn no_more_connections_are_kept_than_may_be() {
    let options = HttpOptions { max_idle_per_host: 1, ..HttpOptions::default() };
    let made = connections((usize::MAX, ANSWER), options, async |aggregator, mut closes| {
        let (one, other) = tokio::join!(aggregator.blob(&ID), aggregator.blob(&ID));
        one.unwrap().chunk().await.unwrap();
        other.unwrap().chunk().await.unwrap();
        closes.recv().await.unwrap();
        aggregator.blob(&ID).await.unwrap().chunk().await.unwrap();
    });
    assert_eq!(made.await, 2);
}
