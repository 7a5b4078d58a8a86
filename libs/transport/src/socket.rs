//! A client's TCP socket, with `sendfile`, a limit on unsent data, and abortive close.

use std::{
    fs::File,
    io::{self, IoSlice},
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU32, Ordering::Relaxed},
    },
    task::{Context, Poll, ready},
};

use rustix::{
    fs::sendfile,
    io::Errno,
    net::{SendAncillaryBuffer, SendFlags, send, sendmsg},
};
use socket2::SockRef;
use tokio::{
    io::{AsyncRead, AsyncWrite, Interest, ReadBuf},
    net::TcpStream,
};

use crate::log_target;

/// Bytes that a connection buffers for one write. It is small because no memory budget accounts for it.
///
/// With segmentation offload, the kernel handles up to 64 KiB, including headers, as one packet. A write of a full
/// 64 KiB would pass through the network stack twice.
pub(crate) const WRITE_BATCH: usize = 64_000;

/// A socket that is reset on drop if its [`SocketControl`] requests that.
///
/// After a normal close, the kernel keeps sending its buffer. A slow client could hold megabytes for hours that
/// way, outside every connection limit.
#[derive(Debug)]
pub(crate) struct Socket {
    stream: TcpStream,
    control: SocketControl,
    /// The last limit from `control` that was given to the kernel, or 0.
    unsent_limit: u32,
}

/// A handle to change the options of a [`Socket`] that other layers own.
#[derive(Debug, Clone, Default)]
pub(crate) struct SocketControl(Arc<Options>);

#[derive(Debug, Default)]
struct Options {
    resets_on_drop: AtomicBool,
    unsent_limit: AtomicU32,
}

impl SocketControl {
    /// Makes the socket send RST and discard unsent data when it is dropped.
    pub(crate) fn reset_on_drop(&self) {
        self.0.resets_on_drop.store(true, Relaxed);
    }

    /// Makes writes wait while the kernel has this many unsent bytes.
    pub(crate) fn limit_unsent(&self, bytes: u32) {
        self.0.unsent_limit.store(bytes, Relaxed);
    }
}

impl Socket {
    pub(crate) fn new(stream: TcpStream, control: SocketControl) -> Self {
        Self { stream, control, unsent_limit: 0 }
    }

    /// Applies a changed limit on unsent data, and returns the flags for the next write.
    #[inline]
    fn prepare_write(&mut self) -> SendFlags {
        let limit = self.control.0.unsent_limit.load(Relaxed);
        if limit != self.unsent_limit {
            self.unsent_limit = limit;
            if let Err(error) = SockRef::from(&self.stream).set_tcp_notsent_lowat(limit) {
                tracing::debug!(target: log_target::SOCKET, %error, "cannot set TCP_NOTSENT_LOWAT");
            }
        }
        // The kernel checks the limit only when it starts a new packet of up to 64 KiB. `MSG_EOR` ends the packet.
        if (1..WRITE_BATCH).contains(&(limit as usize)) {
            return SendFlags::NOSIGNAL | SendFlags::EOR;
        }
        SendFlags::NOSIGNAL
    }
}

/// Access to the socket under a stream, for `sendfile`.
pub(crate) trait RawSocket {
    /// Returns the socket, unless the stream transforms the bytes that it writes.
    fn socket(&self) -> Option<&TcpStream>;
}

impl RawSocket for Socket {
    #[inline]
    fn socket(&self) -> Option<&TcpStream> {
        Some(&self.stream)
    }
}

/// Sends part of `head` or, once that is empty, part of `body` with `sendfile`. The file contains `body` at
/// `offset`. Returns the number of bytes sent.
#[inline]
pub(crate) fn poll_send_file(
    socket: &TcpStream,
    cx: &mut Context<'_>,
    head: &[u8],
    (file, mut offset): (&File, u64),
    body: &[u8],
) -> Poll<io::Result<usize>> {
    poll_send(socket, cx, || {
        // `MSG_MORE` puts the head in one packet with the start of the file.
        if !head.is_empty() {
            return Ok(send(socket, head, SendFlags::MORE | SendFlags::NOSIGNAL)?);
        }
        match sendfile(socket, file, Some(&mut offset), body.len()) {
            // Some sandboxes forbid `sendfile`.
            Err(Errno::NOSYS | Errno::PERM | Errno::ACCESS | Errno::INVAL) => {
                Ok(send(socket, body, SendFlags::NOSIGNAL)?)
            }
            sent => Ok(sent?),
        }
    })
}

