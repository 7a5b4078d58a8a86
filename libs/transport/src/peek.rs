//! Reads the start of a connection to find the PROXY header and the protocol.

use std::{
    io,
    net::IpAddr,
    pin::Pin,
    task::{Context, Poll},
};

use bytes::{Buf, BytesMut};
use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWrite, ReadBuf},
    net::TcpStream,
    time::timeout,
};
use wcdn_daemon::proxy::protocol::{self as proxy_protocol, Header, NoHeader};

use crate::{
    limits::Limits,
    protocol::{self, Protocol},
    socket::RawSocket,
};

/// A stream that replays the bytes that were peeked from it.
#[derive(Debug)]
pub(crate) struct Peeked<S> {
    stream: S,
    buffered: BytesMut,
}

/// Large enough for most requests, so that peeking adds no system call.
const READ_SIZE: usize = 1_024;

/// Timeout for a load balancer to send the PROXY header.
const PROXY_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(5);

impl<S: AsyncRead + Unpin> Peeked<S> {
    pub(crate) fn new(stream: S) -> Self {
        Self { stream, buffered: BytesMut::new() }
    }

    /// Peeks at least one byte.
    pub(crate) async fn peek(&mut self) -> io::Result<&[u8]> {
        if self.buffered.is_empty() {
            self.read_more().await?;
        }
        Ok(&self.buffered)
    }

    /// Peeks until the end of an HTTP/1.1 head, or until `limit` bytes have arrived.
    pub(crate) async fn peek_head(&mut self, limit: usize) -> io::Result<&[u8]> {
        while self.buffered.len() < limit && !self.buffered.windows(4).any(|end| end == b"\r\n\r\n")
        {
            self.read_more().await?;
        }
        Ok(&self.buffered)
    }

    /// Consumes the mandatory PROXY header and returns the client address, if it has one.
    pub(crate) async fn read_proxy_header(&mut self) -> io::Result<Option<IpAddr>> {
        timeout(PROXY_TIMEOUT, async {
            loop {
                match proxy_protocol::parse(&self.buffered).map_err(invalid)? {
                    Header::Whole { length, source } => {
                        self.buffered.advance(length);
                        return Ok(source);
                    }
                    Header::Partial => self.read_more().await?,
                }
            }
        })
        .await?
    }

    /// Detects the protocol without consuming any bytes.
    pub(crate) async fn detect_protocol(&mut self, limits: &Limits) -> io::Result<Protocol> {
        if self.buffered.is_empty() {
            timeout(limits.first_byte_timeout, self.read_more()).await??;
        }
        timeout(limits.head_timeout, async {
            loop {
                match protocol::detect(&self.buffered) {
                    Some(protocol) => return Ok(protocol),
                    None => self.read_more().await?,
                }
            }
        })
        .await?
    }

    async fn read_more(&mut self) -> io::Result<()> {
        self.buffered.reserve(READ_SIZE);
        match self.stream.read_buf(&mut self.buffered).await? {
            0 => Err(io::ErrorKind::UnexpectedEof.into()),
            _ => Ok(()),
        }
    }
}

fn invalid(error: NoHeader) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}

impl<S: AsyncRead + Unpin> AsyncRead for Peeked<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.buffered.is_empty() {
            return Pin::new(&mut self.stream).poll_read(cx, buffer);
        }
        let length = self.buffered.len().min(buffer.remaining());
        buffer.put_slice(&self.buffered[..length]);
        self.buffered.advance(length);
        if self.buffered.is_empty() {
            // Free the buffer, since the connection may stay open for a long time.
            self.buffered = BytesMut::new();
        }
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Peeked<S> {
    wcdn_daemon::write_through!(stream);
}

impl<S: RawSocket> RawSocket for Peeked<S> {
    fn socket(&self) -> Option<&TcpStream> {
        self.stream.socket()
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncWriteExt, duplex};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn peeked_bytes_are_replayed_before_the_rest() {
        let (mut client, server) = duplex(64);
        let mut peeked = Peeked::new(server);
        let limits = Limits::default();
        client.write_all(b"PROXY TCP4 192.0.2.1 192.0.2.2 1 2\r\nGET / ").await.unwrap();
        assert_eq!(peeked.read_proxy_header().await.unwrap(), Some([192, 0, 2, 1].into()));
        assert_eq!(peeked.detect_protocol(&limits).await.unwrap(), Protocol::Http1);
        client.write_all(b"HTTP/1.1").await.unwrap();
        drop(client);
        let mut read = String::new();
        peeked.read_to_string(&mut read).await.unwrap();
        assert_eq!(read, "GET / HTTP/1.1");
    }

    #[tokio::test(start_paused = true)]
    async fn incomplete_preface_hits_the_header_timeout() {
        let (mut client, server) = duplex(64);
        let mut peeked = Peeked::new(server);
        client.write_all(b"PRI * HTTP").await.unwrap();
        let error = peeked.detect_protocol(&Limits::default()).await.unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::TimedOut);
    }

    #[tokio::test(start_paused = true)]
    async fn connection_without_the_required_header_is_rejected() {
        let (mut client, server) = duplex(64);
        client.write_all(b"GET / HTTP/1.1\r\n").await.unwrap();
        let error = Peeked::new(server).read_proxy_header().await.unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::InvalidData);
    }
}
