//! Counts requests in flight and the body bytes sent, and limits the rate of a response body.

use std::{
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
    time::Duration,
};

use axum::body::Body;
use bytes::Bytes;
use hyper::body::{Body as HttpBody, Frame, SizeHint};
use tokio::time::{Instant, Sleep, sleep};

use super::Daemon;

/// A request that counts as in flight until this value is dropped.
#[derive(Debug)]
pub(super) struct InFlight(Arc<Daemon>);

/// A response body that is sent in chunks. The first chunk is ready at once, so that it is sent with the headers.
struct MeteredBody {
    request: InFlight,
    inner: Body,
    /// The unsent part of the last frame of `inner`.
    rest: Bytes,
    /// The rate limit in MiB/s, and the timer for the next chunk.
    pace: Option<(f64, Pin<Box<Sleep>>)>,
}

const CHUNK_BYTES: usize = 64 << 10;

/// Upper limit on the wait for one chunk, so that a tiny rate cannot overflow the clock.
const MAX_CHUNK_SECONDS: f64 = 86_400.0;

/// How far a body may fall behind its schedule and still catch up. This absorbs late timers, but a client that stops
/// reading does not get an unlimited burst afterwards.
const MAX_CATCH_UP: Duration = Duration::from_millis(250);

impl InFlight {
    pub(super) fn start(daemon: &Arc<Daemon>) -> Self {
        daemon.stats.lock().in_flight += 1;
        Self(Arc::clone(daemon))
    }

    /// Keeps the request in flight until `inner` is sent or its connection closes. A rate of 0 means no limit.
    pub(super) fn send(self, inner: Body, mib_s: f64) -> Body {
        let pace = (mib_s > 0.0).then(|| (mib_s, Box::pin(sleep(Duration::ZERO))));
        Body::new(MeteredBody { request: self, inner, rest: Bytes::new(), pace })
    }
}

impl Drop for InFlight {
    fn drop(&mut self) {
        self.0.stats.lock().in_flight -= 1;
    }
}

impl HttpBody for MeteredBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let this = self.get_mut();
        if this.rest.is_empty() {
            match ready!(Pin::new(&mut this.inner).poll_frame(cx)?).map(Frame::into_data) {
                Some(Ok(data)) => this.rest = data,
                Some(Err(trailers)) => return Poll::Ready(Some(Ok(trailers))),
                None => return Poll::Ready(None),
            }
        }
        let length = this.rest.len().min(CHUNK_BYTES);
        if let Some((mib_s, timer)) = &mut this.pace {
            if timer.deadline() > Instant::now() {
                ready!(timer.as_mut().poll(cx));
            }
            let due = timer.deadline() + timer.deadline().elapsed().saturating_sub(MAX_CATCH_UP);
            let seconds = length as f64 / (*mib_s * f64::from(1 << 20));
            timer.as_mut().reset(due + Duration::from_secs_f64(seconds.min(MAX_CHUNK_SECONDS)));
        }
        this.request.0.stats.lock().body_bytes += length as u64;
        Poll::Ready(Some(Ok(Frame::data(this.rest.split_to(length)))))
    }

    fn is_end_stream(&self) -> bool {
        self.rest.is_empty() && self.inner.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        let length = self.inner.size_hint().exact();
        length.map_or_else(SizeHint::new, |n| SizeHint::with_exact(n + self.rest.len() as u64))
    }
}
