//! HTTP/1.1: serves the requests of a connection in order.
//!
//! A ready response costs one read and one write, because the head is sent together with the first chunk.

mod date;
pub mod head;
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

use self::{
    date::DateCache,
    head::write_header,
    request::{KeepAlive, Request, RequestParser},
};
use crate::{
    handler::{Answer, Body as _, Event, Handler, ParseError, Response as _, Server},
    limits::Limits,
    progress::{Phase, Progress, Tracked},
    protocol::Protocol,
    session::Session,
    socket::RawSocket,
    timeouts::Timeouts,
};

type Chunk<H> = <<H as Handler>::Body as http_body::Body>::Data;

/// Buffer space reserved for each read. Most request heads are smaller.
const READ_SIZE: usize = 2 << 10;

/// Maximum capacity of the read buffer between requests.
const MAX_IDLE_BUFFER: usize = 8 << 10;

/// Maximum size of a first chunk that is copied into the head's buffer.
const MAX_COPIED_BODY: usize = 4 << 10;

/// Maximum duration of a lingering close. Many clients read the response only after sending their whole body.
const LINGER_TIMEOUT: Duration = Duration::from_secs(30);

/// Maximum silence during a lingering close.
const LINGER_IDLE_TIMEOUT: Duration = Duration::from_secs(2);

/// Serves an HTTP/1.1 connection until it closes.
pub(crate) async fn serve<S: Server>(
    session: &Session<'_, S>,
    stream: impl AsyncRead + AsyncWrite + RawSocket + Unpin,
) {
    let handler = session.handler(None);
    let progress = &session.progress;
    let connection = Connection {
        handler: &handler,
        progress,
        stream: Tracked::new(stream, Arc::clone(progress)),
        input: BytesMut::new(),
        parser: RequestParser::new(session.limits.max_head, session.limits.max_headers),
        head: Vec::new(),
        date: DateCache::default(),
    };
    let mut timeouts = Timeouts::new(Instant::now());
    let check = |limits: &Limits, now| timeouts.check(progress, limits, now);
    session.supervise(&handler, connection.run(), |_| progress.request_close(), check).await;
}

struct Connection<'a, H, S> {
    handler: &'a H,
    progress: &'a Progress,
    stream: Tracked<S>,
    /// Received bytes that have not been parsed yet.
    input: BytesMut,
    parser: RequestParser,
    /// The head of the current response. The buffer is reused.
    head: Vec<u8>,
    date: DateCache,
}

/// Writes a head and a body, with a vectored write only if both are non-empty.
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

