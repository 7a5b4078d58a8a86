//! HTTP/2 on top of hyper, with limits on the memory and work that a client can cause.

mod driver;
mod flood;
mod pace;
mod requests;
mod write_buffer;

use std::{
    convert::Infallible,
    future::{Ready, pending, ready},
    pin::Pin,
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use futures_util::future::{BoxFuture, Either};
use http::{HeaderName, Method, header::CONTENT_TYPE};
use http_body::Body as _;
use http_body_util::BodyExt as _;
use hyper::{Request, body::Incoming, server::conn::http2};
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    time::{Instant, timeout},
};
use tokio_util::task::TaskTracker;

use self::{
    driver::Driver,
    flood::FloodGuard,
    pace::Pace,
    requests::{InlineExecutor, Requests},
    write_buffer::WriteBuffer,
};
use crate::{
    handler::{Answer, Handler, Response as _, Server},
    limits::Limits,
    linger,
    progress::Tracked,
    protocol::Protocol,
    scheduled_body::ScheduledBody,
    session::Session,
    streams::{
        Streams,
        priority::Priority,
        scheduler::{Scheduler, Ticket, Turns},
        timeouts::StreamTimeouts,
    },
    timeouts::Action,
};

/// Receive windows. They are small because request bodies are discarded.
const STREAM_WINDOW: u32 = 16 << 10;
const CONNECTION_WINDOW: u32 = 64 << 10;

/// Limits on discarding a request body before its stream is reset.
const DISCARD_TIMEOUT: Duration = Duration::from_secs(5);
const MAX_DISCARDED: usize = 4 << 20;

/// Maximum bytes that `h2` buffers per stream.
const SEND_BUFFER: usize = 64 << 10;

/// Maximum streams that the client has reset and that are still waiting to be accepted.
const MAX_PENDING_RESETS: usize = 20;

/// Maximum streams reset for client errors, including excess requests, over the life of a connection.
const MAX_ERROR_RESETS: usize = 256;

static PRIORITY: HeaderName = HeaderName::from_static("priority");

/// Serves an HTTP/2 connection until it closes.
pub(crate) async fn serve<S: Server>(
    session: &Session<'_, S>,
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
) {
    let streams = Arc::new(Streams::default());
    let handler = Arc::new(session.handler(Some(Arc::clone(&streams))));
    let progress = &session.progress;
    let guarded = FloodGuard::new(stream, Arc::clone(progress));
    let tracked = TokioIo::new(Tracked::new(guarded, Arc::clone(progress)));
    let io = match session.info.is_encrypted {
        true => WriteBuffer::over_buffered(tracked, Arc::clone(&streams)),
        false => WriteBuffer::new(tracked, Arc::clone(&streams)),
    };
    let pace = Pace::new();
    let scheduler = Arc::new(Scheduler::new(pace.round_bytes()));
    let service = Service {
        handler: Arc::clone(&handler),
        scheduler: Arc::clone(&scheduler),
        tasks: session.requests.clone(),
    };
    let requests = Requests::new(session.requests.clone());
    let builder = builder(&session.limits, requests.executor());
    let connection = builder.serve_connection(io.clone(), service);
    let mut timeouts = StreamTimeouts::new(Instant::now());
    let check = |limits: &Limits, now| match timeouts.check(progress, &streams, limits, now) {
        Action::Continue if handler.is_draining(Protocol::Http2) => Action::Close,
        action => action,
    };
    let close = |serving: Pin<&mut Driver<'_, http2::Connection<_, _, _>, _, _>>| {
        Pin::new(&mut serving.get_mut().connection).graceful_shutdown();
    };
    session.socket.limit_unsent(pace.unsent_limit());
    let serving = Driver {
        connection,
        requests,
        buffer: io.clone(),
        scheduler: &scheduler,
        pace,
        progress,
        socket: session.socket,
    };
    let closed_cleanly = session.supervise(&handler, serving, close, check).await;
    if closed_cleanly && !progress.is_flooding() {
        linger::close(TokioIo::new(io)).await;
    }
}

