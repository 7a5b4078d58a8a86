//! A connection as it is watched: it must say what is spoken, take what it is sent, and not fall silent.

use std::{
    io,
    pin::Pin,
    task::{Context, Poll},
    time::Duration,
};

use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    time::{Instant, Sleep, sleep},
};
use tokio_util::task::{TaskTracker, task_tracker::TaskTrackerToken};

/// Until it is known what is spoken.
const BEGIN: Duration = Duration::from_secs(10);

/// A connection that neither says nor hears anything for so long is closed, unless a request waits for its answer: streams
/// say that they are alive more often. Balancers keep theirs for a minute: whoever closed first would lose requests under way.
const IDLE: Duration = Duration::from_secs(75);

/// What a client begins with that speaks HTTP/2 (RFC 9113 §3.4).
const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// Requests of a connection that wait for their answers: a large file is hashed and scanned in silence. Clones share them.
#[derive(Debug, Clone, Default)]
pub(crate) struct UnderWay(TaskTracker);

impl UnderWay {
    /// Another one, until this is dropped.
    pub(crate) fn begin(&self) -> TaskTrackerToken {
        self.0.token()
    }
}

/// A stream that fails once it has not said within [`BEGIN`] what is spoken, once nothing has passed for
/// [`IDLE`], and once what is sent is not taken.
pub(crate) struct TimedStream<S> {
    stream: S,
    under_way: UnderWay,
    idle: Pin<Box<Sleep>>,
    /// Until it is known whether it begins with [`PREFACE`]: the library itself waits for that for ever. From
    /// then on heads have a time of their own, or pings watch it.
    silent: Option<Pin<Box<Sleep>>>,
    /// How much of [`PREFACE`] was heard.
    heard: usize,
    /// How long what is sent may wait to be taken, and while it does, until when.
    patience: Duration,
    untaken: Option<Pin<Box<Sleep>>>,
}

impl<S> TimedStream<S> {
    pub(super) fn new(stream: S, patience: Duration, under_way: UnderWay) -> Self {
        let silent = Some(Box::pin(sleep(BEGIN)));
        let idle = Box::pin(sleep(IDLE));
        Self { stream, under_way, idle, silent, heard: 0, patience, untaken: None }
    }

    fn passed(&mut self) {
        self.idle.as_mut().reset(Instant::now() + IDLE);
    }

    /// Whether nothing has passed for too long.
    fn is_idle(&mut self, cx: &mut Context<'_>) -> bool {
        while self.idle.as_mut().poll(cx).is_ready() {
            if self.under_way.0.is_empty() {
                return true;
            }
            self.passed();
        }
        false
    }

    /// Takes bytes in, as long as what is spoken is not known.
    fn hear(&mut self, bytes: &[u8]) {
        if self.silent.is_none() {
            return;
        }
        let expected = PREFACE.iter().skip(self.heard);
        let is_preface = bytes.iter().zip(expected).all(|(is, should_be)| is == should_be);
        self.heard = self.heard.saturating_add(bytes.len());
        if !is_preface || self.heard >= PREFACE.len() {
            self.silent = None;
        }
    }

