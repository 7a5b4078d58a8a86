//! The port of the REST API: who is let in, and for how long.

use std::{net::IpAddr, pin::pin, sync::Arc, time::Duration};

use axum::{
    Router,
    body::HttpBody as _,
    extract::{Request, State},
    middleware::{Next, from_fn, from_fn_with_state},
    response::Response,
};
use http::{
    HeaderValue, Uri, Version,
    header::{CONNECTION, EXPECT},
};
use hyper_util::{
    rt::{TokioExecutor, TokioIo, TokioTimer},
    server::conn::auto,
    service::TowerToHyperService,
};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::{TcpListener, TcpStream},
    sync::Semaphore,
    time::{sleep, timeout},
};
use tokio_rustls::TlsAcceptor;
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use tower::{
    ServiceBuilder,
    util::{MapRequestLayer, MapResponseLayer},
};
use wcdn_core::{
    lifecycle::Lifecycle,
    limits::{
        connections::{ConnectionLimits, ExcessConnection, PeerAddress},
        windows::ReceiveWindow,
    },
    secrets::ServerTls,
    services::Services,
};
use wcdn_daemon::{
    line_ends::{LineEnds, leads_beyond},
    listen,
};

use super::{
    Assets, Cors,
    discard::UnreadBody,
    grpc_calls,
    paths::HOME,
    router,
    stalls::StallTimer,
    timeouts::{TimedStream, UnderWay},
};

/// `/api/v1/nodes/` is `/api/v1/nodes`, as people type it.
fn leave_out_last_slash(uri: &mut Uri) {
    let path = uri.path();
    let Some(path) =
        path.strip_suffix('/').filter(|path| path.starts_with(HOME) && !path.ends_with('/'))
    else {
        return;
    };
    let query = uri.query().map(|query| format!("?{query}")).unwrap_or_default();
    let mut parts = uri.clone().into_parts();
    parts.path_and_query = format!("{path}{query}").parse().ok();
    if let Ok(without) = Uri::from_parts(parts) {
        *uri = without;
    }
}

/// Until the end of a PROXY header, and from then on to that of the TLS handshake.
const BEGIN: Duration = Duration::from_secs(10);

/// How long a head may take.
const HEAD: Duration = Duration::from_secs(10);

/// How long whoever has just connected may take to ask for something when the control plane stops.
const FIRST_REQUEST: Duration = Duration::from_secs(1);

/// Bytes and fields of a head.
const MAX_HEAD: usize = 32 << 10;
const MAX_HEAD_H2: u32 = 32 << 10;
const MAX_FIELDS: usize = 100;

/// Why a connection ends that holds what it does not take.
const STALLED: &str = "the client stopped reading the response (limits.stall_timeout)";

/// What may be spoken over TLS.
const ALPN: [&[u8]; 2] = [b"h2", b"http/1.1"];

/// Pause after a failed accept: most likely there are no file descriptors left.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// Serves until `refuse`, then finishes what runs, unless its connection is cut before.
#[wcdn_boxed::boxed]
pub async fn serve(
    services: Arc<Services>,
    listener: TcpListener,
    tls: Option<ServerTls>,
    cors: Cors,
    assets: Assets,
    refuse: CancellationToken,
    tasks: TaskTracker,
) {
    let app = grpc_calls::add_to_router(router(&services, cors, assets), &services);
    let app = App {
        router: app,
        rewrite: leave_out_last_slash,
        per_client: services.limits.max_connections_per_client,
    };
    accept(services, listener, tls, app, refuse, tasks).await;
}

/// Serves another API with the connection limits, timeouts and TLS of the REST port.
#[wcdn_boxed::boxed]
pub async fn serve_router(
    services: Arc<Services>,
    listener: TcpListener,
    tls: Option<ServerTls>,
    app: Router,
    per_client: usize,
    refuse: CancellationToken,
    tasks: TaskTracker,
) {
    let manage = from_fn_with_state(services.lifecycle.clone(), manage_connection);
    let app = App { router: app.layer(manage), rewrite: |_| (), per_client };
    accept(services, listener, tls, app, refuse, tasks).await;
}

/// Suspends the idle timeout during a request, and drains an unread body. Closes the connection if the next request could not be
/// checked for smuggling.
async fn manage_connection(
    State(lifecycle): State<Lifecycle>,
    request: Request,
    next: Next,
) -> Response {
    let _under_way = request.extensions().get::<UnderWay>().map(UnderWay::begin);
    let is_last = leads_beyond(request.version(), request.headers())
        || request.extensions().get::<ExcessConnection>().is_some();
    let (head, body) = request.into_parts();
    let expects_continue = head.version <= Version::HTTP_11 && head.headers.contains_key(EXPECT);
    let is_empty = body.is_end_stream();
    let leftover = UnreadBody::new(head.version, true);
    let body = leftover.track(body, &head.headers);
    let mut response = next.run(Request::from_parts(head, body)).await;
    leftover.discard(&lifecycle);
    // After a response without `100 Continue`, the body may or may not follow, and botocore misreads the next response.
    if is_last || (expects_continue && (is_empty || !response.status().is_success())) {
        response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
    }
    response
}

/// Counts the connection's receive window against the budget during a request.
async fn count_window(request: Request, next: Next) -> Response {
    let _active = request.extensions().get::<ReceiveWindow>().map(ReceiveWindow::begin_request);
    next.run(request).await
}

/// An API, and the change to each request's URI before routing.
#[derive(Clone)]
struct App {
    router: Router,
    rewrite: fn(&mut Uri),
    /// Maximum connections of one client.
    per_client: usize,
}

