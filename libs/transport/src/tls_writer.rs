//! The write side of a TLS connection: encrypts into the TLS library's buffer, and sends when that is full or flushed.
//!
//! `tokio-rustls` makes a system call for every write. Batching in front of it would copy each byte twice.

use std::{
    io::{self, IoSlice, Write as _},
    pin::Pin,
    task::{Context, Poll, ready},
    time::Duration,
};

use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::TcpStream,
    time::Instant,
};
use tokio_rustls::server::TlsStream;

use crate::socket::{RawSocket, WRITE_BATCH};

/// Maximum plaintext bytes in a TLS record (RFC 8446 §5.1).
const MAX_RECORD: usize = 16 << 10;

/// Plaintext bytes of a record that fits in one packet, with IPv6, TCP options and the overhead of TLS.
const PACKET_RECORD: usize = 1_369;

/// Time without writes after which records start small again, because TCP may have reduced its window.
const IDLE: Duration = Duration::from_secs(1);

/// Writes up to this size, such as the end of an HTTP/2 frame that did not fit in a record, wait to share the next record.
const MAX_DEFERRED: usize = 1 << 10;

/// Maximum bytes per `memcpy` into a record.
///
/// Above 2,112 bytes, glibc 2.36 copies with `rep movsb`. On AMD Zen 3, that is 20 times slower if the destination's offset in
/// its page is 1 to 31 bytes after the source's. The 5-byte record header causes exactly that for page-aligned bodies.
const MAX_COPY: usize = 2 << 10;

/// A TLS stream with buffered writes. The caller must flush before it waits.
#[derive(Debug)]
pub(crate) struct TlsWriter<S> {
    stream: TlsStream<S>,
    /// Plaintext that was accepted but is not encrypted yet.
    deferred: Vec<u8>,
    /// Maximum plaintext bytes in the next record. It starts at one packet, and each full record adds another.
    ///
    /// A client can only decrypt whole records, and one of [`MAX_RECORD`] bytes exceeds what TCP sends in its first round trip.
    record_limit: usize,
    /// When the last write was completely flushed, unless another has followed.
    flushed_at: Option<Instant>,
}

impl<S: AsyncRead + AsyncWrite + Unpin> TlsWriter<S> {
    pub(crate) fn new(mut stream: TlsStream<S>) -> Self {
        stream.get_mut().1.set_buffer_limit(Some(WRITE_BATCH));
        Self { stream, deferred: Vec::new(), record_limit: PACKET_RECORD, flushed_at: None }
    }