    /// What came of sending.
    fn sent(
        &mut self,
        cx: &mut Context<'_>,
        written: Poll<io::Result<usize>>,
    ) -> Poll<io::Result<usize>> {
        if written.is_ready() {
            self.untaken = None;
            self.passed();
            return written;
        }
        let patience = self.patience;
        let untaken = self.untaken.get_or_insert_with(|| Box::pin(sleep(patience)));
        untaken.as_mut().poll(cx).map(|()| Err(io::ErrorKind::TimedOut.into()))
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for TimedStream<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.silent.as_mut().is_some_and(|silent| silent.as_mut().poll(cx).is_ready()) {
            return Poll::Ready(Err(io::ErrorKind::TimedOut.into()));
        }
        let before = buffer.filled().len();
        match Pin::new(&mut self.stream).poll_read(cx, buffer) {
            Poll::Pending if self.is_idle(cx) => Poll::Ready(Err(io::ErrorKind::TimedOut.into())),
            Poll::Pending => Poll::Pending,
            ready => {
                self.passed();
                self.hear(buffer.filled().get(before..).unwrap_or_default());
                ready
            }
        }
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for TimedStream<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write(cx, bytes);
        self.sent(cx, written)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        pieces: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write_vectored(cx, pieces);
        self.sent(cx, written)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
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
    use futures_util::FutureExt as _;
    use tokio::{
        io::{AsyncReadExt as _, AsyncWriteExt as _, duplex},
        time::advance,
    };

    use super::*;

    const PATIENCE: Duration = Duration::from_secs(30);

    #[tokio::test(start_paused = true)]
    async fn trickled_protocol_preface_does_not_extend_the_timeout() {
        let (mut client, server) = duplex(64);
        let mut timed = TimedStream::new(server, PATIENCE, UnderWay::default());
        for byte in &PREFACE[..9] {
            client.write_u8(*byte).await.unwrap();
            assert_eq!(timed.read_u8().await.unwrap(), *byte);
            advance(Duration::from_secs(1)).await;
        }
        advance(Duration::from_secs(1)).await;
        client.write_u8(PREFACE[9]).await.unwrap();
        assert_eq!(timed.read_u8().await.unwrap_err().kind(), io::ErrorKind::TimedOut);
    }

    #[tokio::test(start_paused = true)]
    async fn after_the_preface_only_the_idle_timeout_applies() {
        for said in [PREFACE, b"GET /"] {
            let (mut client, server) = duplex(64);
            let mut timed = TimedStream::new(server, PATIENCE, UnderWay::default());
            client.write_all(said).await.unwrap();
            timed.read_exact(&mut vec![0; said.len()]).await.unwrap();
            for _ in 0..3 {
                advance(IDLE - Duration::from_secs(1)).await;
                client.write_u8(0).await.unwrap();
                timed.read_u8().await.unwrap();
            }
            assert!(timed.read_u8().now_or_never().is_none());
            advance(IDLE).await;
            assert_eq!(timed.read_u8().await.unwrap_err().kind(), io::ErrorKind::TimedOut);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn connection_awaiting_a_response_is_not_idle() {
        let (mut client, server) = duplex(64);
        let under_way = UnderWay::default();
        let mut timed = TimedStream::new(server, PATIENCE, under_way.clone());
        client.write_u8(b'G').await.unwrap();
        timed.read_u8().await.unwrap();
        let (first, second) = (under_way.begin(), under_way.begin());
        for waiting in [Some(first), None] {
            advance(2 * IDLE).await;
            assert!(timed.read_u8().now_or_never().is_none());
            drop(waiting);
        }
        drop(second);
        advance(IDLE - Duration::from_secs(1)).await;
        assert!(timed.read_u8().now_or_never().is_none());
        advance(Duration::from_secs(1)).await;
        assert_eq!(timed.read_u8().await.unwrap_err().kind(), io::ErrorKind::TimedOut);
    }

    #[tokio::test(start_paused = true)]
    async fn write_times_out_when_the_client_stops_reading() {
        let (mut client, server) = duplex(8);
        let mut timed = TimedStream::new(server, PATIENCE, UnderWay::default());
        timed.write_all(&[0; 8]).await.unwrap();
        assert!(timed.write_u8(0).now_or_never().is_none());
        advance(PATIENCE - Duration::from_secs(1)).await;
        client.read_u8().await.unwrap();
        timed.write_u8(0).await.unwrap();
        assert!(timed.write_u8(0).now_or_never().is_none());
        advance(PATIENCE).await;
        assert_eq!(timed.write_u8(0).await.unwrap_err().kind(), io::ErrorKind::TimedOut);
    }

    #[cfg(target_os = "linux")]
    #[tokio::test]
    async fn kernel_queues_little_for_a_client_that_is_not_reading() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let client = tokio::net::TcpSocket::new_v4().unwrap();
        client.set_recv_buffer_size(64 << 10).unwrap();
        let _client = client.connect(listener.local_addr().unwrap()).await.unwrap();
        let (server, _) = listener.accept().await.unwrap();
        wcdn_core::limits::connections::limit_unsent_bytes(&server);
        server.writable().await.unwrap();
        let mut queued = 0;
        while let Ok(count) = server.try_write(&[0; 4_096]) {
            queued += count;
        }
        assert!((1..512 << 10).contains(&queued), "{queued}");
    }

    proptest::proptest! {
        #[test]
        fn preface_timer_runs_only_while_the_input_is_a_partial_preface(
            kept in 0..=PREFACE.len(), rest: Vec<u8>, cuts: Vec<u8>,
        ) {
            let mut said = PREFACE[..kept].to_vec();
            said.extend(rest);
            let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build();
            let _inside = runtime.as_ref().unwrap().enter();
            let mut timed = TimedStream::new((), PATIENCE, UnderWay::default());
            let mut left = &said[..];
            for cut in cuts {
                let (now, later) = left.split_at(left.len().min(cut.into()));
                timed.hear(now);
                left = later;
            }
            timed.hear(left);
            let may_become_one = said.len() < PREFACE.len() && PREFACE.starts_with(&said);
            proptest::prop_assert_eq!(timed.silent.is_some(), may_become_one);
        }
    }
}
