//! The port that operators and their machines look at.

use std::{convert::Infallible, fmt, sync::Arc, time::Duration};

use bytes::Bytes;
use http::{HeaderValue, Method, Request, Response, StatusCode, header};
use http_body_util::Full;
use hyper::{body::Incoming, server::conn::http1, service::service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use prometheus_client::{encoding::text::encode, registry::Registry};
use tokio::{
    net::{TcpListener, TcpStream},
    sync::{Notify, Semaphore},
    time::{sleep, timeout},
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

use crate::{
    drain,
    health::{Health, Readiness},
    line_ends::LineEnds,
    listen,
};

/// What the admin port tells: `/livez`, `/readyz`, `/metrics`, and the pages added to them.
pub struct Admin {
    registry: Registry,
    health: Health,
    pages: Vec<Page>,
    hold: Option<Say>,
    cordon: Option<Say>,
    remark: Option<Say>,
}

/// Something to be said, if there is anything.
type Say = Box<dyn Fn() -> Option<String> + Send + Sync>;

struct Page {
    path: &'static str,
    show: Box<dyn Fn() -> Response<Full<Bytes>> + Send + Sync>,
}

/// Connections at once; probes and scrapers need few.
const MAX_CONNECTIONS: usize = 64;

/// To the first byte of a connection, and from that of a request to the end of its head.
const HEAD_TIMEOUT: Duration = Duration::from_secs(10);

/// Time after its last request at which a connection is closed, even if the client has not read the response.
/// Load balancers keep idle connections for a minute.
const CONNECTION_TIMEOUT: Duration = Duration::from_secs(75);

/// For answers in flight when a connection or the process ends.
const DRAIN_TIMEOUT: Duration = Duration::from_millis(500);

/// The head of a request must fit.
const MAX_HEAD: usize = 16 << 10;

/// The word for a process that only a new start helps.
const HANGS: &str = "hangs";

const TEXT: &str = "text/plain; charset=utf-8";
const JSON: &str = "application/json";
const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

impl Admin {
    /// Tells these metrics and this health.
    pub fn new(registry: Registry, health: Health) -> Self {
        Self { registry, health, pages: Vec::new(), hold: None, cordon: None, remark: None }
    }

    /// Makes `/readyz` report that the process is starting while `reason` returns one. `reason` must not block.
    #[must_use]
    pub fn hold(mut self, reason: impl Fn() -> Option<String> + Send + Sync + 'static) -> Self {
        self.hold = Some(Box::new(reason));
        self
    }

    /// Has `/readyz` say that the process is cordoned while `why` gives a reason: it works, and is to get nothing new. `why` must not
    /// block.
    #[must_use]
    pub fn cordon(mut self, why: impl Fn() -> Option<String> + Send + Sync + 'static) -> Self {
        self.cordon = Some(Box::new(why));
        self
    }

    /// Adds what an operator should know to the word of `/readyz`, as a line of its own. It does not
    /// change readiness. `say` must not block.
    #[must_use]
    pub fn remark(mut self, say: impl Fn() -> Option<String> + Send + Sync + 'static) -> Self {
        self.remark = Some(Box::new(say));
        self
    }

    /// Adds a page of JSON, such as what a component knows right now. `show` runs on the threads
    /// that serve, so it must not block.
    #[must_use]
    pub fn page(
        mut self,
        path: &'static str,
        show: impl Fn() -> String + Send + Sync + 'static,
    ) -> Self {
        let show = Box::new(move || respond(StatusCode::OK, JSON, show()));
        self.pages.push(Page { path, show });
        self
    }

    /// Adds a plain-text check that returns 200 for `Ok` and 503 for `Err`. It does not affect `/readyz`.
    /// `check` must not block.
    #[must_use]
    pub fn check(
        mut self,
        path: &'static str,
        check: impl Fn() -> Result<String, String> + Send + Sync + 'static,
    ) -> Self {
        let show = Box::new(move || match check() {
            Ok(text) => respond(StatusCode::OK, TEXT, text + "\n"),
            Err(text) => respond(StatusCode::SERVICE_UNAVAILABLE, TEXT, text + "\n"),
        });
        self.pages.push(Page { path, show });
        self
    }

    fn answer(&self, method: &Method, path: &str) -> Response<Full<Bytes>> {
        if method != Method::GET && method != Method::HEAD {
            let status = StatusCode::METHOD_NOT_ALLOWED;
            let mut response =
                error(status, "method_not_allowed", "only GET and HEAD requests are allowed");
            let allow = HeaderValue::from_static("GET, HEAD");
            response.headers_mut().insert(header::ALLOW, allow);
            return response;
        }
        match path {
            "/livez" => self.alive(),
            "/readyz" => self.ready(),
            "/metrics" => self.metrics(),
            _ => match self.pages.iter().find(|page| page.path == path) {
                Some(page) => (page.show)(),
                None => self.missing(),
            },
        }
    }

    /// What a supervisor judges by: it starts the process anew if this says no for long.
    fn alive(&self) -> Response<Full<Bytes>> {
        match self.health.hang() {
            None => respond(StatusCode::OK, TEXT, "alive\n"),
            Some(hang) => {
                respond(StatusCode::SERVICE_UNAVAILABLE, TEXT, format!("{HANGS}\n{hang}\n"))
            }
        }
    }

    fn ready(&self) -> Response<Full<Bytes>> {
        let readiness = self.health.readiness();
        let hold = || Some((Readiness::Starting.as_str(), self.hold.as_ref()?()?));
        let cordon = || Some(("cordoned", self.cordon.as_ref()?()?));
        let refusal = match readiness {
            Readiness::Ready => self
                .health
                .hang()
                .map(|hang| (HANGS, hang.to_string()))
                .or_else(hold)
                .or_else(cordon),
            Readiness::Starting | Readiness::Draining => None,
        };
        let status = match (readiness, &refusal) {
            (Readiness::Ready, None) => StatusCode::OK,
            _ => StatusCode::SERVICE_UNAVAILABLE,
        };
        let (word, why) = refusal.unzip();
        let remark = self.remark.as_ref().and_then(|say| say());
        let lines: String = why.into_iter().chain(remark).map(|line| format!("{line}\n")).collect();
        respond(status, TEXT, format!("{}\n{lines}", word.unwrap_or(readiness.as_str())))
    }

    fn metrics(&self) -> Response<Full<Bytes>> {
        let mut metrics = String::new();
        match encode(&mut metrics, &self.registry) {
            Ok(()) => respond(StatusCode::OK, OPEN_METRICS, metrics),
            Err(fmt::Error) => {
                error(StatusCode::INTERNAL_SERVER_ERROR, "internal", "cannot encode the metrics")
            }
        }
    }

    fn missing(&self) -> Response<Full<Bytes>> {
        let pages = self.pages.iter().map(|page| page.path);
        let paths: Vec<_> = ["/livez", "/readyz", "/metrics"].into_iter().chain(pages).collect();
        let message = format!("unknown path; the admin port serves {}", paths.join(", "));
        error(StatusCode::NOT_FOUND, "not_found", &message)
    }
}

impl fmt::Debug for Admin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let pages: Vec<_> = self.pages.iter().map(|page| page.path).collect();
        f.debug_struct("Admin")
            .field("health", &self.health)
            .field("pages", &pages)
            .finish_non_exhaustive()
    }
}

