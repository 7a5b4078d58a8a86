//! HTTP/1.1: the requests of a connection, answered one after the other.
//!
//! A hit costs one read and one write: its head goes out with its first bytes, which lie in memory as they
//! are sent.

mod date;
pub mod request;

use std::{
    future::{Future, poll_fn},
    io::{self, IoSlice},
    pin::{Pin, pin},
    sync::Arc,
    task::{Context, Poll, ready},
    time::{Duration, SystemTime},
};

use bytes::{Buf, BytesMut};
use http::header::CONNECTION;
use http_body::Body as _;
use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt},
    task::yield_now,
    time::{Instant, timeout},
};
use tokio_util::sync::CancellationToken;

use self::{
    date::Date,
    request::{Heads, Refusal, Request, Stays},
};
use super::{
    Edge,
    body::{Body, Piece},
    connection::{Connection, watch},
    header_lines::line,
    outgoing::Outgoing,
    pipeline::{Answer, refuse, serve},
    socket::Plain,
    timeouts::{Phase, Timeouts, Tracked},
};
use crate::config::Limits;

/// Bytes that there is room for when something is read: most heads have fewer.
const READ: usize = 2 << 10;

/// Bytes of room that a connection keeps from one head to the next.
const MOST_KEPT: usize = 8 << 10;

/// Bytes of a body that are copied behind their head.
const JOINED: usize = 4 << 10;

/// How long a viewer may go on after its last answer: many read it only once they have sent all of a body.
const PARTING_TIMEOUT: Duration = Duration::from_secs(30);

/// How long nothing may come meanwhile.
const PARTING_PAUSE: Duration = Duration::from_secs(2);

/// Serves a connection that speaks HTTP/1.1.
pub(super) async fn drive<S: AsyncRead + AsyncWrite + Plain + Unpin>(
    edge: &Arc<Edge>,
    connection: Connection,
    stream: S,
    limits: &Limits,
    shutdown: CancellationToken,
) {
    let connection = Arc::new(connection);
    let progress = Arc::clone(&connection.progress);
    let max_head = usize::try_from(limits.max_head.bytes()).unwrap_or(usize::MAX);
    let conversation = Conversation {
        edge,
        connection: &connection,
        stream: Tracked::new(stream, Arc::clone(&progress)),
        unread: BytesMut::new(),
        heads: Heads::new(max_head, limits.max_headers),
        head: Vec::new(),
        date: Date::default(),
    };
    let mut watcher = Timeouts::new(Instant::now());
    let look = |limits: &Limits, now| watcher.look(&progress, limits, now);
    watch(edge, &connection, conversation.run(), |_| progress.dismiss(), look, shutdown).await;
}

struct Conversation<'a, S> {
    edge: &'a Arc<Edge>,
    connection: &'a Arc<Connection>,
    stream: Tracked<S>,
    /// What has come and is no request yet.
    unread: BytesMut,
    heads: Heads,
    /// The head of the response under way.
    head: Vec<u8>,
    date: Date,
}

/// Writes some of a head, or of what follows it, or of both.
fn write_both(
    stream: Pin<&mut impl AsyncWrite>,
    cx: &mut Context<'_>,
    head: &[u8],
    body: &[u8],
) -> Poll<io::Result<usize>> {
    match (head, body) {
        (one, []) | ([], one) => stream.poll_write(cx, one),
        (head, body) => stream.poll_write_vectored(cx, &[IoSlice::new(head), IoSlice::new(body)]),
    }
}

