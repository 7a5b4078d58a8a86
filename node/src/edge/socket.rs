//! A viewer's socket, which is reset instead of closed where its viewer is to be rid of.

use std::{
    fs::File,
    io::{self, IoSlice},
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    task::{Context, Poll, ready},
};

use rustix::{
    fs::sendfile,
    io::Errno,
    net::{SendAncillaryBuffer, SendFlags, send, sendmsg},
};
use tokio::{
    io::{AsyncRead, AsyncWrite, Interest, ReadBuf},
    net::TcpStream,
};

/// A socket that ends as its [`ResetFlag`] says.
///
/// When a socket is closed, the system goes on sending what it has of ours, megabytes at times: to a
/// viewer that hardly reads for hours, and no limit of ours counts it any more.
#[derive(Debug)]
pub(super) struct Socket {
    stream: TcpStream,
    reset: ResetFlag,
}

/// How a socket is to end. Clones are of the same socket.
#[derive(Debug, Clone, Default)]
pub(super) struct ResetFlag {
    is_set: Arc<AtomicBool>,
}

impl ResetFlag {
    /// When the socket is dropped, it is reset, and what was not sent yet is forgotten.
    pub(super) fn set(&self) {
        self.is_set.store(true, Relaxed);
    }
}

impl Socket {
    pub(super) fn new(stream: TcpStream, reset: ResetFlag) -> Self {
        Self { stream, reset }
    }
}

/// A stream that may write to a socket what is written to it, as it is.
pub(super) trait Plain {
    /// The socket, if it does.
    fn socket(&self) -> Option<&TcpStream>;
}

impl Plain for Socket {
    fn socket(&self) -> Option<&TcpStream> {
        Some(&self.stream)
    }
}

/// Sends a head, and only then `body`, which begins in the file at `offset`, without copying it; how many bytes were
/// sent.
pub(super) fn poll_send_file(
    socket: &TcpStream,
    cx: &mut Context<'_>,
    head: &[u8],
    (file, mut offset): (&File, u64),
    body: &[u8],
) -> Poll<io::Result<usize>> {
    poll_send(socket, cx, || {
        // The head leaves with the first bytes of the file.
        if !head.is_empty() {
            return Ok(send(socket, head, SendFlags::MORE | SendFlags::NOSIGNAL)?);
        }
        match sendfile(socket, file, Some(&mut offset), body.len()) {
            // Some sandboxes do not let it; no viewer is to notice.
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
        // Fewer bytes than wanted do not mean that the socket is full: a signal may have stopped the system. So
        // it is asked until it says so.
        match socket.try_io(Interest::WRITABLE, &mut call) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
            sent => return Poll::Ready(sent),
        }
    }
}

impl Drop for Socket {
    fn drop(&mut self) {
        if self.reset.is_set.load(Relaxed)
            && let Err(error) = self.stream.set_zero_linger()
        {
            tracing::debug!(%error, "cannot reset a connection");
        }
    }
}

impl AsyncRead for Socket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(cx, buffer)
    }
}

impl AsyncWrite for Socket {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    /// Uses `sendmsg`. Tokio uses `writev`, which also runs the kernel's permission and notification hooks for files.
    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let (socket, mut control) = (&self.stream, SendAncillaryBuffer::default());
        poll_send(socket, cx, || Ok(sendmsg(socket, slices, &mut control, SendFlags::NOSIGNAL)?))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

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

    /// What a viewer reads of a socket that is dropped when it has sent something.
    async fn read_of(reset: &ResetFlag) -> io::Result<usize> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let mut viewer = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (stream, _) = listener.accept().await.unwrap();
        let mut socket = Socket::new(stream, reset.clone());
        // More than any socket takes in, so that the system still has some of it when it ends.
        let sending = async {
            loop {
                socket.write_all(&[7; 65_536]).await.unwrap();
            }
        };
        let full = std::time::Duration::from_millis(100);
        tokio::time::timeout(full, sending).await.unwrap_err();
        drop(socket);
        viewer.read_to_end(&mut Vec::new()).await
    }

    /// What a viewer reads who begins when the socket is full: a head, and a body from its byte 1,000 on.
    async fn sent_late(file: &File, body: &[u8]) -> Vec<u8> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let mut viewer = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (socket, _) = listener.accept().await.unwrap();
        // Before, nothing can be sent, and that would be taken for a full socket.
        socket.writable().await.unwrap();
        let (is_full, full) = tokio::sync::oneshot::channel();
        let mut is_full = Some(is_full);
        let sending = async {
            let (mut head, mut offset) = (&b"head"[..], 1_000);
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
            viewer.read_to_end(&mut read).await.unwrap();
            read
        };
        tokio::join!(sending, reading).1
    }

    #[tokio::test]
    async fn a_head_and_a_file_arrive_whole_at_a_viewer_who_begins_late() {
        let body: Vec<u8> = (0..4_000_000_u32).flat_map(u32::to_le_bytes).collect();
        let mut file = tempfile::tempfile().unwrap();
        io::Write::write_all(&mut file, &body).unwrap();
        // Only the file has the bytes.
        let read = sent_late(&file, &vec![0; body.len()]).await;
        assert!(read == [b"head", &body[1_000..]].concat());
    }

    #[tokio::test]
    async fn where_the_system_sends_no_file_the_bytes_are_sent() {
        let body: Vec<u8> = (0..4_000_000_u32).flat_map(u32::to_le_bytes).collect();
        let folder = tempfile::tempdir().unwrap();
        let read = sent_late(&File::open(folder.path()).unwrap(), &body).await;
        assert!(read == [b"head", &body[1_000..]].concat());
    }

    #[tokio::test]
    async fn one_that_is_closed_still_sends_and_one_that_is_cut_does_not() {
        let reset = ResetFlag::default();
        assert!(read_of(&reset).await.unwrap() > 65_536);
        reset.set();
        assert_eq!(read_of(&reset).await.unwrap_err().kind(), io::ErrorKind::ConnectionReset);
    }
}
