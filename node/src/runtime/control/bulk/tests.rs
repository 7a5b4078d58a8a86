use std::{convert::Infallible, future};

use futures_util::{StreamExt as _, stream};
use http_body_util::StreamBody;
use hyper::{body::Incoming, server::conn::http2, service::service_fn};
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::{net::TcpListener, time};
use tokio_util::task::TaskTracker;

use super::{
    pool::{IDLE_TIMEOUT, MAX_CONNECTIONS},
    *,
};

/// Connects to a server that numbers its connections, and rejects calls on those above `limit`.
/// The session has number 0.
async fn connect(limit: usize) -> BulkChannel {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    TaskTracker::new().spawn(async move {
        for number in 0..usize::MAX {
            let (socket, _) = listener.accept().await.unwrap();
            let service = service_fn(move |_: Request<Incoming>| {
                let status = match number > limit {
                    true => Status::resource_exhausted("(limits.max_connections_per_client)"),
                    false => Status::ok(""),
                };
                let mut response = status.into_http::<Full<Bytes>>();
                response.headers_mut().insert("number", HeaderValue::from(number));
                future::ready(Ok::<_, Infallible>(response))
            });
            let server = http2::Builder::new(TokioExecutor::new());
            TaskTracker::new().spawn(server.serve_connection(TokioIo::new(socket), service));
        }
    });
    let endpoint = Endpoint::from_shared(url).unwrap();
    let session = endpoint.connect().await.unwrap();
    BulkChannel { pool: Arc::new(Pool::new(endpoint)), session }
}

/// Makes overlapping calls, and returns the number of each call's connection.
async fn connections_of(channel: &BulkChannel, calls: usize) -> Vec<usize> {
    let mut responses = Vec::new();
    for _ in 0..calls {
        responses.push(channel.clone().call(Request::new(Body::empty())).await.unwrap());
    }
    responses.iter().map(|it| it.headers()["number"].to_str().unwrap().parse().unwrap()).collect()
}

#[tokio::test]
async fn pool_grows_with_concurrent_calls_and_shrinks_when_idle() {
    let channel = connect(usize::MAX).await;
    let expected: Vec<usize> = (1..=MAX_CONNECTIONS).chain([1, 2]).collect();
    assert_eq!(connections_of(&channel, expected.len()).await, expected);
    channel.pool.close_idle();
    assert_eq!(connections_of(&channel, 2).await, [1, 2]);

    let busy = channel.pool.checkout();
    time::pause();
    time::advance(IDLE_TIMEOUT).await;
    time::resume();
    channel.pool.close_idle();
    drop(busy);
    assert_eq!(connections_of(&channel, 2).await, [1, MAX_CONNECTIONS + 1]);
}

#[tokio::test]
async fn calls_share_connections_at_the_control_planes_limit() {
    assert_eq!(connections_of(&connect(2).await, 4).await, [1, 2, 1, 2]);
    assert_eq!(connections_of(&connect(0).await, 2).await, [0, 0]);
}

#[tokio::test(start_paused = true)]
async fn response_times_out_only_without_progress() {
    let frames = stream::iter(0..10).then(|_| async {
        sleep(STALL_TIMEOUT / 2).await;
        Ok::<_, Status>(Frame::data(Bytes::from_static(b"x")))
    });
    let slow = Body::new(StreamBody::new(frames.chain(stream::pending())));
    let mut body = TimedBody::wrap(slow, None, None);
    for _ in 0..10 {
        assert!(body.frame().await.unwrap().is_ok());
    }
    assert_eq!(body.frame().await.unwrap().unwrap_err().code(), Code::DeadlineExceeded);
}
