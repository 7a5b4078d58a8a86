//! Records a connection's activity for the periodic timeout check.

use std::{
    fs::File,
    io,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering::Relaxed},
    },
    task::{Context, Poll, ready},
};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::socket::{RawSocket, poll_send_file};

/// The activity of one connection. Phases only apply to HTTP/1.1.
///
/// Each phase change increments `step`, whose two low bits hold the phase. An unchanged value means that nothing
/// happened between two checks, so requests never read the clock for timeouts. Relaxed ordering is enough: the
/// values publish no other memory, and only the connection's task changes the phase.
#[derive(Debug, Default)]
pub(crate) struct Progress {
    step: AtomicU32,
    written: AtomicU64,
    write_blocked: AtomicBool,
    /// Sequence number of the partly received HTTP/2 frame, or 0.
    partial_frame: AtomicU64,
    /// Whether an HTTP/2 client has exceeded its frame budget.
    flooding: AtomicBool,
    /// Whether an HTTP/1.1 connection closes after the current response.
    closing: AtomicBool,
}

/// The state of an HTTP/1.1 connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Phase {
    /// No byte has arrived yet.
    Connected = 0,
    /// Part of a request head has arrived.
    Head = 1,
    /// A response is being prepared or sent.
    Responding = 2,
    /// Between two requests.
    Idle = 3,
}

impl Progress {
    #[inline]
    pub(crate) fn enter(&self, phase: Phase) {
        let next = (self.step.load(Relaxed) | 3).wrapping_add(1) | phase as u32;
        self.step.store(next, Relaxed);
    }

    /// Returns a value that changes with every phase change.
    pub(crate) fn step(&self) -> u32 {
        self.step.load(Relaxed)
    }

    #[inline]
    pub(crate) fn phase(step: u32) -> Phase {
        match step & 3 {
            0 => Phase::Connected,
            1 => Phase::Head,
            2 => Phase::Responding,
            _ => Phase::Idle,
        }
    }

    /// Returns the number of bytes sent so far.
    #[inline]
    pub(crate) fn written(&self) -> u64 {
        self.written.load(Relaxed)
    }

    /// Returns whether the last write found the socket full.
    pub(crate) fn is_write_blocked(&self) -> bool {
        self.write_blocked.load(Relaxed)
    }

    pub(crate) fn set_flooding(&self) {
        self.flooding.store(true, Relaxed);
    }

    #[inline]
    pub(crate) fn is_flooding(&self) -> bool {
        self.flooding.load(Relaxed)
    }

    pub(crate) fn request_close(&self) {
        self.closing.store(true, Relaxed);
    }

    #[inline]
    pub(crate) fn is_closing(&self) -> bool {
        self.closing.load(Relaxed)
    }

    #[inline]
    pub(crate) fn set_partial_frame(&self, partial_frame: u64) {
        self.partial_frame.store(partial_frame, Relaxed);
    }

    pub(crate) fn partial_frame(&self) -> u64 {
        self.partial_frame.load(Relaxed)
    }

    #[inline]
    pub(crate) fn record_write(&self, bytes: u64) {
        self.written.fetch_add(bytes, Relaxed);
    }

    #[inline]
    pub(crate) fn set_write_blocked(&self) {
        self.write_blocked.store(true, Relaxed);
    }

    /// Records incoming bytes. Between requests, they start the next head.
    #[inline]
    pub(crate) fn record_read(&self) {
        if matches!(Self::phase(self.step.load(Relaxed)), Phase::Connected | Phase::Idle) {
            self.enter(Phase::Head);
        }
    }
}

/// A stream that records its reads and writes in a [`Progress`].
#[derive(Debug)]
pub(crate) struct Tracked<S> {
    stream: S,
    progress: Arc<Progress>,
}

impl<S> Tracked<S> {
    pub(crate) fn new(stream: S, progress: Arc<Progress>) -> Self {
        Self { stream, progress }
    }

    fn track_write(&self, written: &Poll<io::Result<usize>>) {
        match written {
            Poll::Ready(Ok(bytes)) => {
                self.progress.record_write(*bytes as u64);
                self.progress.write_blocked.store(false, Relaxed);
            }
            Poll::Ready(Err(_)) => {}
            Poll::Pending => self.progress.set_write_blocked(),
        }
    }

    /// Data that is stuck in the TLS buffer counts as a blocked write.
    fn track_flush(&self, flushed: &Poll<io::Result<()>>) {
        match flushed {
            Poll::Ready(_) => self.progress.write_blocked.store(false, Relaxed),
            Poll::Pending => self.progress.set_write_blocked(),
        }
    }
}

impl<S: RawSocket> Tracked<S> {
    pub(crate) fn supports_sendfile(&self) -> bool {
        self.stream.socket().is_some()
    }

    /// Calls [`poll_send_file`] and records the result.
    pub(crate) fn poll_send_file(
        &self,
        cx: &mut Context<'_>,
        head: &[u8],
        file: (&File, u64),
        body: &[u8],
    ) -> Poll<io::Result<usize>> {
        let Some(socket) = self.stream.socket() else {
            return Poll::Ready(Err(io::ErrorKind::Unsupported.into()));
        };
        let sent = poll_send_file(socket, cx, head, file, body);
        self.track_write(&sent);
        sent
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Tracked<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        ready!(Pin::new(&mut self.stream).poll_read(cx, buffer))?;
        self.progress.record_read();
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Tracked<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write(cx, bytes);
        self.track_write(&written);
        written
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write_vectored(cx, bytes);
        self.track_write(&written);
        written
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let flushed = Pin::new(&mut self.stream).poll_flush(cx);
        self.track_flush(&flushed);
        flushed
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let closed = Pin::new(&mut self.stream).poll_shutdown(cx);
        self.track_flush(&closed);
        closed
    }
}
