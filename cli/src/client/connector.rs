//! TCP connections to a control plane.

use std::task::{Context, Poll};

use futures_util::{TryFutureExt as _, future::BoxFuture};
use http::Uri;
use hyper_util::{client::legacy::connect::HttpConnector, rt::TokioIo};
use tokio::net::TcpStream;
use tonic::codegen::Service;

/// A connector whose sockets queue little unsent data. On a slow link, keepalive pings would
/// otherwise time out behind megabytes of an upload.
pub(super) struct Connector(HttpConnector);

impl Default for Connector {
    fn default() -> Self {
        let mut connector = HttpConnector::new();
        // tonic adds TLS for `https`.
        connector.enforce_http(false);
        connector.set_nodelay(true);
        Self(connector)
    }
}

impl Service<Uri> for Connector {
    type Response = TokioIo<TcpStream>;
    type Error = <HttpConnector as Service<Uri>>::Error;
    type Future = BoxFuture<'static, Result<Self::Response, Self::Error>>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        self.0.poll_ready(cx)
    }

    fn call(&mut self, uri: Uri) -> Self::Future {
        Box::pin(self.0.call(uri).inspect_ok(limit_unsent_bytes))
    }
}

#[cfg(target_os = "linux")]
fn limit_unsent_bytes(stream: &TokioIo<TcpStream>) {
    const MAX_UNSENT_BYTES: u32 = 128 << 10;
    // The connection also works without the option.
    drop(socket2::SockRef::from(stream.inner()).set_tcp_notsent_lowat(MAX_UNSENT_BYTES));
}

#[cfg(not(target_os = "linux"))]
fn limit_unsent_bytes(_: &TokioIo<TcpStream>) {}
