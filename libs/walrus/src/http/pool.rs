//! The connection pool: hyper-util's client, plus one retry when a server closes an idle connection.

use std::{error::Error, fmt, io, sync::atomic::Ordering::Relaxed, time::Duration};

use http::{Extensions, Method, Request, Response};
use hyper::body::Incoming;
use hyper_rustls::HttpsConnector;
use hyper_util::{
    client::legacy::{self, Builder, Client},
    rt::{TokioExecutor, TokioTimer},
};

use super::{
    broken, causes,
    connector::{Connector, ResponseReceivedFlag},
    dial::Dial,
    outage::Unanswered,
    payload::Payload,
};

/// Keep-alive connections, by scheme and authority.
#[derive(Debug)]
pub(super) struct Pool {
    builder: Builder,
    pooled: Client<Connector, Payload>,
    /// Keeps no connections. Retries use it, because other idle connections may be closing too.
    unpooled: Client<Connector, Payload>,
}

/// An error of hyper-util's client that displays as its cause, without the "client error" prefix.
#[derive(Debug)]
pub(super) struct ClientError(legacy::Error);

/// Size limit of a connection's buffer, and therefore of a response head. With hyper's default of
/// 400 KiB, a thousand connections would use too much memory.
const MAX_BUFFER: usize = 64 << 10;

impl Pool {
    pub(super) fn new(
        connector: HttpsConnector<Dial>,
        max_idle_per_host: usize,
        idle_timeout: Duration,
    ) -> Self {
        let mut builder = Client::builder(TokioExecutor::new());
        builder.pool_timer(TokioTimer::new()).pool_idle_timeout(idle_timeout);
        builder.pool_max_idle_per_host(max_idle_per_host).http1_max_buf_size(MAX_BUFFER);
        Self::build(builder, connector)
    }

    /// Returns an empty pool with the same limits.
    pub(super) fn with_connector(&self, connector: HttpsConnector<Dial>) -> Self {
        Self::build(self.builder.clone(), connector)
    }

    fn build(builder: Builder, connector: HttpsConnector<Dial>) -> Self {
        let connector = Connector(connector.into());
        let unpooled = builder.clone().pool_max_idle_per_host(0).build(connector.clone());
        Self { pooled: builder.build(connector), unpooled, builder }
    }

    /// Sends a request. hyper-util retries a request that it had not started to write; this also
    /// retries a GET or HEAD that was written to a connection which the server was closing.
    pub(super) async fn send(
        &self,
        request: Request<Payload>,
    ) -> Result<Response<Incoming>, Unanswered> {
        let retry = copy_for_retry(&request);
        let result = match (self.pooled.request(request).await, retry) {
            (Err(error), Some(retry)) if is_idle_close(&error) => {
                self.unpooled.request(retry).await
            }
            (result, _) => result,
        };
        let response = match result {
            Ok(response) => response,
            Err(error) if error.is_connect() => {
                return Err(Unanswered::Unconnected(Box::new(ClientError(error))));
            }
            Err(error) => {
                let error = Box::pin(broken::into_hyper_error(ClientError(error))).await;
                return Err(Unanswered::Broken(error));
            }
        };
        if let Some(ResponseReceivedFlag(flag)) = response.extensions().get() {
            flag.store(true, Relaxed);
        }
        Ok(response)
    }
}

impl ClientError {
    /// Returns the error that this one stands for.
    pub(super) fn inner(&self) -> &(dyn Error + 'static) {
        self.0.source().unwrap_or(&self.0)
    }
}

impl fmt::Display for ClientError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self.inner(), f)
    }
}

impl Error for ClientError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        self.inner().source()
    }
}

/// Copies a request if it is safe and possible to send it twice.
fn copy_for_retry(request: &Request<Payload>) -> Option<Request<Payload>> {
    let (&Method::GET | &Method::HEAD, Payload::Whole(body)) = (request.method(), request.body())
    else {
        return None;
    };
    let mut copy = Request::new(Payload::Whole(body.clone()));
    copy.method_mut().clone_from(request.method());
    copy.uri_mut().clone_from(request.uri());
    copy.headers_mut().clone_from(request.headers());
    Some(copy)
}

/// Returns true if the server closed a connection on which it had responded before. That is a race
/// with its keep-alive timeout, not a failure of the server.
fn is_idle_close(error: &legacy::Error) -> bool {
    let mut extras = Extensions::new();
    if let Some(connection) = error.connect_info() {
        connection.get_extras(&mut extras);
    }
    let was_reused = extras.get().is_some_and(|ResponseReceivedFlag(flag)| flag.load(Relaxed));
    was_reused && causes(error).any(is_close)
}

fn is_close(error: &(dyn Error + 'static)) -> bool {
    use io::ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, NotConnected};
    if let Some(error) = error.downcast_ref::<hyper::Error>() {
        return error.is_incomplete_message() || error.is_canceled() || error.is_closed();
    }
    error.downcast_ref::<io::Error>().is_some_and(|error| {
        matches!(error.kind(), BrokenPipe | ConnectionAborted | ConnectionReset | NotConnected)
    })
}

#[cfg(test)]
mod tests;