/// Runs a system call that writes to the socket, once the socket is writable.
fn poll_send(
    socket: &TcpStream,
    cx: &mut Context<'_>,
    mut call: impl FnMut() -> io::Result<usize>,
) -> Poll<io::Result<usize>> {
    loop {
        ready!(socket.poll_write_ready(cx))?;
        // A signal can cause a short write, so only `WouldBlock` proves that the socket is full.
        match socket.try_io(Interest::WRITABLE, &mut call) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
            sent => return Poll::Ready(sent),
        }
    }
}

impl Drop for Socket {
    fn drop(&mut self) {
        if self.control.0.resets_on_drop.load(Relaxed)
            && let Err(error) = self.stream.set_zero_linger()
        {
            tracing::debug!(target: log_target::SOCKET, %error, "cannot reset a connection");
        }
    }
}

impl AsyncRead for Socket {
    #[inline]
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(cx, buffer)
    }
}

impl AsyncWrite for Socket {
    #[inline]
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let flags = self.prepare_write();
        let socket = &self.stream;
        poll_send(socket, cx, || Ok(send(socket, bytes, flags)?))
    }

    /// Uses `sendmsg`. Tokio uses `writev`, which also runs the kernel's permission and notification hooks for files.
    #[inline]
    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let flags = self.prepare_write();
        let socket = &self.stream;
        let mut control = SendAncillaryBuffer::default();
        poll_send(socket, cx, || Ok(sendmsg(socket, slices, &mut control, flags)?))
    }

    #[inline]
    fn is_write_vectored(&self) -> bool {
        true
    }

    #[inline]
    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use std::{future::poll_fn, net::Ipv4Addr};

    use tokio::{
        io::{AsyncReadExt, AsyncWriteExt},
        net::TcpListener,
    };

    use super::*;

    /// Fills a socket, drops it, and returns the result of the client's read.
    async fn read_after_drop(reset: &SocketControl) -> io::Result<usize> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (stream, _) = listener.accept().await.unwrap();
        let mut socket = Socket::new(stream, reset.clone());
        // Fill the send buffer, so that the kernel has unsent data at the close.
        let sending = async {
            loop {
                socket.write_all(&[7; 65_536]).await.unwrap();
            }
        };
        let full = std::time::Duration::from_millis(100);
        tokio::time::timeout(full, sending).await.unwrap_err();
        drop(socket);
        client.read_to_end(&mut Vec::new()).await
    }

    /// Sends a head and `body[1_000..]` to a client that only starts reading once the socket is full.
    async fn send_to_late_reader(file: &File, body: &[u8]) -> Vec<u8> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (socket, _) = listener.accept().await.unwrap();
        // Otherwise the first `Pending` would look like a full socket.
        socket.writable().await.unwrap();
        let (is_full, full) = tokio::sync::oneshot::channel();
        let mut is_full = Some(is_full);
        let sending = async {
            let mut head = &b"head"[..];
            let mut offset = 1_000;
            while offset < body.len() {
                let sent = poll_fn(|cx| {
                    let place = (file, offset as u64);
                    let sent = poll_send_file(&socket, cx, head, place, &body[offset..]);
                    if sent.is_pending() {
                        is_full.take().map(|is_full| is_full.send(()));
                    }
                    sent
                });
                let sent = sent.await.unwrap();
                match head.split_at_checked(sent) {
                    Some((_, rest)) if !head.is_empty() => head = rest,
                    _ => offset += sent,
                }
            }
            drop(socket);
        };
        let reading = async {
            full.await.unwrap();
            let mut read = Vec::new();
            client.read_to_end(&mut read).await.unwrap();
            read
        };
        tokio::join!(sending, reading).1
    }

    #[tokio::test]
    async fn sendfile_resumes_after_a_full_socket() {
        let body: Vec<u8> = (0..4_000_000_u32).flat_map(u32::to_le_bytes).collect();
        let mut file = tempfile::tempfile().unwrap();
        io::Write::write_all(&mut file, &body).unwrap();
        // Only the file has the bytes.
        let read = send_to_late_reader(&file, &vec![0; body.len()]).await;
        assert!(read == [b"head", &body[1_000..]].concat());
    }

    #[tokio::test]
    async fn unsupported_sendfile_falls_back_to_send() {
        let body: Vec<u8> = (0..4_000_000_u32).flat_map(u32::to_le_bytes).collect();
        let folder = tempfile::tempdir().unwrap();
        let read = send_to_late_reader(&File::open(folder.path()).unwrap(), &body).await;
        assert!(read == [b"head", &body[1_000..]].concat());
    }

    #[tokio::test]
    async fn close_delivers_unsent_data_and_reset_discards_it() {
        let reset = SocketControl::default();
        assert!(read_after_drop(&reset).await.unwrap() > 65_536);
        reset.reset_on_drop();
        assert_eq!(
            read_after_drop(&reset).await.unwrap_err().kind(),
            io::ErrorKind::ConnectionReset
        );
    }
}
