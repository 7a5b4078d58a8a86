//! The services of operators and edges, on one port.

pub(crate) mod admit;
mod call_timeout;
mod connections;
mod gate;
pub(crate) mod handlers;
mod operator_api;
mod reflection;
pub(crate) mod response;
mod slot;
mod windows;

use std::{io, sync::Arc, time::Duration};

use futures_util::FutureExt as _;
use tokio::{net::TcpListener, sync::mpsc};
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;
use tonic::{codec::CompressionEncoding::Gzip, transport::Server};
use tonic_health::server::HealthReporter;
use tower::layer::layer_fn;
use wcdn_core::{
    limits::{
        connections::ConnectionLimits,
        windows::{LARGE_WINDOW_BYTES, SMALL_WINDOW_BYTES},
    },
    secrets::ServerTls,
    services::Services,
};
use wcdn_proto::{
    Liveness,
    pb::{
        admin::v1::admin_service_server::AdminServiceServer,
        edge::v1::{
            edge_service_server::EdgeServiceServer, hosting_service_server::HostingServiceServer,
            pending_service_server::PendingServiceServer, route_service_server::RouteServiceServer,
            vault_replica_service_server::VaultReplicaServiceServer,
            warm_feed_service_server::WarmFeedServiceServer,
        },
    },
};

pub use self::operator_api::OperatorApi;
use self::{
    call_timeout::CallTimeoutMiddleware,
    connections::{Connection, Incoming},
    gate::Gate,
    handlers::GrpcHandlers,
    windows::ServerQueues,
};

/// After how much silence a peer is pinged, and how long it may take to answer.
///
/// A machine that is short of processor time answers seconds late, and all its edges would have to
/// register anew if it were cut for that; five seconds are what edges give us, too. No receipt is late
/// by it: what a node lacks counts from the commit, whether or not it has a session.
const KEEP_ALIVE: Duration = Duration::from_secs(2);
const KEEP_ALIVE_TIMEOUT: Duration = Duration::from_secs(5);

/// Bytes of the head of a call.
const MAX_HEAD: u32 = 16 << 10;

/// Bytes of one message of an edge: a thousand outcomes need some 60 kB.
const MAX_EDGE: usize = 1 << 20;

/// The port of the services.
pub struct Port {
    pub listener: TcpListener,
    pub tls: Option<ServerTls>,
    pub clients: ConnectionLimits,
    pub liveness: Liveness,
}

/// Serves until `refuse`, then finishes what runs, unless its connection is cut before.
///
/// # Errors
/// If the library does not go on.
#[wcdn_boxed::boxed]
pub async fn serve(
    services: Arc<Services>,
    port: Port,
    refuse: CancellationToken,
) -> Result<(), tonic::transport::Error> {
    let limits = &services.limits;
    let most = usize::try_from(limits.max_message.bytes()).unwrap_or(usize::MAX);
    let edge = EdgeServiceServer::new(GrpcHandlers(Arc::clone(&services)));
    let hosting = HostingServiceServer::new(GrpcHandlers(Arc::clone(&services)));
    let pending = PendingServiceServer::new(GrpcHandlers(Arc::clone(&services)));
    let routes = RouteServiceServer::new(GrpcHandlers(Arc::clone(&services)));
    let vaults = VaultReplicaServiceServer::new(GrpcHandlers(Arc::clone(&services)));
    let warm_feed = WarmFeedServiceServer::new(GrpcHandlers(Arc::clone(&services)));
    let (health, health_service) = tonic_health::server::health_reporter();
    let (gated, patience) = (Arc::clone(&services), limits.call_timeout.duration());
    let server = Server::builder()
        .layer(layer_fn(move |service| {
            CallTimeoutMiddleware::new(patience, Gate::new(Arc::clone(&gated), service))
        }))
        .http2_keepalive_interval(Some(KEEP_ALIVE))
        .http2_keepalive_timeout(Some(port.liveness.scale(KEEP_ALIVE_TIMEOUT)))
        .http2_max_header_list_size(MAX_HEAD)
        .max_concurrent_streams(limits.max_streams);
    let router = reflection::all_services()
        .add_service(edge.max_decoding_message_size(MAX_EDGE).max_encoding_message_size(most))
        .add_service(hosting.max_decoding_message_size(MAX_EDGE).send_compressed(Gzip))
        .add_service(pending.max_decoding_message_size(MAX_EDGE))
        .add_service(routes.max_decoding_message_size(MAX_EDGE).send_compressed(Gzip))
        .add_service(vaults.max_decoding_message_size(MAX_EDGE))
        .add_service(warm_feed.max_decoding_message_size(MAX_EDGE))
        .add_service(health_service.accept_compressed(Gzip));
    services.lifecycle.tasks.spawn(tell_health(health, services.lifecycle.shutdown.clone()));
    let Port { listener, tls, clients, .. } = port;
    let most = limits.max_connections;
    let incoming =
        Incoming { listener, clients, most, cut: services.lifecycle.close_connections.clone() };
    let incoming = match tls {
        None => connections::plain(incoming),
        Some(tls) => connections::encrypted(incoming, &tls),
    };
    let [(large, large_server), (small, small_server)] = [LARGE_WINDOW_BYTES, SMALL_WINDOW_BYTES]
        .map(|window| {
            let (queue, accepted) = mpsc::channel::<io::Result<Connection>>(1);
            let serving = server
                .clone()
                .initial_stream_window_size(window)
                .initial_connection_window_size(window)
                .add_routes(router.clone())
                .serve_with_incoming_shutdown(
                    ReceiverStream::new(accepted),
                    refuse.clone().cancelled_owned(),
                );
            (queue, serving.boxed())
        });
    let dispatch = ServerQueues { large, small }.dispatch(incoming, &services.receive_windows);
    let dispatch = refuse.run_until_cancelled(dispatch.boxed());
    let (_, large_result, small_result) = tokio::join!(dispatch, large_server, small_server);
    large_result.and(small_result)
}

/// Whoever asks for health hears that the process leaves before it refuses.
async fn tell_health(health: HealthReporter, leaving: CancellationToken) {
    health.set_serving::<AdminServiceServer<GrpcHandlers>>().await;
    health.set_serving::<EdgeServiceServer<GrpcHandlers>>().await;
    leaving.cancelled().await;
    health.set_not_serving::<AdminServiceServer<GrpcHandlers>>().await;
    health.set_not_serving::<EdgeServiceServer<GrpcHandlers>>().await;
    health.set_service_status("", tonic_health::ServingStatus::NotServing).await;
}