fn respond(
    status: StatusCode,
    media: &'static str,
    body: impl Into<Bytes>,
) -> Response<Full<Bytes>> {
    let mut response = Response::new(Full::new(body.into()));
    *response.status_mut() = status;
    let media = HeaderValue::from_static(media);
    response.headers_mut().insert(header::CONTENT_TYPE, media);
    response
}

/// Code and message are ours and need no escapes.
fn error(status: StatusCode, code: &str, message: &str) -> Response<Full<Bytes>> {
    let body = format!("{{\"error\":{{\"code\":\"{code}\",\"message\":\"{message}\"}}}}\n");
    respond(status, JSON, body)
}

/// Serves the admin port until `shutdown`. It should be the last thing a process cancels, so that
/// `/readyz` says that it drains; where another process listens on the same port it should be the
/// first, or half of the probes meet the one that drains.
pub async fn serve(listener: TcpListener, admin: Admin, shutdown: CancellationToken) {
    let admin = Arc::new(admin);
    let room = Arc::new(Semaphore::new(MAX_CONNECTIONS));
    let tasks = TaskTracker::new();
    let admit = |stream, _| {
        let Ok(permit) = Arc::clone(&room).try_acquire_owned() else {
            tracing::debug!("admin port connection limit reached; connection rejected");
            return;
        };
        let (admin, stop) = (Arc::clone(&admin), shutdown.clone());
        tasks.spawn(async move {
            converse(stream, admin, stop).await;
            drop(permit);
        });
    };
    while let Some(accepted) = shutdown.run_until_cancelled(listener.accept()).await {
        match accepted {
            Ok((stream, peer)) => admit(stream, peer),
            Err(error) => {
                tracing::warn!(%error, "cannot accept a connection on the admin port");
                sleep(Duration::from_millis(50)).await;
            }
        }
    }
    listen::close(listener, admit);
    drain::finish(&tasks, DRAIN_TIMEOUT).await;
}

/// Waits until a client says something: the library closes a connection of which it has read
/// nothing when it is told to end it, though a request may be under way.
async fn speaks(stream: &TcpStream, shutdown: &CancellationToken) -> bool {
    let drained = async {
        shutdown.cancelled().await;
        sleep(DRAIN_TIMEOUT).await;
    };
    tokio::select! {
        readable = stream.readable() => readable.is_ok(),
        () = drained => false,
        () = sleep(HEAD_TIMEOUT) => false,
    }
}

async fn converse(stream: TcpStream, admin: Arc<Admin>, shutdown: CancellationToken) {
    if !speaks(&stream, &shutdown).await {
        return;
    }
    let requested = Notify::new();
    let service = service_fn(|request: Request<Incoming>| {
        requested.notify_one();
        let response = admin.answer(request.method(), request.uri().path());
        async move { Ok::<_, Infallible>(response) }
    });
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(None)
        .max_buf_size(MAX_HEAD)
        .serve_connection(TokioIo::new(LineEnds::new(stream).in_time(HEAD_TIMEOUT)), service);
    tokio::pin!(connection);
    // Closing a connection that is in use would fail a probe that is already on its way.
    let idle = async { while timeout(CONNECTION_TIMEOUT, requested.notified()).await.is_ok() {} };
    let limit = shutdown.run_until_cancelled(idle);
    let ended = tokio::select! {
        biased;
        ended = connection.as_mut() => Ok(ended),
        _ = limit => {
            connection.as_mut().graceful_shutdown();
            timeout(DRAIN_TIMEOUT, connection).await
        }
    };
    match ended {
        Ok(Ok(())) => {}
        Ok(Err(error)) => tracing::debug!(%error, "admin connection closed early"),
        Err(_) => tracing::debug!("admin connection timed out"),
    }
}

#[cfg(test)]
mod tests;
