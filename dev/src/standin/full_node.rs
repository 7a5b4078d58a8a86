//! A simulated Sui full node that serves the simulator's [`Chain`] over gRPC and gRPC-web, without TLS.
//!
//! It implements each [`Method`] of `sui.rpc.v2`, and keeps no old versions of objects. Like public nodes, it allows each client
//! 100 calls in 30 seconds, and then returns a proxy's plain 429 without a gRPC status.

mod balances;
mod lists;
mod objects;
mod transactions;

use std::{
    collections::HashMap,
    convert::Infallible,
    fmt, io,
    net::IpAddr,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use axum::response::{IntoResponse, Response};
use futures_util::stream;
use http::{HeaderValue, StatusCode};
use hyper_util::{
    rt::{TokioExecutor, TokioIo},
    server::conn::auto,
    service::TowerToHyperService,
};
use parking_lot::Mutex;
use tokio::{net::TcpListener, time::Instant};
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use tonic::{Code, Status, server::Grpc};
use tonic_prost::ProstCodec;
use tonic_web::GrpcWebLayer;
use tower::Layer as _;
use wcdn_walrus::{
    BaseUrl,
    sui::{
        GetServiceInfoRequest, GetServiceInfoResponse, LookupNameRequest, LookupNameResponse,
        NameRecord, Timestamp,
    },
};

use super::{
    Daemon,
    chain::{Chain, Snapshot},
    sites::SITE_ID_KEY,
};

/// A simulated full node with fault injection.
#[derive(Debug)]
pub struct FullNode {
    url: BaseUrl,
    chain: Arc<Chain>,
    /// The publisher, which has the only funded wallets, and the `Blob` objects of its purchases.
    publisher: Arc<Daemon>,
    faults: Mutex<FullNodeFaults>,
    rate_limit: Mutex<Option<usize>>,
    /// Times of each client's calls within the rate limit window.
    recent_calls: Mutex<HashMap<IpAddr, Vec<Instant>>>,
    call_counts: Mutex<HashMap<Method, u64>>,
    field_page_hook: Mutex<Option<Hook>>,
    /// Number of calls that replicas have served, which selects the next replica.
    turn: AtomicUsize,
}

/// Faults to inject into the full node.
#[derive(Debug, Clone, Default)]
pub struct FullNodeFaults {
    /// Fail every call with this gRPC code.
    pub code: Option<Code>,
    /// Respond to this method with `UNIMPLEMENTED`, like a node without gRPC indexing.
    pub unimplemented: Option<Method>,
    /// Fail every call as a proxy would, with this HTTP status and an HTML page.
    pub status: Option<StatusCode>,
    /// Reject calls without this `x-token`.
    pub token: Option<String>,
    /// Wait this long before handling each call.
    pub delay: Duration,
    /// Return at most this many items in a page.
    pub max_page_size: Option<usize>,
    /// Report this chain name instead of `unknown`, the name of a local network.
    pub chain: Option<String>,
    /// Serve this state with its checkpoint and timestamp, like a replica that has fallen behind.
    pub lagging_at: Option<Snapshot>,
    /// Act as a load balancer whose replicas take turns, each this far behind the chain. A replica serves the state,
    /// checkpoint and timestamp of that time. It cannot go back before the last transaction that preceded this fault,
    /// so it stays there until it has fallen far enough behind.
    pub replica_lags: Vec<Duration>,
    /// List dynamic fields from this state, while objects and response headers are current.
    pub field_index_at: Option<Snapshot>,
    /// Raise the version of an object after each page of its dynamic fields.
    pub touches_site_after_page: bool,
    /// Act as if the transactions before this checkpoint had been pruned.
    pub pruned_before: u64,
}

/// A gRPC method that the full node implements.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Method {
    /// `LedgerService/GetObject`.
    GetObject,
    /// `LedgerService/BatchGetObjects`.
    BatchGetObjects,
    /// `LedgerService/BatchGetTransactions`.
    BatchGetTransactions,
    /// `LedgerService/ListTransactions`.
    ListTransactions,
    /// `LedgerService/GetServiceInfo`.
    GetServiceInfo,
    /// `StateService/ListDynamicFields`.
    ListDynamicFields,
    /// `StateService/ListOwnedObjects`.
    ListOwnedObjects,
    /// `NameService/LookupName`.
    LookupName,
    /// `StateService/GetBalance`.
    GetBalance,
}