impl<S: AsyncRead + AsyncWrite + Plain + Unpin> Conversation<'_, S> {
    async fn run(mut self) -> io::Result<()> {
        let progress = &self.connection.progress;
        while let Some(asked) = self.next().await? {
            progress.enter(Phase::Answering);
            // Behind a body, or what is no request, nothing is taken for one.
            let (answer, stays, is_sending) = match asked {
                Ok(Request { head, has_body, stays }) => {
                    (serve(self.edge, self.connection, head), stays, has_body)
                }
                Err(refusal) => {
                    let outgoing = refuse(self.edge, self.connection, refusal.into());
                    (Answer::Ready(outgoing), Stays::No, true)
                }
            };
            let outgoing = match answer {
                Answer::Ready(outgoing) => outgoing,
                Answer::Waiting(outgoing) => self.unless_gone(outgoing).await?,
            };
            let is_last =
                is_sending || progress.is_dismissed() || self.edge.viewers.are_sent_away();
            let stays = if is_last { Stays::No } else { stays };
            let body = self.begin(outgoing, stays);
            self.send(body).await?;
            if stays == Stays::No {
                break;
            }
        }
        self.part().await
    }

    /// The next request; `None` where the viewer has left, or is to leave.
    async fn next(&mut self) -> io::Result<Option<Result<Request, Refusal>>> {
        let progress = &self.connection.progress;
        let mut has_read = false;
        loop {
            match self.heads.take(&mut self.unread) {
                Ok(None) => {}
                Ok(Some(request)) => return Ok(Some(Ok(request))),
                Err(refusal) => return Ok(Some(Err(refusal))),
            }
            let is_between = self.unread.is_empty();
            match is_between {
                // What came was an empty line.
                true if has_read => progress.enter(Phase::Idle),
                true => {}
                false => progress.received(),
            }
            let more = poll_fn(|cx| match self.poll_more(cx) {
                Poll::Pending if is_between && progress.is_dismissed() => Poll::Ready(Ok(0)),
                more => more,
            });
            match more.await? {
                0 if is_between => return Ok(None),
                0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                _ => has_read = true,
            }
        }
    }

    async fn unless_gone(
        &mut self,
        mut outgoing: Pin<Box<dyn Future<Output = Outgoing> + Send>>,
    ) -> io::Result<Outgoing> {
        poll_fn(|cx| match outgoing.as_mut().poll(cx) {
            Poll::Ready(outgoing) => Poll::Ready(Ok(outgoing)),
            Poll::Pending => self.poll_gone(cx).map(Err),
        })
        .await
    }

    /// Writes the head of a response down; its body is to be sent behind that.
    fn begin(&mut self, outgoing: Outgoing, stays: Stays) -> Body {
        let (head, now) = (&mut self.head, SystemTime::now());
        head.clear();
        outgoing.write(&self.edge.response_headers, now, head);
        match stays {
            Stays::No => line(head, &CONNECTION, b"close"),
            Stays::Yes => {}
            Stays::Told => line(head, &CONNECTION, b"keep-alive"),
        }
        line(head, "date", self.date.at(now));
        head.extend_from_slice(b"\r\n");
        outgoing.response.into_body()
    }

    async fn send(&mut self, mut body: Body) -> io::Result<()> {
        let mut head = std::mem::take(&mut self.head);
        let mut piece = self.piece(&mut body, false).await?;
        // To copy a little costs less than to send two pieces.
        if let Some(little) = piece.take_if(|piece| piece.remaining() <= JOINED) {
            head.extend_from_slice(little.chunk());
        }
        self.write(&head, piece).await?;
        while !body.is_end_stream() {
            // Sends what TLS has buffered, in case the body fails next. A full socket is not waited for.
            let _flushed =
                poll_fn(|cx| Poll::Ready(Pin::new(&mut self.stream).poll_flush(cx))).await?;
            // Others have their turn, however fast this viewer reads.
            yield_now().await;
            let piece = self.piece(&mut body, true).await?;
            self.write(&[], piece).await?;
        }
        drop(body);
        self.head = head;
        self.stream.flush().await
    }

    /// The next piece of a body. Where it is not here, it is waited for only if there is nothing else to send.
    async fn piece(&mut self, body: &mut Body, waits: bool) -> io::Result<Option<Piece>> {
        if body.is_end_stream() {
            return Ok(None);
        }
        poll_fn(|cx| match Pin::new(&mut *body).poll_frame(cx) {
            Poll::Ready(Some(Ok(frame))) => Poll::Ready(Ok(frame.into_data().ok())),
            Poll::Ready(Some(Err(error))) => Poll::Ready(Err(io::Error::other(error))),
            Poll::Ready(None) => Poll::Ready(Err(io::ErrorKind::UnexpectedEof.into())),
            Poll::Pending if waits => match Pin::new(&mut self.stream).poll_flush(cx) {
                Poll::Ready(Err(error)) => Poll::Ready(Err(error)),
                // TLS may hold back the end of what was written, until somebody asks for it.
                Poll::Ready(Ok(())) | Poll::Pending => self.poll_gone(cx).map(Err),
            },
            Poll::Pending => Poll::Ready(Ok(None)),
        })
        .await
    }

    /// Sends a head and a piece, without joining them.
    async fn write(&mut self, mut head: &[u8], mut piece: Option<Piece>) -> io::Result<()> {
        let cache = &self.edge.cache;
        // Where it is in no file, to ask once more would count as another viewer.
        let has_file = self.stream.is_plain()
            && piece.as_ref().is_some_and(|piece| piece.file(cache).is_some());
        let mut has_waited = false;
        poll_fn(|cx| {
            // A fast viewer could otherwise read the rest before the connection handles the block's signal.
            if std::mem::replace(&mut has_waited, true) && self.connection.cut_withheld().is_some()
            {
                self.edge.log.metrics.cut.inc();
                return Poll::Ready(Err(io::ErrorKind::ConnectionAborted.into()));
            }
            loop {
                let body = piece.as_ref().map_or(&[][..], Piece::chunk);
                if head.is_empty() && body.is_empty() {
                    return Poll::Ready(Ok(()));
                }
                let file = piece.as_ref().filter(|_| has_file).and_then(|piece| piece.file(cache));
                let written = match file {
                    Some(file) => self.stream.poll_send_file(cx, head, file, body),
                    None => write_both(Pin::new(&mut self.stream), cx, head, body),
                };
                let written = ready!(written)?;
                if written == 0 {
                    return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
                }
                let of_head = written.min(head.len());
                head = &head[of_head..];
                if let Some(piece) = &mut piece {
                    piece.advance(written - of_head);
                }
            }
        })
        .await
    }

    /// Reads ahead while the viewer waits, for else nobody would notice that it has left. What it asks
    /// meanwhile has its turn, and nothing is read behind it.
    fn poll_gone(&mut self, cx: &mut Context<'_>) -> Poll<io::Error> {
        if !self.unread.is_empty() {
            return Poll::Pending;
        }
        match ready!(self.poll_more(cx)) {
            Ok(0) => Poll::Ready(io::ErrorKind::UnexpectedEof.into()),
            Ok(_) => Poll::Pending,
            Err(error) => Poll::Ready(error),
        }
    }

    fn poll_more(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<usize>> {
        if self.unread.is_empty() && self.unread.capacity() > MOST_KEPT {
            self.unread = BytesMut::new();
        }
        self.unread.reserve(READ);
        pin!(self.stream.read_buf(&mut self.unread)).poll(cx)
    }

    /// Ends the connection, and reads on until the viewer has ended it, too: to what comes after a socket was
    /// closed its system answers that the viewer is to forget what it was sent (RFC 9112 §9.6).
    async fn part(mut self) -> io::Result<()> {
        self.stream.shutdown().await?;
        let begun = Instant::now();
        let reading = async {
            // Where the node stops, there is less time for that.
            while !self.connection.progress.is_dismissed() || begun.elapsed() < PARTING_PAUSE {
                self.unread.clear();
                match timeout(PARTING_PAUSE, poll_fn(|cx| self.poll_more(cx))).await {
                    Ok(Ok(more)) if more > 0 => {}
                    _ => break,
                }
            }
        };
        // Too long or too slow: then it is told by a reset.
        let _unread = timeout(PARTING_TIMEOUT, reading).await.is_err();
        Ok(())
    }
}
