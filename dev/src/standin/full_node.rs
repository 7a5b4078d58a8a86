//! A simulated Sui full node that serves the simulator's [`Chain`] over gRPC without TLS, like a self-hosted node.
//!
//! It implements `GetObject` and `BatchGetObjects` of `sui.rpc.v2.LedgerService`, for the current state only. Like
//! public nodes, it allows each client 100 calls in 30 seconds, and then returns a proxy's plain 429 without a gRPC
//! status.

use std::{collections::HashMap, net::IpAddr, sync::Arc, time::Duration};

use axum::{
    Extension, Router,
    body::Body,
    extract::{Request, State},
    response::{IntoResponse, Response},
    routing::post,
};
use http::StatusCode;
use hyper::{body::Incoming, server::conn::http2, service::service_fn};
use hyper_util::rt::{TokioExecutor, TokioIo};
use parking_lot::Mutex;
use tokio::{net::TcpListener, time::Instant};
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use tonic::{Code, Status, server::Grpc};
use tonic_prost::ProstCodec;
use tower::ServiceExt as _;
use wcdn_proto::ObjectId;
use wcdn_walrus::sui::{
    BatchGetObjectsRequest, BatchGetObjectsResponse, Bcs, FieldMask, Found, GetObjectRequest,
    GetObjectResponse, GetObjectResult, Object, Status as Failure,
};

use super::chain::Chain;

/// A simulated full node with fault injection.
#[derive(Debug)]
pub struct FullNode {
    chain: Arc<Chain>,
    faults: Mutex<FullNodeFaults>,
    /// Times of each client's calls within the rate limit window.
    calls: Mutex<HashMap<IpAddr, Vec<Instant>>>,
}

/// Faults to inject into the full node.
#[derive(Debug, Clone, Default)]
pub struct FullNodeFaults {
    /// Fail every call with this gRPC code.
    pub code: Option<Code>,
    /// Fail every call as a proxy would, with this HTTP status and an HTML page.
    pub status: Option<StatusCode>,
    /// Reject calls without this `x-token`.
    pub token: Option<String>,
}

/// Rate limit of public full nodes.
const RATE_LIMIT_CALLS: usize = 100;
const RATE_LIMIT_WINDOW: Duration = Duration::from_secs(30);

/// Maximum number of objects in one call.
const MAX_BATCH_SIZE: usize = 1_000;

/// Fields returned if a call has no read mask.
const DEFAULT_READ_MASK: [&str; 3] = ["object_id", "version", "digest"];

impl FullNode {
    pub(super) fn new(chain: Arc<Chain>) -> Arc<Self> {
        Arc::new(Self { chain, faults: Mutex::default(), calls: Mutex::default() })
    }

    /// Replaces all faults.
    pub fn set_faults(&self, faults: FullNodeFaults) {
        *self.faults.lock() = faults;
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `set_faults`")]
    pub fn misbehave(&self, faults: FullNodeFaults) {
        self.set_faults(faults)
    }

    /// Returns the error response if the rate limit or a fault rejects the call.
    fn injected_rejection(&self, client: IpAddr, request: &Request) -> Option<Response> {
        let faults = self.faults.lock().clone();
        let mut calls = self.calls.lock();
        let client_calls = calls.entry(client).or_default();
        client_calls.retain(|at| at.elapsed() < RATE_LIMIT_WINDOW);
        client_calls.push(Instant::now());
        let is_rate_limited = client_calls.len() > RATE_LIMIT_CALLS;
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

    fn read_object(
        &self,
        request: &GetObjectRequest,
        mask: Option<&FieldMask>,
    ) -> Result<Object, Status> {
        let text = request.object_id.as_deref().unwrap_or_default();
        let id: ObjectId = text
            .parse()
            .map_err(|_| Status::invalid_argument(format!("invalid object_id: {text:?}")))?;
        let stored =
            self.chain.object(&id).filter(|it| request.version.is_none_or(|v| v == it.version));
        let stored = stored.ok_or_else(|| Status::not_found(format!("Object {id} not found")))?;
        let is_wanted = |field: &str| match mask {
            Some(mask) => mask.paths.iter().any(|path| path == field || path == "*"),
            None => DEFAULT_READ_MASK.contains(&field),
        };
        let contents = Bcs { name: None, value: Some(stored.contents.into()) };
        Ok(Object {
            object_id: is_wanted("object_id").then(|| id.to_string()),
            version: is_wanted("version").then_some(stored.version),
            contents: is_wanted("contents").then_some(contents),
        })
    }

    fn read_objects(
        &self,
        request: &BatchGetObjectsRequest,
    ) -> Result<BatchGetObjectsResponse, Status> {
        if request.requests.len() > MAX_BATCH_SIZE {
            let reason = format!("number of batch requests exceed limit of {MAX_BATCH_SIZE}");
            return Err(Status::invalid_argument(reason));
        }
        let found = request.requests.iter().map(|item| {
            let result = match self.read_object(item, request.read_mask.as_ref()) {
                Ok(object) => Found::Object(object),
                Err(status) => Found::Error(Failure {
                    code: status.code().into(),
                    message: status.message().to_owned(),
                }),
            };
            GetObjectResult { result: Some(result) }
        });
        Ok(BatchGetObjectsResponse { objects: found.collect() })
    }
}

/// Serves connections until `shutdown`.
pub(super) async fn serve(
    node: Arc<FullNode>,
    listener: TcpListener,
    tasks: TaskTracker,
    shutdown: CancellationToken,
) {
    let routes = Router::new()
        .route("/sui.rpc.v2.LedgerService/GetObject", post(get_object))
        .route("/sui.rpc.v2.LedgerService/BatchGetObjects", post(batch_get_objects))
        .fallback(async || Status::unimplemented("").into_http::<Body>())
        .with_state(node);
    while let Some(accepted) = shutdown.run_until_cancelled(listener.accept()).await {
        let Ok((stream, client)) = accepted else {
            tokio::time::sleep(Duration::from_millis(50)).await;
            continue;
        };
        let (routes, stop) = (routes.clone().layer(Extension(client.ip())), shutdown.clone());
        tasks.spawn(async move {
            let service = service_fn(move |request: http::Request<Incoming>| {
                routes.clone().oneshot(request.map(Body::new))
            });
            let connection = http2::Builder::new(TokioExecutor::new())
                .serve_connection(TokioIo::new(stream), service);
            let _result = stop.run_until_cancelled(connection).await;
        });
    }
}

async fn get_object(
    State(node): State<Arc<FullNode>>,
    Extension(client): Extension<IpAddr>,
    request: Request,
) -> Response {
    if let Some(refusal) = node.injected_rejection(client, &request) {
        return refusal;
    }
    let response = tower::service_fn(move |call: tonic::Request<GetObjectRequest>| {
        let call = call.into_inner();
        let found = node.read_object(&call, call.read_mask.as_ref());
        let response = found.map(|it| tonic::Response::new(GetObjectResponse { object: Some(it) }));
        std::future::ready(response)
    });
    Grpc::new(ProstCodec::default()).unary(response, request).await.map(Body::new)
}

async fn batch_get_objects(
    State(node): State<Arc<FullNode>>,
    Extension(client): Extension<IpAddr>,
    request: Request,
) -> Response {
    if let Some(refusal) = node.injected_rejection(client, &request) {
        return refusal;
    }
    let service = tower::service_fn(move |call: tonic::Request<BatchGetObjectsRequest>| {
        std::future::ready(node.read_objects(&call.into_inner()).map(tonic::Response::new))
    });
    Grpc::new(ProstCodec::default()).unary(service, request).await.map(Body::new)
}