/// Configures hyper. Keep-alive pings stay off: they queue behind response data and would disconnect slow clients.
/// [`StreamTimeouts`] detects dead clients instead.
fn builder(limits: &Limits, executor: InlineExecutor) -> http2::Builder<InlineExecutor> {
    let mut builder = http2::Builder::new(executor);
    builder
        .timer(TokioTimer::new())
        .max_concurrent_streams(limits.max_streams)
        .max_header_list_size(u32::try_from(limits.max_head).unwrap_or(u32::MAX))
        .initial_stream_window_size(STREAM_WINDOW)
        .initial_connection_window_size(CONNECTION_WINDOW)
        .max_send_buf_size(SEND_BUFFER)
        .max_pending_accept_reset_streams(MAX_PENDING_RESETS)
        .max_local_error_reset_streams(MAX_ERROR_RESETS);
    builder
}

/// Adapts a [`Handler`] to hyper.
struct Service<H> {
    handler: Arc<H>,
    scheduler: Arc<Scheduler>,
    tasks: TaskTracker,
}

type ScheduledResponse<H> = http::Response<ScheduledBody<<H as Handler>::Body, H>>;
type ServiceResult<H> = Result<ScheduledResponse<H>, Infallible>;

impl<H: Handler> hyper::service::Service<Request<Incoming>> for Service<H> {
    type Response = ScheduledResponse<H>;
    type Error = Infallible;
    type Future = Either<Ready<ServiceResult<H>>, BoxFuture<'static, ServiceResult<H>>>;

    fn call(&self, request: Request<Incoming>) -> Self::Future {
        let (head, body) = request.into_parts();
        if !matches!(head.method, Method::GET | Method::HEAD) && !body.is_end_stream() {
            self.tasks.spawn(discard(body));
        }
        let request = RequestOrder {
            scheduler: Arc::clone(&self.scheduler),
            ticket: self.scheduler.ticket(),
            priority: head.headers.get(&PRIORITY).map(|value| Priority::parse(value.as_bytes())),
        };
        match self.handler.handle(head) {
            Answer::Ready(response) => {
                Either::Left(ready(Ok(request.schedule(response, &*self.handler))))
            }
            Answer::Waiting(response) => {
                let handler = Arc::clone(&self.handler);
                Either::Right(Box::pin(
                    async move { Ok(request.schedule(response.await, &*handler)) },
                ))
            }
        }
    }
}

/// The parts of a request that determine its response's place in the schedule.
struct RequestOrder {
    scheduler: Arc<Scheduler>,
    ticket: Ticket,
    /// The request's `Priority` header.
    priority: Option<Priority>,
}

impl RequestOrder {
    fn schedule<H: Handler>(self, response: H::Response, handler: &H) -> ScheduledResponse<H> {
        let response = response.into_http(handler);
        let priority = self.priority.unwrap_or_else(|| {
            let content_type = response.headers().get(CONTENT_TYPE);
            Priority::of_content_type(content_type.map_or(b"", |value| value.as_bytes()))
        });
        let turns = Turns::new(self.scheduler, priority, self.ticket);
        response.map(|body| ScheduledBody::new(body, turns))
    }
}

/// Discards a request body. Dropping it resets the stream (RFC 9113 §8.1), and some clients, such as curl 7.88,
/// lose a response that arrives together with the reset.
async fn discard(mut body: Incoming) {
    let reading = async {
        let mut read = 0;
        while read < MAX_DISCARDED {
            let Some(Ok(frame)) = body.frame().await else { return };
            read += frame.data_ref().map_or(0, Bytes::len);
        }
        // Flow control now stops the client.
        pending::<()>().await;
    };
    let _has_ended = timeout(DISCARD_TIMEOUT, reading).await.is_ok();
}

#[cfg(test)]
mod tests {
    use std::future::{Future, poll_fn};

