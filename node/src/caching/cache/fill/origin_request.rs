//! A request to an origin whose response has not been read yet.

use std::{
    future::ready,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
};

use futures_util::{FutureExt as _, future::BoxFuture};
use tokio::time::Instant;
use wcdn_types::Position;

use crate::origin::{
    Origin, Permit,
    attempt::{AttemptError, Download},
};

/// A request to an origin whose response has not arrived yet.
pub(crate) struct OriginRequest<'a, T> {
    pub(super) origin: Arc<Origin>,
    pub(super) sent_at: Instant,
    pub(super) response: BoxFuture<'a, Result<T, AttemptError>>,
}

/// A request for a blob that can move to another download.
pub(super) struct PendingRequest {
    pub(super) request: OriginRequest<'static, Download>,
    pub(super) is_whole_blob: bool,
}

/// A request for the whole blob, and the log position that was known when it was sent.
pub(super) struct Handover {
    pub(super) request: PendingRequest,
    pub(super) position: Position,
}

impl<'a, T> OriginRequest<'a, T> {
    /// Creates the request that `send` makes with this permit.
    pub(crate) fn new(
        permit: Permit,
        send: impl FnOnce(Permit) -> BoxFuture<'a, Result<T, AttemptError>>,
    ) -> Self {
        let origin = Arc::clone(permit.origin());
        Self { origin, sent_at: Instant::now(), response: send(permit) }
    }
}

impl<T> Future for OriginRequest<'_, T> {
    type Output = Result<T, AttemptError>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        self.response.poll_unpin(context)
    }
}

impl PendingRequest {
    /// Wraps a request whose head has arrived.
    pub(super) fn opened(download: Download, sent_at: Instant, is_whole_blob: bool) -> Self {
        let origin = Arc::clone(download.origin());
        let request = OriginRequest { origin, sent_at, response: ready(Ok(download)).boxed() };
        Self { request, is_whole_blob }
    }
}
