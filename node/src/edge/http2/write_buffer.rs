//! Writes of an HTTP/2 connection, buffered until it has nothing more to do.
//!
//! The library hands over each frame of a body by itself, and flushes after it: a system call, and
//! packets of its own, for every response, where a viewer has asked for many at once. So what it writes
//! is copied here, and leaves when there is much of it, or when the connection has been polled. A TLS
//! stream has a buffer of its own, so its writes pass through and only the flush is deferred.

use std::{
    future::Future,
    io::{self, IoSlice},
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
};

use hyper::rt::{Read, ReadBufCursor, Write};
use parking_lot::Mutex;

use super::streams::Streams;

/// Bytes that are gathered at most. They stay here only while the viewer takes none, charged to nothing, and
/// then no more are added: what else it is owed lies where it is charged.
const MOST: usize = 64 << 10;

/// A stream whose writes are gathered; clones are of the same stream.
#[derive(Debug)]
pub(crate) struct WriteBuffer<S>(Arc<Mutex<Buffered<S>>>);

#[derive(Debug)]
struct Buffered<S> {
    stream: S,
    /// Whether `stream` buffers writes itself. If so, `bytes` stays empty.
    passes_through: bool,
    /// Written here, of which the first `sent` have left.
    bytes: Vec<u8>,
    sent: usize,
    /// Whether anything may still be on this side of the socket.
    is_unsent: bool,
    /// Whether that is because the socket took no more.
    is_full: bool,
    /// Why they could not leave, until the connection is told.
    failure: Option<io::Error>,
    /// Whose bytes these are: told when all have left, since what is withheld by then is cut.
    streams: Arc<Streams>,
}

/// A connection over a [`WriteBuffer`] stream, which sends what was gathered each time it is polled.
#[derive(Debug)]
pub(crate) struct Flushing<C, S> {
    pub(crate) connection: C,
    stream: WriteBuffer<S>,
}

impl<S> Clone for WriteBuffer<S> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<S> WriteBuffer<S> {
    pub(crate) fn new(stream: S, streams: Arc<Streams>) -> Self {
        Self(Arc::new(Mutex::new(Buffered {
            stream,
            passes_through: false,
            bytes: Vec::new(),
            sent: 0,
            is_unsent: false,
            is_full: false,
            failure: None,
            streams,
        })))
    }

    /// Wraps a stream that buffers writes until it is flushed.
    pub(crate) fn over_buffered(stream: S, streams: Arc<Streams>) -> Self {
        let buffer = Self::new(stream, streams);
        buffer.0.lock().passes_through = true;
        buffer
    }

    /// Sends for a connection that writes to this.
    pub(crate) fn send_for<C>(self, connection: C) -> Flushing<C, S> {
        Flushing { connection, stream: self }
    }
}

impl<S: Write + Unpin> Buffered<S> {
    /// Sends all there is.
    fn send(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.is_full = true;
        while self.sent < self.bytes.len() {
            let rest = &self.bytes[self.sent..];
            match ready!(Pin::new(&mut self.stream).poll_write(cx, rest))? {
                0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                sent => self.sent += sent,
            }
        }
        (self.bytes, self.sent) = (Vec::new(), 0);
        ready!(Pin::new(&mut self.stream).poll_flush(cx))?;
        (self.is_unsent, self.is_full) = (false, false);
        self.streams.sent();
        Poll::Ready(Ok(()))
    }

    fn push(&mut self, bytes: &[u8]) -> usize {
        if self.bytes.is_empty() {
            self.bytes.reserve_exact(MOST);
        }
        let taken = bytes.len().min(MOST - self.bytes.len());
        self.bytes.extend_from_slice(&bytes[..taken]);
        taken
    }
}

impl<C, S> Future for Flushing<C, S>
where
    C: Future + Unpin,
    S: Write + Unpin,
{
    type Output = C::Output;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let ended = Pin::new(&mut self.connection).poll(cx);
        if ended.is_pending() {
            let mut buffered = self.stream.0.lock();
            if buffered.is_unsent
                && let Poll::Ready(Err(error)) = buffered.send(cx)
            {
                buffered.failure = Some(error);
                cx.waker().wake_by_ref();
            }
        }
        ended
    }
}