    use http_body_util::Full;
    use hyper::{Response, service::service_fn};
    use tokio::{
        io::{AsyncReadExt, AsyncWriteExt, duplex},
        time::sleep,
    };

    use super::*;
    use crate::protocol::PREFACE;

    /// SETTINGS, a window of 2 MiB for the stream and for the connection, and a GET.
    const HELLO: &[&[u8]] = &[
        b"\0\0\x06\x04\0\0\0\0\0\0\x04\0\x20\0\0",
        b"\0\0\x04\x08\0\0\0\0\0\0\x20\0\0",
        b"\0\0\x06\x01\x05\0\0\0\x01\x82\x84\x86\x41\x01a",
    ];

    /// A POST whose body has not been sent yet.
    const UPLOAD: &[u8] = b"\0\0\x06\x01\x04\0\0\0\x01\x83\x84\x86\x41\x01a";

    async fn with_requests<C: Future + Unpin>(
        mut connection: C,
        mut requests: Requests,
    ) -> C::Output {
        poll_fn(|cx| {
            let ended = Pin::new(&mut connection).poll(cx);
            let _has_polled_all = requests.poll_woken(cx).is_ready();
            ended
        })
        .await
    }

    #[tokio::test(start_paused = true)]
    async fn response_arrives_before_the_upload_is_reset() {
        let (mut client, server) = duplex(256 << 10);
        let tasks = TaskTracker::new();
        let service = service_fn(move |request: Request<Incoming>| {
            tasks.spawn(discard(request.into_body()));
            ready(Ok::<_, Infallible>(Response::new(Full::new(Bytes::from_static(b"no")))))
        });
        let requests = Requests::new(TaskTracker::new());
        let connection = builder(&Limits::default(), requests.executor())
            .serve_connection(TokioIo::new(server), service);
        let serving = with_requests(connection, requests);
        let reading = async {
            client.write_all(&[&PREFACE[..], HELLO[0], UPLOAD].concat()).await.unwrap();
            let begun = Instant::now();
            let mut answered = None;
            loop {
                let mut head = [0; 9];
                client.read_exact(&mut head).await.unwrap();
                let [_, high, low, kind, flags, .., stream] = head;
                let mut payload = vec![0; usize::from(u16::from_be_bytes([high, low]))];
                client.read_exact(&mut payload).await.unwrap();
                match (stream, kind) {
                    (1, 0) if flags & 1 == 1 => answered = Some(begun.elapsed()),
                    (1, 3) => return (answered, begun.elapsed(), payload),
                    _ => {}
                }
            }
        };
        tokio::select! {
            (answered, reset, reason) = reading => {
                assert!(answered.is_some_and(|after| after < DISCARD_TIMEOUT), "{answered:?}");
                assert!(reset >= DISCARD_TIMEOUT, "{reset:?}");
                assert_eq!(reason, [0; 4], "the error code is NO_ERROR");
            }
            ended = serving => panic!("it ended: {ended:?}"),
        }
    }

    #[tokio::test(start_paused = true)]
    async fn slow_reader_is_not_disconnected_by_pings() {
        let (mut client, server) = duplex(256 << 10);
        let body = || Response::new(Full::new(Bytes::from(vec![7; 1 << 20])));
        let service = service_fn(|_: Request<Incoming>| async move { Ok::<_, Infallible>(body()) });
        let requests = Requests::new(TaskTracker::new());
        let connection = builder(&Limits::default(), requests.executor())
            .serve_connection(TokioIo::new(server), service);
        let serving = with_requests(connection, requests);
        let reading = async {
            client.write_all(&[PREFACE, &HELLO.concat()[..]].concat()).await.unwrap();
            // At 16 KiB/s, a ping would wait 16 seconds behind the buffered data.
            let mut read = 0;
            let mut piece = vec![0; 16 << 10];
            while read < 1 << 20 {
                sleep(Duration::from_secs(1)).await;
                match client.read(&mut piece).await.unwrap() {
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