/// The faults and the state for one call. The response and its headers describe the same checkpoint.
#[derive(Debug)]
struct Call {
    node: Arc<FullNode>,
    faults: FullNodeFaults,
    state: Snapshot,
}

struct Hook(Box<dyn FnOnce() + Send>);

type Request = http::Request<tonic::body::Body>;

type Messages<T> = stream::Iter<std::vec::IntoIter<Result<T, Status>>>;

/// Rate limit of public full nodes.
const RATE_LIMIT_CALLS: usize = 100;
const RATE_LIMIT_WINDOW: Duration = Duration::from_secs(30);

/// The name that Sui reports for a chain other than mainnet and testnet.
const LOCAL_CHAIN: &str = "unknown";

impl FullNode {
    /// Starts a full node that serves connections until `shutdown`.
    pub(super) fn start(
        publisher: Arc<Daemon>,
        listener: TcpListener,
        tasks: &TaskTracker,
        shutdown: &CancellationToken,
    ) -> io::Result<Arc<Self>> {
        let node = Arc::new(Self {
            url: format!("http://{}", listener.local_addr()?).parse().map_err(io::Error::other)?,
            chain: Arc::clone(&publisher.chain),
            publisher,
            faults: Mutex::default(),
            rate_limit: Mutex::new(Some(RATE_LIMIT_CALLS)),
            recent_calls: Mutex::default(),
            call_counts: Mutex::default(),
            field_page_hook: Mutex::default(),
            turn: AtomicUsize::new(0),
        });
        tasks.spawn(serve(Arc::clone(&node), listener, tasks.clone(), shutdown.clone()));
        Ok(node)
    }

    /// Returns the URL of the gRPC API.
    pub fn url(&self) -> &BaseUrl {
        &self.url
    }

    /// Replaces all faults.
    pub fn set_faults(&self, faults: FullNodeFaults) {
        self.chain.keep_history(faults.replica_lags.iter().max().copied().unwrap_or_default());
        *self.faults.lock() = faults;
    }

