//! Batches the writes of an HTTP/2 connection.
//!
//! `h2` flushes after each DATA frame, which would cost a system call and a packet per response. This buffer is
//! sent when it is full, or after the connection has been polled. A TLS stream has its own buffer, so its writes
//! pass through and only the flush is deferred.

use std::{
    io::{self, IoSlice},
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
};

use hyper::rt::{Read, ReadBufCursor, Write};
use parking_lot::Mutex;

use crate::{socket::WRITE_BATCH, streams::Streams};

/// A stream with batched writes. Clones share the stream.
#[derive(Debug)]
pub(crate) struct WriteBuffer<S, T>(Arc<Mutex<Buffered<S, T>>>);

#[derive(Debug)]
struct Buffered<S, T> {
    stream: S,
    /// Whether `stream` buffers writes itself. If so, `bytes` stays empty.
    passes_through: bool,
    /// Buffered data, of which the first `sent` bytes have been written.
    bytes: Vec<u8>,
    sent: usize,
    /// Whether any data may not have reached the socket yet.
    has_unsent: bool,
    /// Whether the last send found the socket full.
    is_full: bool,
    /// A write error that the next flush reports.
    failure: Option<io::Error>,
    /// Notified after each complete flush, because unflushed responses can still be revoked.
    streams: Arc<Streams<T>>,
}

impl<S, T> Clone for WriteBuffer<S, T> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<S, T> WriteBuffer<S, T> {
    pub(crate) fn new(stream: S, streams: Arc<Streams<T>>) -> Self {
        Self(Arc::new(Mutex::new(Buffered {
            stream,
            passes_through: false,
            bytes: Vec::new(),
            sent: 0,
            has_unsent: false,
            is_full: false,
            failure: None,
            streams,
        })))
    }

    /// Wraps a stream that buffers writes until it is flushed.
    pub(crate) fn over_buffered(stream: S, streams: Arc<Streams<T>>) -> Self {
        let buffer = Self::new(stream, streams);
        buffer.0.lock().passes_through = true;
        buffer
    }
}

impl<S: Write + Unpin, T> WriteBuffer<S, T> {
    /// Sends all buffered data. After an error, it wakes the task, and the connection's next flush reports the error.
    pub(crate) fn poll_send(&self, cx: &mut Context<'_>) -> Poll<()> {
        let mut buffered = self.0.lock();
        if buffered.has_unsent
            && let Err(error) = ready!(buffered.send(cx))
        {
            buffered.failure = Some(error);
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        Poll::Ready(())
    }
}

impl<S: Write + Unpin, T> Buffered<S, T> {
    /// Writes and flushes all buffered data.
    fn send(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.is_full = true;
        while self.sent < self.bytes.len() {
            let rest = &self.bytes[self.sent..];
            match ready!(Pin::new(&mut self.stream).poll_write(cx, rest))? {
                0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                sent => self.sent += sent,
            }
        }
        self.bytes = Vec::new();
        self.sent = 0;
        ready!(Pin::new(&mut self.stream).poll_flush(cx))?;
        self.has_unsent = false;
        self.is_full = false;
        self.streams.record_flush();
        Poll::Ready(Ok(()))
    }

    fn push(&mut self, bytes: &[u8]) -> usize {
        if self.bytes.is_empty() {
            self.bytes.reserve_exact(WRITE_BATCH);
        }
        let taken = bytes.len().min(WRITE_BATCH - self.bytes.len());
        self.bytes.extend_from_slice(&bytes[..taken]);
        taken
    }
}

impl<S: Read + Unpin, T> Read for WriteBuffer<S, T> {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: ReadBufCursor<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0.lock().stream).poll_read(cx, buffer)
    }
}

impl<S: Write + Unpin, T> Write for WriteBuffer<S, T> {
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
        if buffered.is_full || buffered.bytes.len() == WRITE_BATCH {
            ready!(buffered.send(cx))?;
        }
        buffered.has_unsent = true;
        if buffered.passes_through {
            return Pin::new(&mut buffered.stream).poll_write_vectored(cx, slices);
        }
        Poll::Ready(Ok(slices.iter().map(|slice| buffered.push(slice)).sum()))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    /// Only reports an earlier write error. [`WriteBuffer::poll_send`] does the real flush.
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
        future::{Future, pending, poll_fn},
        task::Waker,
    };

    use hyper_util::rt::TokioIo;
    use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};

    use super::*;

    /// A mock socket that records each write, or fails if it is closed.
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

    /// Sends the buffer after each poll of `connection`.
    fn send_after<S: Write + Unpin, C: Future>(
        stream: WriteBuffer<S, ()>,
        connection: C,
    ) -> impl Future<Output = C::Output> + Unpin {
        let mut connection = Box::pin(connection);
        poll_fn(move |cx| {
            let ended = connection.as_mut().poll(cx);
            if ended.is_pending() {
                let _is_drained = stream.poll_send(cx).is_ready();
            }
            ended
        })
    }

    /// Writes three frames, flushes after each, and then waits forever.
    async fn three_frames(mut stream: WriteBuffer<Socket, ()>) -> io::Result<()> {
        for frame in [b"one", b"two", b"six"] {
            let taken = poll_fn(|cx| Pin::new(&mut stream).poll_write(cx, frame)).await?;
            assert_eq!(taken, frame.len());
            poll_fn(|cx| Pin::new(&mut stream).poll_flush(cx)).await?;
        }
        pending::<()>().await;
        Ok(())
    }

    #[test]
    fn separately_flushed_frames_share_one_write() {
        let stream = WriteBuffer::new(Socket::default(), Arc::default());
        let mut sending = send_after(stream.clone(), three_frames(stream.clone()));
        let polled = Pin::new(&mut sending).poll(&mut Context::from_waker(Waker::noop()));
        assert!(polled.is_pending());
        assert_eq!(stream.0.lock().stream.writes, [b"onetwosix"]);
    }

    #[test]
    fn connection_is_notified_when_its_client_disconnects() {
        let mut stream =
            WriteBuffer::new(Socket { is_closed: true, ..Socket::default() }, Arc::default());
        let mut sending = send_after(stream.clone(), three_frames(stream.clone()));
        let mut cx = Context::from_waker(Waker::noop());
        assert!(Pin::new(&mut sending).poll(&mut cx).is_pending());
        let Poll::Ready(result) = Pin::new(&mut stream).poll_flush(&mut cx) else { panic!() };
        assert_eq!(result.unwrap_err().kind(), io::ErrorKind::BrokenPipe);
    }

    #[tokio::test]
    async fn slow_reader_gets_all_bytes_in_order() {
        let (mut client, server) = duplex(1_000);
        let numbers = 0..u64::try_from(WRITE_BATCH).unwrap() / 2;
        let sent: Vec<u8> = numbers.flat_map(u64::to_le_bytes).collect();
        let stream = WriteBuffer::<_, ()>::new(TokioIo::new(server), Arc::default());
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
            tokio::join!(send_after(stream, writing), client.read_to_end(&mut read));
        written.and(ended).unwrap();
        assert_eq!(read, sent);
    }
}
