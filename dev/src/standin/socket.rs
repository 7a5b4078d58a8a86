//! A socket that can be cut as soon as what was written to it has gone out.

use std::{
    io::{self, IoSlice},
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicU8, Ordering::Relaxed},
    },
    task::{Context, Poll, ready},
};

use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::TcpStream,
};
use tokio_rustls::server::TlsStream;

use super::identity::TlsIdentity;

/// The connection of a request, for whoever answers it.
#[derive(Debug, Clone, Default)]
pub(crate) struct Cut(Arc<AtomicU8>);

/// How a connection ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ending {
    /// As connections end that are closed too early.
    Closed = 1,
    /// By a reset, as when a process dies or a middlebox forgets: what the peer has not read yet
    /// is lost to it.
    Reset = 2,
}

impl Cut {
    /// Ends the connection behind the bytes given to it so far.
    ///
    /// An error from a body would not do: hyper then drops what it has not yet written, so that
    /// less arrives than was to arrive, down to nothing at all.
    pub(crate) fn behind_this(&self, ending: Ending) {
        self.0.store(ending as u8, Relaxed);
    }
}

/// The socket itself. It fails the flush that follows upon [`Cut::behind_this`]: hyper flushes
/// once it has written everything it holds.
#[derive(Debug)]
pub(super) struct Socket {
    stream: Stream,
    cut: Cut,
}

#[derive(Debug)]
enum Stream {
    Plain(TcpStream),
    Tls(Box<TlsStream<TcpStream>>),
}

/// What a client begins with that speaks TLS.
const HANDSHAKE: u8 = 0x16;

/// Does the same with either kind of stream.
macro_rules! either {
    ($socket:ident, $stream:ident => $do:expr) => {
        match &mut $socket.stream {
            Stream::Plain($stream) => $do,
            Stream::Tls($stream) => $do,
        }
    };
}

impl Socket {
    /// With TLS, if the client begins so and there is a key to answer with.
    pub(super) async fn open(
        stream: TcpStream,
        identity: Option<&TlsIdentity>,
        cut: Cut,
    ) -> io::Result<Self> {
        let mut first = [0];
        let stream = match identity {
            Some(identity) if stream.peek(&mut first).await? == 1 && first == [HANDSHAKE] => {
                Stream::Tls(Box::new(identity.tls.accept(stream).await?))
            }
            _ => Stream::Plain(stream),
        };
        Ok(Self { stream, cut })
    }

    fn tcp(&self) -> &TcpStream {
        match &self.stream {
            Stream::Plain(stream) => stream,
            Stream::Tls(stream) => stream.get_ref().0,
        }
    }
}

impl AsyncRead for Socket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        either!(self, stream => Pin::new(stream).poll_read(cx, into))
    }
}

impl AsyncWrite for Socket {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        either!(self, stream => Pin::new(stream).poll_write(cx, bytes))
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        either!(self, stream => Pin::new(stream).poll_write_vectored(cx, slices))
    }

    fn is_write_vectored(&self) -> bool {
        matches!(self.stream, Stream::Plain(_))
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(either!(self, stream => Pin::new(stream).poll_flush(cx)))?;
        let ending = self.cut.0.load(Relaxed);
        if ending == Ending::Reset as u8 {
            self.tcp().set_zero_linger()?;
        }
        if ending != 0 {
            return Poll::Ready(Err(io::ErrorKind::ConnectionAborted.into()));
        }
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        either!(self, stream => Pin::new(stream).poll_shutdown(cx))
    }
}