    /// Sets [`FullNodeFaults::chain`], and keeps the other faults.
    pub fn set_chain_name(&self, name: Option<String>) {
        self.faults.lock().chain = name;
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `set_faults`")]
    pub fn misbehave(&self, faults: FullNodeFaults) {
        self.set_faults(faults)
    }

    /// Sets the number of calls that each client may make in 30 seconds. `None` disables the limit.
    pub fn set_rate_limit(&self, calls: Option<usize>) {
        *self.rate_limit.lock() = calls;
    }

    /// Runs `hook` once, after the next page of dynamic fields is read and before it is sent.
    pub fn after_next_field_page(&self, hook: impl FnOnce() + Send + 'static) {
        *self.field_page_hook.lock() = Some(Hook(Box::new(hook)));
    }

    /// Returns the number of calls to `method` so far, including rejected calls.
    pub fn calls(&self, method: Method) -> u64 {
        self.call_counts.lock().get(&method).copied().unwrap_or_default()
    }

    /// Returns the number of calls to all methods so far, including rejected calls.
    pub fn total_calls(&self) -> u64 {
        self.call_counts.lock().values().sum()
    }

    async fn handle(self: Arc<Self>, client: IpAddr, request: Request) -> Response {
        let Some(method) = Method::from_path(request.uri().path()) else {
            return Status::unimplemented("").into_http();
        };
        *self.call_counts.lock().entry(method).or_default() += 1;
        let faults = self.faults.lock().clone();
        let rejection = self.injected_rejection(&faults, client, &request);
        if !faults.delay.is_zero() {
            tokio::time::sleep(faults.delay).await;
        }
        if let Some(rejection) = rejection {
            return rejection;
        }
        if faults.unimplemented == Some(method) {
            return Status::unimplemented("").into_http();
        }
        let state =
            faults.lagging_at.clone().unwrap_or_else(|| self.next_replica(&faults.replica_lags));
        let call = Call { node: self, faults, state };
        match method {
            Method::GetObject => call.respond(request, Call::get_object).await,
            Method::BatchGetObjects => call.respond(request, Call::batch_get_objects).await,
            Method::BatchGetTransactions => {
                call.respond(request, Call::batch_get_transactions).await
            }
            Method::ListTransactions => call.stream(request, Call::list_transactions).await,
            Method::GetServiceInfo => call.respond(request, Call::get_service_info).await,
            Method::ListDynamicFields => call.respond(request, Call::list_dynamic_fields).await,
            Method::ListOwnedObjects => call.respond(request, Call::list_owned_objects).await,
            Method::LookupName => call.respond(request, Call::lookup_name).await,
            Method::GetBalance => call.respond(request, Call::get_balance).await,
        }
    }

    /// Returns the state of the replica whose turn it is.
    fn next_replica(&self, lags: &[Duration]) -> Snapshot {
        let replica = self.turn.fetch_add(1, Relaxed).checked_rem(lags.len());
        self.chain.snapshot_behind(replica.map_or(Duration::ZERO, |index| lags[index]))
    }

    /// Returns the error response if the rate limit or a fault rejects the call.
    fn injected_rejection(
        &self,
        faults: &FullNodeFaults,
        client: IpAddr,
        request: &Request,
    ) -> Option<Response> {
        let is_rate_limited = self.exceeds_rate_limit(client);
        let status = faults.status.or(is_rate_limited.then_some(StatusCode::TOO_MANY_REQUESTS));
        let token = request.headers().get("x-token").map(|token| token.as_bytes());
        if let Some(status) = status {
            Some((status, "<html>nginx</html>").into_response())
        } else if faults.token.as_ref().is_some_and(|it| Some(it.as_bytes()) != token) {
            Some(Status::unauthenticated("missing or wrong x-token").into_http())
        } else {
            Some(Status::new(faults.code?, "injected fault").into_http())
        }
    }

    /// Records a call, and returns whether it exceeds the rate limit.
    fn exceeds_rate_limit(&self, client: IpAddr) -> bool {
        let Some(limit) = *self.rate_limit.lock() else { return false };
        let mut calls = self.recent_calls.lock();
        let client_calls = calls.entry(client).or_default();
        client_calls.retain(|at| at.elapsed() < RATE_LIMIT_WINDOW);
        client_calls.push(Instant::now());
        client_calls.len() > limit
    }
}

impl Method {
    fn from_path(path: &str) -> Option<Self> {
        Some(match path.strip_prefix("/sui.rpc.v2.")? {
            "LedgerService/GetObject" => Self::GetObject,
            "LedgerService/BatchGetObjects" => Self::BatchGetObjects,
            "LedgerService/BatchGetTransactions" => Self::BatchGetTransactions,
            "LedgerService/ListTransactions" => Self::ListTransactions,
            "LedgerService/GetServiceInfo" => Self::GetServiceInfo,
            "StateService/ListDynamicFields" => Self::ListDynamicFields,
            "StateService/ListOwnedObjects" => Self::ListOwnedObjects,
            "NameService/LookupName" => Self::LookupName,
            "StateService/GetBalance" => Self::GetBalance,
            _ => return None,
        })
    }
}

impl Call {
    /// Decodes the request, runs `method` and adds the `x-sui-*` headers.
    async fn respond<In, Out>(
        &self,
        request: Request,
        method: fn(&Self, In) -> Result<Out, Status>,
    ) -> Response
    where
        In: prost::Message + Default + 'static,
        Out: prost::Message + 'static,
    {
        let service = tower::service_fn(|request: tonic::Request<In>| {
            std::future::ready(method(self, request.into_inner()).map(tonic::Response::new))
        });
        let codec = ProstCodec::<Out, In>::default();
        self.with_headers(Grpc::new(codec).unary(service, request).await.into_response())
    }

