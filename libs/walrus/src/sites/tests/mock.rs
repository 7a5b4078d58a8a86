//! A full node that gives one prepared response.

use std::{convert::Infallible, sync::Mutex};

use bytes::Bytes;
use http_body_util::BodyExt as _;
use hyper::{body::Incoming, server::conn::http2, service::service_fn};
use hyper_util::rt::{TokioExecutor, TokioIo};
use prost::Message;
use tokio::net::TcpListener;

use super::super::SuiClient;
use crate::{Headers, HttpClient, HttpOptions};

pub(super) type Reply = http::Response<axum::body::Body>;

/// The checkpoint in every gRPC response.
pub(super) const CHECKPOINT: u64 = 42;

/// Builds a successful response.
pub(super) fn message(message: impl Message) -> Reply {
    let message = message.encode_to_vec();
    let length = u32::try_from(message.len()).unwrap().to_be_bytes();
    let trailers = [("grpc-status".parse().unwrap(), 0.into())].into_iter().collect();
    let body = axum::body::Body::from([&[0], &length[..], &message].concat())
        .with_trailers(std::future::ready(Some(Ok(trailers))));
    with_checkpoint(Reply::new(axum::body::Body::new(body)))
}

/// Builds a gRPC error.
pub(super) fn status(status: tonic::Status) -> Reply {
    with_checkpoint(status.into_http())
}

/// Builds the error page of a proxy.
pub(super) fn error_page(status: u16) -> Reply {
    http::Response::builder().status(status).body("<html>proxy</html>".into()).unwrap()
}

/// Runs `call` against a node that sends `reply`. Returns its result, and the path and message of its only request.
pub(super) async fn exchange<T>(
    reply: Reply,
    call: impl AsyncFnOnce(SuiClient) -> T,
) -> (T, String, Bytes) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap()).parse().unwrap();
    let headers = Headers::parse("x-token: secret").unwrap();
    let client = SuiClient::new(&HttpClient::new(HttpOptions::default()), &url, headers);
    let (sender, mut requests) = tokio::sync::mpsc::channel(1);
    let reply = Mutex::new(Some(reply));
    let service = service_fn(|request: http::Request<Incoming>| {
        let (sender, reply) = (sender.clone(), reply.lock().unwrap().take());
        assert_eq!(request.headers()["x-token"], "secret");
        let reply = reply.expect("each method makes one call");
        async move {
            let path = request.uri().path().to_owned();
            let body = request.into_body().collect().await.unwrap().to_bytes();
            sender.send((path, body.slice(5..))).await.unwrap();
            Ok::<_, Infallible>(reply)
        }
    });
    let serve = async {
        let stream = TokioIo::new(listener.accept().await.unwrap().0);
        http2::Builder::new(TokioExecutor::new()).serve_connection(stream, service).await
    };
    let result = tokio::select! {
        result = Box::pin(call(client.clone())) => result,
        ended = Box::pin(serve) => panic!("the connection ended: {ended:?}"),
    };
    let (path, request) = requests.try_recv().unwrap_or_default();
    (result, path, request)
}

fn with_checkpoint(mut reply: Reply) -> Reply {
    reply.headers_mut().insert("x-sui-checkpoint-height", CHECKPOINT.into());
    reply
}