impl<H: Handler, S: AsyncRead + AsyncWrite + RawSocket + Unpin> Connection<'_, H, S> {
    async fn run(mut self) -> io::Result<()> {
        while let Some(request) = self.read_request().await? {
            self.progress.enter(Phase::Responding);
            // The start of the next request is unknown after a body or a parse error.
            let mut keep_alive = match &request {
                Ok(request) if !request.has_body => request.keep_alive,
                _ => KeepAlive::Close,
            };
            let answer = match request {
                Ok(request) => self.handler.handle(request.head),
                Err(error) => Answer::Ready(self.handler.reject(error)),
            };
            // The response is large, so it is borrowed instead of moved, and dropped in place before the flush.
            {
                let mut response = match answer {
                    Answer::Ready(response) => response,
                    Answer::Waiting(response) => self.wait_for_response(response).await?,
                };
                if self.progress.is_closing() || self.handler.is_draining(Protocol::Http1) {
                    keep_alive = KeepAlive::Close;
                }
                self.encode_head(&mut response, keep_alive);
                self.send(response.body_mut()).await?;
            }
            self.progress.enter(Phase::Idle);
            self.stream.flush().await?;
            if keep_alive == KeepAlive::Close {
                break;
            }
        }
        self.linger().await
    }

    /// Reads the next request. Returns `None` if either side closes the connection between requests.
    async fn read_request(&mut self) -> io::Result<Option<Result<Request, ParseError>>> {
        let progress = self.progress;
        let mut has_read = false;
        loop {
            if !self.input.is_empty() {
                match self.parser.parse(&mut self.input) {
                    Ok(None) => {}
                    Ok(Some(request)) => return Ok(Some(Ok(request))),
                    Err(error) => return Ok(Some(Err(error))),
                }
            }
            let is_idle = self.input.is_empty();
            match is_idle {
                // The client only sent an empty line.
                true if has_read => progress.enter(Phase::Idle),
                true => {}
                false => progress.record_read(),
            }
            let read = poll_fn(|cx| match self.poll_read(cx) {
                Poll::Pending if is_idle && progress.is_closing() => Poll::Ready(Ok(0)),
                read => read,
            });
            match read.await? {
                0 if is_idle => return Ok(None),
                0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                _ => has_read = true,
            }
        }
    }

    async fn wait_for_response(
        &mut self,
        mut response: Pin<Box<dyn Future<Output = H::Response> + Send>>,
    ) -> io::Result<H::Response> {
        poll_fn(|cx| match response.as_mut().poll(cx) {
            Poll::Ready(response) => Poll::Ready(Ok(response)),
            Poll::Pending => self.poll_disconnect(cx).map(Err),
        })
        .await
    }

    /// Fills `self.head` with the complete response head.
    fn encode_head(&mut self, response: &mut H::Response, keep_alive: KeepAlive) {
        let now = SystemTime::now();
        let head = &mut self.head;
        head.clear();
        response.write_head(self.handler, now, head);
        match keep_alive {
            KeepAlive::Close => write_header(head, &CONNECTION, b"close"),
            KeepAlive::Implicit => {}
            KeepAlive::Explicit => write_header(head, &CONNECTION, b"keep-alive"),
        }
        write_header(head, "date", self.date.at(now));
        head.extend_from_slice(b"\r\n");
    }

    /// Writes `self.head` and the body. The caller must flush.
    async fn send(&mut self, body: &mut H::Body) -> io::Result<()> {
        let mut head = std::mem::take(&mut self.head);
        let mut chunk = self.next_chunk(body, false).await?;
        // A small copy is cheaper than a vectored write.
        if let Some(small) = chunk.take_if(|chunk| chunk.remaining() <= MAX_COPIED_BODY) {
            head.extend_from_slice(small.chunk());
        }
        self.write(&head, chunk).await?;
        while !body.is_end_stream() {
            // Sends what TLS has buffered, in case the body fails next. A full socket is not waited for.
            let _flushed =
                poll_fn(|cx| Poll::Ready(Pin::new(&mut self.stream).poll_flush(cx))).await?;
            // Yield, so that a fast client cannot starve other connections.
            yield_now().await;
            let chunk = self.next_chunk(body, true).await?;
            self.write(&[], chunk).await?;
        }
        self.head = head;
        Ok(())
    }

    /// Returns the next chunk. If none is ready and `should_wait` is false, returns `None`.
    async fn next_chunk(
        &mut self,
        body: &mut H::Body,
        should_wait: bool,
    ) -> io::Result<Option<Chunk<H>>> {
        if body.is_end_stream() {
            return Ok(None);
        }
        poll_fn(|cx| match Pin::new(&mut *body).poll_frame(cx) {
            Poll::Ready(Some(Ok(frame))) => Poll::Ready(Ok(frame.into_data().ok())),
            Poll::Ready(Some(Err(error))) => Poll::Ready(Err(io::Error::other(error))),
            Poll::Ready(None) => Poll::Ready(Err(io::ErrorKind::UnexpectedEof.into())),
            Poll::Pending if should_wait => match Pin::new(&mut self.stream).poll_flush(cx) {
                Poll::Ready(Err(error)) => Poll::Ready(Err(error)),
                // The flush sends what TLS has buffered while the body is pending.
                Poll::Ready(Ok(())) | Poll::Pending => self.poll_disconnect(cx).map(Err),
            },
            Poll::Pending => Poll::Ready(Ok(None)),
        })
        .await
    }

    /// Writes a head and a chunk without copying them.
    async fn write(&mut self, mut head: &[u8], mut chunk: Option<Chunk<H>>) -> io::Result<()> {
        let handler = self.handler;
        // A body may count lookups to decide when to create a file, so a failed lookup is not repeated.
        let has_file = self.stream.supports_sendfile()
            && chunk.as_ref().is_some_and(|chunk| H::Body::file(chunk, handler).is_some());
        let mut has_waited = false;
        poll_fn(|cx| {
            // A fast client could otherwise read the rest before the revocation signal is handled.
            if std::mem::replace(&mut has_waited, true) && handler.abort_revoked().is_some() {
                handler.record(Event::Revoked { responses: 1 });
                return Poll::Ready(Err(io::ErrorKind::ConnectionAborted.into()));
            }
            loop {
                let body = chunk.as_ref().map_or(&[][..], Buf::chunk);
                if head.is_empty() && body.is_empty() {
                    return Poll::Ready(Ok(()));
                }
                let file = chunk
                    .as_ref()
                    .filter(|_| has_file)
                    .and_then(|chunk| H::Body::file(chunk, handler));
                let written = match file {
                    Some(file) => self.stream.poll_send_file(cx, head, file, body),
                    None => write_both(Pin::new(&mut self.stream), cx, head, body),
                };
                let written = ready!(written)?;
                if written == 0 {
                    return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
                }
                let from_head = written.min(head.len());
                head = &head[from_head..];
                if let Some(chunk) = &mut chunk {
                    chunk.advance(written - from_head);
                }
            }
        })
        .await
    }

    /// Reads while a response is pending, to detect a disconnect. Stops once a pipelined request has arrived.
    fn poll_disconnect(&mut self, cx: &mut Context<'_>) -> Poll<io::Error> {
        if !self.input.is_empty() {
            return Poll::Pending;
        }
        match ready!(self.poll_read(cx)) {
            Ok(0) => Poll::Ready(io::ErrorKind::UnexpectedEof.into()),
            Ok(_) => Poll::Pending,
            Err(error) => Poll::Ready(error),
        }
    }

    fn poll_read(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<usize>> {
        if self.input.is_empty() && self.input.capacity() > MAX_IDLE_BUFFER {
            self.input = BytesMut::new();
        }
        self.input.reserve(READ_SIZE);
        pin!(self.stream.read_buf(&mut self.input)).poll(cx)
    }

    /// Closes the write side and discards input until the client closes too. Input on a closed socket would cause a
    /// reset, which can destroy the response (RFC 9112 §9.6).
    async fn linger(mut self) -> io::Result<()> {
        self.stream.shutdown().await?;
        let started = Instant::now();
        let reading = async {
            // Linger only briefly during shutdown.
            while !self.progress.is_closing() || started.elapsed() < LINGER_IDLE_TIMEOUT {
                self.input.clear();
                match timeout(LINGER_IDLE_TIMEOUT, poll_fn(|cx| self.poll_read(cx))).await {
                    Ok(Ok(read)) if read > 0 => {}
                    _ => break,
                }
            }
        };
        // A client that is still sending after the timeout gets a reset.
        let _timed_out = timeout(LINGER_TIMEOUT, reading).await.is_err();
        Ok(())
    }
}