    /// Encrypts one record from the deferred bytes and the start of `slices`, and returns how many bytes it took in total.
    /// Returns 0 if the TLS buffer is full.
    fn encrypt(&mut self, slices: &[IoSlice<'_>]) -> io::Result<usize> {
        if self.flushed_at.take().is_some_and(|flushed_at| flushed_at.elapsed() >= IDLE) {
            self.record_limit = PACKET_RECORD;
        }
        let sources = std::iter::once(&self.deferred[..]).chain(slices.iter().map(|it| &**it));
        let mut parts = [IoSlice::new(&[]); MAX_RECORD / MAX_COPY + 4];
        let mut count = 0;
        let mut space = self.record_limit;
        for part in sources.flat_map(|source| source.chunks(MAX_COPY)).take(parts.len()) {
            let length = part.len().min(space);
            parts[count] = IoSlice::new(&part[..length]);
            count += 1;
            space -= length;
            if space == 0 {
                break;
            }
        }
        let taken = self.stream.get_mut().1.writer().write_vectored(&parts[..count])?;
        if taken == self.record_limit {
            self.record_limit = (taken + PACKET_RECORD).min(MAX_RECORD);
        }
        Ok(taken)
    }

    /// Encrypts one record, sending earlier ones if it needs space. Returns how many bytes of `slices` it took.
    fn poll_encrypt(
        &mut self,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let mut taken = self.encrypt(slices)?;
        if taken == 0 {
            // A partial flush frees space too. Send timeouts rely on seeing that progress.
            let flushed = Pin::new(&mut self.stream).poll_flush(cx)?;
            taken = self.encrypt(slices)?;
            if taken == 0 {
                return flushed.map(|()| Err(io::ErrorKind::WriteZero.into()));
            }
        }
        let from_deferred = taken.min(self.deferred.len());
        self.deferred.drain(..from_deferred);
        Poll::Ready(Ok(taken - from_deferred))
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncWrite for TlsWriter<S> {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(cx, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let length: usize = slices.iter().map(|slice| slice.len()).sum();
        while self.deferred.len() + length > MAX_DEFERRED {
            let taken = ready!(self.poll_encrypt(cx, slices))?;
            if taken > 0 {
                return Poll::Ready(Ok(taken));
            }
        }
        slices.iter().for_each(|slice| self.deferred.extend_from_slice(slice));
        Poll::Ready(Ok(length))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        while !self.deferred.is_empty() {
            ready!(self.poll_encrypt(cx, &[]))?;
        }
        ready!(Pin::new(&mut self.stream).poll_flush(cx))?;
        self.flushed_at.get_or_insert_with(Instant::now);
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.as_mut().poll_flush(cx))?;
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncRead for TlsWriter<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(cx, buffer)
    }
}

impl<S> RawSocket for TlsWriter<S> {
    fn socket(&self) -> Option<&TcpStream> {
        None
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use futures_util::FutureExt as _;
    use rustls::{ClientConfig, RootCertStore, ServerConfig, pki_types::PrivateKeyDer};
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream, duplex};
    use tokio_rustls::{TlsAcceptor, TlsConnector, client};

    use super::*;

    async fn connect(
        capacity: usize,
    ) -> (TlsWriter<DuplexStream>, client::TlsStream<DuplexStream>) {
        let issued = rcgen::generate_simple_self_signed(["edge.test".to_owned()]).unwrap();
        let key = PrivateKeyDer::Pkcs8(issued.signing_key.serialize_der().into());
        let mut roots = RootCertStore::empty();
        roots.add(issued.cert.der().clone()).unwrap();
        let server = ServerConfig::builder_with_provider(Arc::new(
            rustls::crypto::aws_lc_rs::default_provider(),
        ));
        let server = server.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
        let server = server.with_single_cert(vec![issued.cert.der().clone()], key).unwrap();
        let client = ClientConfig::builder_with_provider(Arc::new(
            rustls::crypto::aws_lc_rs::default_provider(),
        ));
        let client = client
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_root_certificates(roots)
            .with_no_client_auth();
        let (near, far) = duplex(capacity);
        let (server, client) = tokio::join!(
            TlsAcceptor::from(Arc::new(server)).accept(near),
            TlsConnector::from(Arc::new(client)).connect("edge.test".try_into().unwrap(), far),
        );
        (TlsWriter::new(server.unwrap()), client.unwrap())
    }

    #[tokio::test]
    async fn writes_of_any_size_reach_a_slow_reader_in_order() {
        let (mut writer, mut reader) = connect(3_000).await;
        let sizes = [9, 1_015, 1, MAX_RECORD, MAX_RECORD + 9, 0, 700, 700, 100_000, 2_049, 5];
        let length = 20 * sizes.iter().sum::<usize>();
        let sent: Vec<u8> = (0_u32..).flat_map(u32::to_le_bytes).take(length).collect();
        let writing = async {
            let mut rest = &sent[..];
            for size in sizes.repeat(20) {
                let (head, body) = rest.split_off(..size).unwrap().split_at(size.min(9));
                writer.write_all_buf(&mut bytes::Buf::chain(head, body)).await?;
            }
            writer.shutdown().await
        };
        let mut received = Vec::new();
        tokio::try_join!(writing, reader.read_to_end(&mut received)).unwrap();
        assert!(received == sent);
    }

    /// Sends `length` bytes, and returns the plaintext size of each record.
    async fn record_sizes(
        writer: &mut TlsWriter<DuplexStream>,
        socket: &mut DuplexStream,
        length: usize,
    ) -> Vec<usize> {
        // The content type and the authentication tag of TLS 1.3.
        const OVERHEAD: usize = 17;
        writer.write_all(&vec![1; length]).await.unwrap();
        writer.flush().await.unwrap();
        let mut sizes = Vec::new();
        while sizes.iter().sum::<usize>() < length {
            socket.read_exact(&mut [0; 3]).await.unwrap();
            let size = usize::from(socket.read_u16().await.unwrap());
            socket.read_exact(&mut vec![0; size]).await.unwrap();
            sizes.push(size - OVERHEAD);
        }
        sizes
    }

    #[tokio::test(start_paused = true)]
    async fn records_grow_from_one_packet_and_shrink_after_an_idle_period() {
        let (mut writer, mut reader) = connect(1 << 20).await;
        // Consume the session tickets.
        writer.write_u8(0).await.unwrap();
        writer.flush().await.unwrap();
        reader.read_u8().await.unwrap();

        let socket = reader.get_mut().0;
        let first = record_sizes(&mut writer, socket, 200_000).await;
        assert_eq!(first[..3], [1_369, 2_738, 4_107]);
        // A record that is cut at the end of a batch does not count as full.
        assert_eq!(first[12], MAX_RECORD);
        tokio::time::advance(IDLE / 2).await;
        assert_eq!(record_sizes(&mut writer, socket, MAX_RECORD).await, [MAX_RECORD]);
        tokio::time::advance(IDLE).await;
        assert_eq!(record_sizes(&mut writer, socket, 4_107).await, [1_369, 2_738]);
    }

    #[tokio::test]
    async fn a_full_batch_fits_in_one_offloaded_packet() {
        let (mut writer, mut reader) = connect(1 << 20).await;
        // Consume the session tickets.
        writer.write_u8(0).await.unwrap();
        writer.flush().await.unwrap();
        reader.read_u8().await.unwrap();

        writer.write_all(&vec![1; 100_000]).await.unwrap();
        let sent = reader.get_mut().0.read(&mut vec![0; 200_000]).await.unwrap();
        // 44 Ethernet segments fit in 64 KiB.
        assert_eq!(sent.div_ceil(1_460), 44, "{sent} bytes were sent");
    }

    #[tokio::test]
    async fn writes_are_batched_until_a_flush_and_the_buffer_is_bounded() {
        let (mut writer, mut reader) = connect(32 << 10).await;
        writer.write_all(&[1; 10_000]).await.unwrap();
        writer.write_all(&[2; 9]).await.unwrap();
        assert!(reader.read_u8().now_or_never().is_none());
        writer.flush().await.unwrap();
        reader.read_exact(&mut [0; 10_009]).await.unwrap();

        let body = vec![3; 50_000];
        let mut accepted = 0;
        while let Some(written) = writer.write(&body).now_or_never() {
            accepted += written.unwrap();
            assert!(accepted <= (32 + 64) << 10, "{accepted} bytes were accepted");
        }
    }
}