async fn accept(
    services: Arc<Services>,
    listener: TcpListener,
    tls: Option<ServerTls>,
    app: App,
    refuse: CancellationToken,
    tasks: TaskTracker,
) {
    let app = App { router: app.router.layer(from_fn(count_window)), ..app };
    let acceptor = tls.map(|tls| TlsAcceptor::from(tls.certificates.server_config(&ALPN, None)));
    let room = Arc::new(Semaphore::new(services.limits.max_connections));
    let clients = ConnectionLimits::new(services.access.proxies.clone(), app.per_client);
    let clients = Arc::new(clients.with_metric(services.metrics.rejected_connections.clone()));
    let admit = |stream, permit| {
        let connection = Connection {
            services: Arc::clone(&services),
            clients: Arc::clone(&clients),
            app: app.clone(),
            acceptor: acceptor.clone(),
            refuse: refuse.clone(),
        };
        let cut = services.lifecycle.close_connections.clone();
        tasks.spawn(async move {
            let served = cut.run_until_cancelled(connection.run(stream)).await;
            if let Some(Err(error)) = served {
                tracing::debug!(%error, "HTTP connection closed with an error");
            }
            drop(permit);
        });
    };
    while let Some(Ok(permit)) = refuse.run_until_cancelled(Arc::clone(&room).acquire_owned()).await
    {
        match refuse.run_until_cancelled(listener.accept()).await {
            None => break,
            Some(Ok((stream, _))) => admit(stream, permit),
            Some(Err(error)) => {
                tracing::warn!(%error, "cannot accept an HTTP connection");
                sleep(ACCEPT_PAUSE).await;
            }
        }
    }
    listen::close(listener, |stream, _| {
        if let Ok(permit) = Arc::clone(&room).try_acquire_owned() {
            admit(stream, permit);
        }
    });
}

/// One connection.
struct Connection {
    services: Arc<Services>,
    clients: Arc<ConnectionLimits>,
    app: App,
    acceptor: Option<TlsAcceptor>,
    refuse: CancellationToken,
}

type Failure = Box<dyn std::error::Error + Send + Sync>;

impl Connection {
    async fn run(self, mut stream: TcpStream) -> Result<(), Failure> {
        stream.set_nodelay(true)?;
        #[cfg(target_os = "linux")]
        wcdn_core::limits::connections::limit_unsent_bytes(&stream);
        let (peer, _permit, excess) = self.clients.admit_with_excess(&mut stream).await?;
        match self.acceptor.clone() {
            Some(acceptor) => {
                let stream = timeout(BEGIN, acceptor.accept(stream)).await??;
                self.speak(stream, peer, excess).await
            }
            None => self.speak(stream, peer, excess).await,
        }
    }

    async fn speak<S>(
        self,
        stream: S,
        peer: IpAddr,
        excess: Option<ExcessConnection>,
    ) -> Result<(), Failure>
    where
        S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let (streams, stall) =
            (self.services.limits.max_streams, self.services.limits.stall_timeout);
        let timer = StallTimer::new(stall.duration());
        let window = self.services.receive_windows.grant(peer);
        let mut builder = auto::Builder::new(TokioExecutor::new());
        builder
            .http1()
            .timer(TokioTimer::new())
            .header_read_timeout(None)
            .max_buf_size(MAX_HEAD)
            .max_headers(MAX_FIELDS);
        builder
            .http2()
            .timer(TokioTimer::new())
            .max_header_list_size(MAX_HEAD_H2)
            .max_concurrent_streams(streams)
            .initial_stream_window_size(window.bytes)
            .initial_connection_window_size(window.bytes)
            .keep_alive_interval(Some(Duration::from_secs(20)))
            .keep_alive_timeout(Duration::from_secs(20));
        let asked = CancellationToken::new();
        let has_asked = asked.clone();
        let under_way = UnderWay::default();
        let timed = TimedStream::new(stream, stall.duration(), under_way.clone());
        let App { router, rewrite, .. } = self.app;
        let noted = MapRequestLayer::new(move |mut request: http::Request<_>| {
            has_asked.cancel();
            if request.version() == Version::HTTP_2 {
                request.extensions_mut().insert(window.clone());
            } else {
                window.release();
            }
            request.extensions_mut().insert(PeerAddress(peer));
            request.extensions_mut().insert(under_way.clone());
            if let Some(excess) = excess {
                request.extensions_mut().insert(excess);
            }
            rewrite(request.uri_mut());
            request
        });
        let bodies = timer.clone();
        let paced = MapResponseLayer::new(move |response: Response| {
            response.map(|body| bodies.watch(body))
        });
        let service = ServiceBuilder::new().layer(noted).layer(paced).service(router);
        let service = TowerToHyperService::new(service);
        let io = TokioIo::new(LineEnds::new(timed).in_time(HEAD));
        let mut served = pin!(builder.serve_connection_with_upgrades(io, service));
        let mut stalled = pin!(timer.stalled());
        // The library closes a connection of which it has read nothing when it is told to end it, though a
        // request may be under way.
        let refused = async {
            // A connection above the limit closes after its first response.
            if excess.is_none() {
                self.refuse.cancelled().await;
            }
            drop(timeout(FIRST_REQUEST, asked.cancelled()).await);
        };
        tokio::select! {
            done = served.as_mut() => return done,
            () = stalled.as_mut() => return Err(STALLED.into()),
            () = refused => served.as_mut().graceful_shutdown(),
        }
        tokio::select! {
            done = served => done,
            () = stalled => Err(STALLED.into()),
        }
    }
}
