//! HTTP/2, with what a viewer may make the edge hold and do.

mod flood;
pub(super) mod streams;
mod write_buffer;

use std::{
    convert::Infallible,
    future::{Future, Ready, pending, ready},
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, Waker},
    time::Duration,
};

use bytes::Bytes;
use futures_util::future::Either;
use http::Method;
use http_body::Body as _;
use http_body_util::BodyExt as _;
use hyper::{Request, Response, body::Incoming, rt::Executor, server::conn::http2};
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    task::coop,
    time::{Instant, timeout},
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

use super::{
    Edge,
    body::Body,
    connection::{Connection, watch},
    http2::{
        flood::Counted,
        streams::StreamTimeouts,
        write_buffer::{Flushing, WriteBuffer},
    },
    pipeline::{Answer, serve},
    timeouts::{Action, Tracked},
};
use crate::{config::Limits, linger};

/// Bytes of request bodies that may be under way: nothing here wants them.
const STREAM_WINDOW: u32 = 16 << 10;
const CONNECTION_WINDOW: u32 = 64 << 10;

/// How long a viewer may go on with such a body after the answer, and how much of it is read.
const PARTING_TIMEOUT: Duration = Duration::from_secs(5);
const MOST_DISCARDED: usize = 4 << 20;

/// Bytes of a response that wait for their turn within the library.
const SEND_BUFFER: usize = 64 << 10;

/// Streams reset before they were begun here, at once, before the connection is ended.
const MAX_PENDING_RESETS: usize = 20;

/// Streams that had to be reset for errors of the viewer, requests beyond the limit included, over
/// the life of a connection.
const MAX_ERROR_RESETS: usize = 256;

/// Serves a connection that speaks HTTP/2.
pub(super) async fn drive<S: AsyncRead + AsyncWrite + Unpin + Send + 'static>(
    edge: &Arc<Edge>,
    connection: Connection,
    stream: S,
    limits: &Limits,
    shutdown: CancellationToken,
) {
    let connection = Arc::new(connection);
    let (progress, streams) = (Arc::clone(&connection.progress), connection.streams.clone());
    let streams = streams.unwrap_or_default();
    let counted = Counted::new(stream, Arc::clone(&progress));
    let tracked = TokioIo::new(Tracked::new(counted, Arc::clone(&progress)));
    let io = match connection.is_encrypted {
        true => WriteBuffer::over_buffered(tracked, Arc::clone(&streams)),
        false => WriteBuffer::new(tracked, Arc::clone(&streams)),
    };
    let service = Service { edge: Arc::clone(edge), connection: Arc::clone(&connection) };
    let requests = Requests(edge.viewers.streams.clone());
    let serving = builder(limits, requests).serve_connection(io.clone(), service);
    let mut watcher = StreamTimeouts::new(Instant::now());
    let look = |limits: &Limits, now| match watcher.look(&progress, &streams, limits, now) {
        // What it asks for next is for another node.
        Action::Fine if edge.viewers.cordon.is_set() => Action::Close,
        action => action,
    };
    let close = |serving: Pin<&mut Flushing<http2::Connection<_, _, _>, _>>| {
        Pin::new(&mut serving.get_mut().connection).graceful_shutdown();
    };
    let serving = io.clone().send_for(serving);
    if watch(edge, &connection, serving, close, look, shutdown).await && !progress.is_flooding() {
        linger::close(TokioIo::new(io)).await;
    }
}

/// The library's keep-alive is off: its pings queue behind what a slow viewer has yet to take, so
/// that it ends those who are merely slow. Viewers who are gone are owed bytes, stuck in a frame or
/// idle, and the [`StreamTimeouts`] ends each of these.
fn builder(limits: &Limits, requests: Requests) -> http2::Builder<Requests> {
    let mut builder = http2::Builder::new(requests);
    builder
        .timer(TokioTimer::new())
        .max_concurrent_streams(limits.max_streams)
        .max_header_list_size(u32::try_from(limits.max_head.bytes()).unwrap_or(u32::MAX))
        .initial_stream_window_size(STREAM_WINDOW)
        .initial_connection_window_size(CONNECTION_WINDOW)
        .max_send_buf_size(SEND_BUFFER)
        .max_pending_accept_reset_streams(MAX_PENDING_RESETS)
        .max_local_error_reset_streams(MAX_ERROR_RESETS);
    builder
}

/// Answers the requests of one connection.
struct Service {
    edge: Arc<Edge>,
    connection: Arc<Connection>,
}

impl hyper::service::Service<Request<Incoming>> for Service {
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = Either<Ready<Result<Response<Body>, Infallible>>, Later>;

    fn call(&self, request: Request<Incoming>) -> Self::Future {
        let (head, body) = request.into_parts();
        if !matches!(head.method, Method::GET | Method::HEAD) && !body.is_end_stream() {
            self.edge.viewers.streams.spawn(discard(body));
        }
        match serve(&self.edge, &self.connection, head) {
            Answer::Ready(outgoing) => {
                Either::Left(ready(Ok(outgoing.into_response(&self.edge.response_headers))))
            }
            Answer::Waiting(outgoing) => {
                let edge = Arc::clone(&self.edge);
                Either::Right(Box::pin(async move {
                    Ok(outgoing.await.into_response(&edge.response_headers))
                }))
            }
        }
    }
}