impl<S: Read + Unpin> Read for WriteBuffer<S> {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: ReadBufCursor<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0.lock().stream).poll_read(cx, buffer)
    }
}

impl<S: Write + Unpin> Write for WriteBuffer<S> {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(cx, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let mut buffered = self.0.lock();
        if buffered.is_full || buffered.bytes.len() == MOST {
            ready!(buffered.send(cx))?;
        }
        buffered.is_unsent = true;
        if buffered.passes_through {
            return Pin::new(&mut buffered.stream).poll_write_vectored(cx, slices);
        }
        Poll::Ready(Ok(slices.iter().map(|slice| buffered.push(slice)).sum()))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    /// Sends nothing yet, and fails where that failed.
    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(self.0.lock().failure.take().map_or(Ok(()), Err))
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut buffered = self.0.lock();
        ready!(buffered.send(cx))?;
        Pin::new(&mut buffered.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use std::{
        future::{pending, poll_fn},
        task::Waker,
    };

    use hyper_util::rt::TokioIo;
    use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};

    use super::*;

    /// Writes that came one by one; none is taken where it is closed.
    #[derive(Debug, Default)]
    struct Socket {
        writes: Vec<Vec<u8>>,
        is_closed: bool,
    }

    impl Write for Socket {
        fn poll_write(
            mut self: Pin<&mut Self>,
            _: &mut Context<'_>,
            bytes: &[u8],
        ) -> Poll<io::Result<usize>> {
            if self.is_closed {
                return Poll::Ready(Err(io::ErrorKind::BrokenPipe.into()));
            }
            self.writes.push(bytes.to_vec());
            Poll::Ready(Ok(bytes.len()))
        }

        fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
            Poll::Ready(Ok(()))
        }

        fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
            Poll::Ready(Ok(()))
        }
    }

    /// A connection that writes three frames, flushes after each, and then waits for its viewer.
    async fn three_frames(mut stream: WriteBuffer<Socket>) -> io::Result<()> {
        for frame in [b"one", b"two", b"six"] {
            let taken = poll_fn(|cx| Pin::new(&mut stream).poll_write(cx, frame)).await?;
            assert_eq!(taken, frame.len());
            poll_fn(|cx| Pin::new(&mut stream).poll_flush(cx)).await?;
        }
        pending::<()>().await;
        Ok(())
    }

    #[test]
    fn frames_that_are_flushed_one_by_one_leave_together() {
        let stream = WriteBuffer::new(Socket::default(), Arc::default());
        let mut sending = stream.clone().send_for(Box::pin(three_frames(stream.clone())));
        let polled = Pin::new(&mut sending).poll(&mut Context::from_waker(Waker::noop()));
        assert!(polled.is_pending());
        assert_eq!(stream.0.lock().stream.writes, [b"onetwosix"]);
    }

    #[test]
    fn connection_is_notified_when_its_viewer_disconnects() {
        let mut stream =
            WriteBuffer::new(Socket { is_closed: true, ..Socket::default() }, Arc::default());
        let mut sending = stream.clone().send_for(Box::pin(three_frames(stream.clone())));
        let mut cx = Context::from_waker(Waker::noop());
        assert!(Pin::new(&mut sending).poll(&mut cx).is_pending());
        let Poll::Ready(told) = Pin::new(&mut stream).poll_flush(&mut cx) else { panic!() };
        assert_eq!(told.unwrap_err().kind(), io::ErrorKind::BrokenPipe);
    }

    #[tokio::test]
    async fn slow_reader_gets_all_bytes_in_order() {
        let (mut viewer, edge) = duplex(1_000);
        let numbers = 0..u64::try_from(MOST).unwrap() / 2;
        let sent: Vec<u8> = numbers.flat_map(u64::to_le_bytes).collect();
        let stream = WriteBuffer::new(TokioIo::new(edge), Arc::default());
        let mut writer = TokioIo::new(stream.clone());
        let writing = async {
            for frame in sent.chunks(16_393) {
                writer.write_all(frame).await?;
                writer.flush().await?;
            }
            writer.shutdown().await
        };
        let mut read = Vec::new();
        let (written, ended) =
            tokio::join!(stream.send_for(Box::pin(writing)), viewer.read_to_end(&mut read));
        written.and(ended).unwrap();
        assert_eq!(read, sent);
    }
}
