//! Draining of unread request bodies, such as when a request is rejected on its headers.
//!
//! Many clients read the response only after sending the whole body. They would never see the error if the connection
//! closed first, so the rest of the body is read and discarded.

use std::{
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};

use axum::{
    Error,
    body::{Body, HttpBody},
};
use bytes::Bytes;
use http::{HeaderMap, Version, header::EXPECT};
use http_body_util::BodyExt as _;
use hyper::body::{Frame, SizeHint};
use parking_lot::Mutex;
use tokio::time::timeout;
use wcdn_core::lifecycle::Lifecycle;

/// Time limits for draining: in total, in total for file uploads, and while the client is idle.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(30);
const UPLOAD_DRAIN_TIMEOUT: Duration = Duration::from_secs(10 * 60);
const DRAIN_IDLE_TIMEOUT: Duration = Duration::from_secs(30);

/// Time limit for draining over HTTP/2, where dropping the body resets the stream. Some clients, such as curl 7.88,
/// lose a response that arrives together with the reset, so the reset is delayed.
const HTTP2_DRAIN_TIMEOUT: Duration = Duration::from_secs(5);

/// The unread remainder of a request body, available once the handler drops the body.
#[derive(Debug, Clone)]
pub(crate) struct UnreadBody {
    remainder: Arc<Mutex<Option<Body>>>,
    drain_timeout: Duration,
}

/// A body wrapper that saves its unread remainder on drop.
struct TrackedBody {
    body: Body,
    leftover: UnreadBody,
    /// Whether the client waits for `100 Continue`, which the first read sends.
    is_waiting: bool,
}

impl UnreadBody {
    /// Creates an empty slot for a request whose body has not been read yet.
    pub(super) fn new(version: Version, is_upload: bool) -> Self {
        let drain_timeout = match is_upload {
            _ if version > Version::HTTP_11 => HTTP2_DRAIN_TIMEOUT,
            true => UPLOAD_DRAIN_TIMEOUT,
            false => DRAIN_TIMEOUT,
        };
        Self { remainder: Arc::default(), drain_timeout }
    }

    /// Wraps a request body so that its remainder is saved. With `Expect`, that happens only after the first read,
    /// because the client waits before sending.
    pub(crate) fn track(&self, body: Body, headers: &HeaderMap) -> Body {
        let is_waiting = headers.contains_key(EXPECT);
        Body::new(TrackedBody { body, leftover: self.clone(), is_waiting })
    }

    /// Drains the remainder in a background task while the response is sent.
    pub(crate) fn discard(&self, lifecycle: &Lifecycle) {
        let Some(mut remainder) = self.remainder.lock().take() else { return };
        let drain = async move {
            while let Ok(Some(Ok(_))) = timeout(DRAIN_IDLE_TIMEOUT, remainder.frame()).await {}
        };
        let drain = timeout(self.drain_timeout, drain);
        let drain = lifecycle.close_connections.clone().run_until_cancelled_owned(drain);
        lifecycle.tasks.spawn(drain);
    }
}

impl Drop for TrackedBody {
    fn drop(&mut self) {
        if !self.is_waiting && !self.body.is_end_stream() {
            *self.leftover.remainder.lock() = Some(std::mem::take(&mut self.body));
        }
    }
}

impl HttpBody for TrackedBody {
    type Data = Bytes;
    type Error = Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Error>>> {
        self.is_waiting = false;
        Pin::new(&mut self.body).poll_frame(cx)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