    /// Like [`Self::respond`], for a method that responds with a stream of messages.
    async fn stream<In, Out>(
        &self,
        request: Request,
        method: fn(&Self, In) -> Result<Vec<Out>, Status>,
    ) -> Response
    where
        In: prost::Message + Default + 'static,
        Out: prost::Message + 'static,
    {
        let service = tower::service_fn(|request: tonic::Request<In>| {
            std::future::ready(method(self, request.into_inner()).map(stream_response))
        });
        let codec = ProstCodec::<Out, In>::default();
        self.with_headers(Grpc::new(codec).server_streaming(service, request).await.into_response())
    }

    fn with_headers(&self, mut response: Response) -> Response {
        let headers = response.headers_mut();
        headers.insert("x-sui-checkpoint-height", self.state.checkpoint.into());
        headers.insert("x-sui-timestamp-ms", self.state.timestamp_ms.into());
        if let Ok(chain) = HeaderValue::from_str(self.chain_name()) {
            headers.insert("x-sui-chain", chain);
        }
        response
    }

    fn chain_name(&self) -> &str {
        self.faults.chain.as_deref().unwrap_or(LOCAL_CHAIN)
    }

    fn get_service_info(&self, _: GetServiceInfoRequest) -> Result<GetServiceInfoResponse, Status> {
        Ok(GetServiceInfoResponse {
            chain: Some(self.chain_name().to_owned()),
            checkpoint_height: Some(self.state.checkpoint),
            timestamp: Some(timestamp(self.state.timestamp_ms)),
        })
    }

    fn lookup_name(&self, request: LookupNameRequest) -> Result<LookupNameResponse, Status> {
        let name = request.name.unwrap_or_default();
        if !name.ends_with(".sui") {
            return Err(Status::invalid_argument(format!("invalid domain: {name:?}")));
        }
        let names = &self.state.ledger.names;
        let record = names.get(&name).ok_or_else(|| Status::not_found(""))?;
        // A leaf subname is valid while its parent is.
        let registration = match record.expires_at_ms {
            0 => name.split_once('.').and_then(|(_, parent)| names.get(parent)),
            _ => Some(record),
        };
        if registration.is_none_or(|it| it.expires_at_ms < self.state.timestamp_ms) {
            return Err(Status::resource_exhausted("name has expired"));
        }
        let data = record.site.map(|site| (SITE_ID_KEY.to_owned(), site.to_string()));
        let record = NameRecord {
            id: Some(record.id.to_string()),
            name: Some(name),
            expiration_timestamp: Some(timestamp(record.expires_at_ms)),
            data: data.into_iter().collect(),
        };
        Ok(LookupNameResponse { record: Some(record) })
    }
}

impl fmt::Debug for Hook {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Hook")
    }
}

fn stream_response<T>(messages: Vec<T>) -> tonic::Response<Messages<T>> {
    let messages: Vec<Result<T, Status>> = messages.into_iter().map(Ok).collect();
    tonic::Response::new(stream::iter(messages))
}

fn timestamp(unix_ms: u64) -> Timestamp {
    let seconds = (unix_ms / 1_000).cast_signed();
    Timestamp { seconds, nanos: (unix_ms % 1_000) as i32 * 1_000_000 }
}

/// Serves connections until `shutdown`.
async fn serve(
    node: Arc<FullNode>,
    listener: TcpListener,
    tasks: TaskTracker,
    shutdown: CancellationToken,
) {
    while let Some(accepted) = shutdown.run_until_cancelled(listener.accept()).await {
        let Ok((stream, client)) = accepted else {
            tokio::time::sleep(Duration::from_millis(50)).await;
            continue;
        };
        // Nagle's algorithm would add up to 40 ms to calls, and distort benchmarks.
        stream.set_nodelay(true).ok();
        let (node, stop) = (Arc::clone(&node), shutdown.clone());
        tasks.spawn(async move {
            let service = tower::service_fn(move |request: Request| {
                let response = Arc::clone(&node).handle(client.ip(), request);
                async move { Ok::<_, Infallible>(response.await) }
            });
            let service = TowerToHyperService::new(GrpcWebLayer::new().layer(service));
            let builder = auto::Builder::new(TokioExecutor::new());
            let connection = builder.serve_connection(TokioIo::new(stream), service);
            let _result = stop.run_until_cancelled(connection).await;
        });
    }
}