/// Throws away what comes of a body. Once that is let go of, the viewer is told to stop, by a reset behind the answer (RFC 9113 §8.1).
/// Some lose an answer that comes together with that, as curl 7.88 does; so it follows.
async fn discard(mut body: Incoming) {
    let reading = async {
        let mut read = 0;
        while read < MOST_DISCARDED {
            let Some(Ok(frame)) = body.frame().await else { return };
            read += frame.data_ref().map_or(0, Bytes::len);
        }
        // The viewer may send no more than its window, which nobody widens any more.
        pending::<()>().await;
    };
    let _has_ended = timeout(PARTING_TIMEOUT, reading).await.is_ok();
}

type Later = Pin<Box<dyn Future<Output = Result<Response<Body>, Infallible>> + Send>>;

/// Answers each request at once, as far as that goes without waiting. What is left of it becomes a task
/// that is waited for at the end.
///
/// Hits are answered to their end like this, one after the other, and leave together. Where a connection
/// has had its turn (tokio's budget for a task), the rest of its requests are tasks from the start.
#[derive(Debug, Clone)]
struct Requests(TaskTracker);

impl<F: Future<Output = ()> + Send + 'static> Executor<F> for Requests {
    fn execute(&self, request: F) {
        let mut request = Box::pin(request);
        // Whoever waits is polled again as a task, and is woken as that.
        let mut nobody = Context::from_waker(Waker::noop());
        if let Poll::Ready(turn) = coop::poll_proceed(&mut nobody) {
            turn.made_progress();
            if request.as_mut().poll(&mut nobody).is_ready() {
                return;
            }
        }
        self.0.spawn(request);
    }
}

#[cfg(test)]
mod tests {
    use http_body_util::Full;
    use hyper::service::service_fn;
    use tokio::{
        io::{AsyncReadExt, AsyncWriteExt, duplex},
        time::sleep,
    };

    use super::*;
    use crate::edge::protocol::PREFACE;

    /// SETTINGS, a window of 2 MiB for the stream and for the connection, and a GET.
    const HELLO: &[&[u8]] = &[
        b"\0\0\x06\x04\0\0\0\0\0\0\x04\0\x20\0\0",
        b"\0\0\x04\x08\0\0\0\0\0\0\x20\0\0",
        b"\0\0\x06\x01\x05\0\0\0\x01\x82\x84\x86\x41\x01a",
    ];

    /// The same, but for a POST whose body is yet to come.
    const UPLOAD: &[u8] = b"\0\0\x06\x01\x04\0\0\0\x01\x83\x84\x86\x41\x01a";

    #[tokio::test(start_paused = true)]
    async fn who_sends_a_body_hears_the_answer_before_it_is_told_to_stop() {
        let (mut viewer, edge) = duplex(256 << 10);
        let tasks = TaskTracker::new();
        let answer = service_fn(move |request: Request<Incoming>| {
            tasks.spawn(discard(request.into_body()));
            ready(Ok::<_, Infallible>(Response::new(Full::new(Bytes::from_static(b"no")))))
        });
        let serving = builder(&Limits::default(), Requests(TaskTracker::new()))
            .serve_connection(TokioIo::new(edge), answer);
        let reading = async {
            viewer.write_all(&[&PREFACE[..], HELLO[0], UPLOAD].concat()).await.unwrap();
            let (begun, mut answered) = (Instant::now(), None);
            loop {
                let mut head = [0; 9];
                viewer.read_exact(&mut head).await.unwrap();
                let [_, high, low, kind, flags, .., stream] = head;
                let mut payload = vec![0; usize::from(u16::from_be_bytes([high, low]))];
                viewer.read_exact(&mut payload).await.unwrap();
                match (stream, kind) {
                    (1, 0) if flags & 1 == 1 => answered = Some(begun.elapsed()),
                    (1, 3) => return (answered, begun.elapsed(), payload),
                    _ => {}
                }
            }
        };
        tokio::select! {
            (answered, reset, reason) = reading => {
                assert!(answered.is_some_and(|after| after < PARTING_TIMEOUT), "{answered:?}");
                assert!(reset >= PARTING_TIMEOUT, "{reset:?}");
                assert_eq!(reason, [0; 4], "it did nothing wrong");
            }
            ended = serving => panic!("it ended: {ended:?}"),
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_viewer_who_reads_slowly_is_not_asked_to_answer_sooner_than_it_can() {
        let (mut viewer, edge) = duplex(256 << 10);
        let body = || Response::new(Full::new(Bytes::from(vec![7; 1 << 20])));
        let answer = service_fn(|_: Request<Incoming>| async move { Ok::<_, Infallible>(body()) });
        let serving = builder(&Limits::default(), Requests(TaskTracker::new()))
            .serve_connection(TokioIo::new(edge), answer);
        let reading = async {
            viewer.write_all(&[PREFACE, &HELLO.concat()[..]].concat()).await.unwrap();
            // 16 KiB a second: a quarter of a minute until what is sent now is seen.
            let (mut read, mut piece) = (0, vec![0; 16 << 10]);
            while read < 1 << 20 {
                sleep(Duration::from_secs(1)).await;
                match viewer.read(&mut piece).await.unwrap() {
                    0 => break,
                    more => read += more,
                }
            }
            read
        };
        tokio::select! {
            read = reading => assert!(read >= 1 << 20, "{read} bytes were read"),
            ended = serving => panic!("it ended: {ended:?}"),
        }
    }
}
