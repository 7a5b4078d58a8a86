//! A response body that yields data only in its turn.

use std::{
    marker::PhantomData,
    pin::Pin,
    task::{Context, Poll, ready},
};

use bytes::Buf as _;
use http_body::{Frame, SizeHint};

use crate::{handler::Body, streams::scheduler::Turns};

/// A body of handler `H`, under the control of its connection's scheduler.
#[derive(Debug)]
pub(crate) struct ScheduledBody<B, H> {
    body: B,
    turns: Turns,
    handler: PhantomData<fn(&H)>,
}

impl<B, H> ScheduledBody<B, H> {
    pub(crate) fn new(body: B, turns: Turns) -> Self {
        Self { body, turns, handler: PhantomData }
    }
}

impl<B: Body<H>, H> http_body::Body for ScheduledBody<B, H> {
    type Data = B::Data;
    type Error = B::Error;

    fn poll_frame(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<B::Data>, B::Error>>> {
        let Self { body, turns, .. } = self.get_mut();
        let remaining = body.size_hint().upper().and_then(|bytes| usize::try_from(bytes).ok());
        let allowed = ready!(turns.poll_begin(cx, remaining.unwrap_or(usize::MAX).max(1)));
        let polled = body.poll_chunk(cx, allowed);
        let used = match &polled {
            Poll::Ready(Some(Ok(frame))) => frame.data_ref().map_or(0, B::Data::remaining),
            _ => 0,
        };
        turns.end(allowed, used);
        polled
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
