//! Drives an HTTP/2 connection: its requests, the protocol, the socket and the scheduler's rounds, in that order.

use std::{
    future::Future,
    pin::Pin,
    task::{Context, Poll},
};

use hyper::rt::Write;

use super::{pace::Pace, requests::Requests, write_buffer::WriteBuffer};
use crate::{progress::Progress, socket::SocketControl, streams::scheduler::Scheduler};

/// A future that completes with hyper's `connection`, which writes to `buffer`.
pub(super) struct Driver<'a, C, S, T> {
    pub(super) connection: C,
    pub(super) requests: Requests,
    pub(super) buffer: WriteBuffer<S, T>,
    pub(super) scheduler: &'a Scheduler,
    pub(super) pace: Pace,
    pub(super) progress: &'a Progress,
    pub(super) socket: &'a SocketControl,
}

impl<C: Future + Unpin, S: Write + Unpin, T> Future for Driver<'_, C, S, T> {
    type Output = C::Output;

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<C::Output> {
        let this = self.get_mut();
        let _has_polled_all = this.requests.poll_woken(cx).is_ready();
        if let Poll::Ready(result) = Pin::new(&mut this.connection).poll(cx) {
            return Poll::Ready(result);
        }
        let is_drained = this.buffer.poll_send(cx).is_ready();
        if is_drained {
            this.pace.record_drained(this.progress.written());
            this.socket.limit_unsent(this.pace.unsent_limit());
            this.scheduler.record_drained();
        } else {
            this.pace.record_full();
        }
        // New responses, and those that the write has unblocked, must compete for the next round.
        if this.requests.poll_woken(cx).is_ready() && is_drained {
            this.scheduler.start_round(this.pace.round_bytes(), cx);
        }
        Poll::Pending
    }
}
