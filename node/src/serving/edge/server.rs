//! Connects the transport crate to the pipeline, and applies the connection limits.

use std::{fs::File, net::IpAddr, sync::Arc, task::Context, time::SystemTime};

use http::request::Parts;
use prometheus_client::metrics::gauge::Gauge;
use tokio::net::TcpListener;
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_transport::{
    Answer, ConnectionInfo, Endpoint, Event, Handler, Limits, ParseError, PolledChunk, Protocol,
    Server, Transport, streams::Streams,
};

use super::{
    body::{Body, Piece},
    connection::Connection,
    context::Edge,
    outgoing::Outgoing,
    pipeline,
};
use crate::{
    clients::{Account, Admitted, Connected},
    event_log::guard::BlockableIds,
    overload::ShedReason,
};

/// Serves viewers on `listener` until `shutdown`. Each connection is a task on `connections`.
pub(crate) async fn accept(
    listener: TcpListener,
    transport: Transport,
    edge: Arc<Edge>,
    connections: TaskTracker,
    shutdown: CancellationToken,
) {
    let endpoint = Endpoint {
        transport,
        connections,
        requests: edge.viewers.streams.clone(),
        rejections: edge.viewers.rejections.clone(),
        shutdown,
        abort: edge.cut.clone(),
        server: EdgeServer { edge },
    };
    wcdn_transport::serve(listener, endpoint).await;
}

struct EdgeServer {
    edge: Arc<Edge>,
}

/// A slot in `limits.max_connections`, which also counts in the gauge of open connections.
struct ConnectionPermit {
    gauge: Gauge,
    _slot: Admitted,
}

impl Drop for ConnectionPermit {
    fn drop(&mut self) {
        self.gauge.dec();
    }
}

/// A slot in `limits.max_connections_per_client`.
struct ClientPermit {
    account: Account,
    _slot: Connected,
}

impl Server for EdgeServer {
    type Permit = ConnectionPermit;
    type Client = ClientPermit;
    type Tag = BlockableIds;
    type Handler = EdgeHandler;

    fn limits(&self) -> Limits {
        let limits = self.edge.viewers.limits.load();
        Limits {
            max_streams: limits.max_streams,
            max_head: usize::try_from(limits.max_head.bytes()).unwrap_or(usize::MAX),
            max_headers: limits.max_headers,
            handshake_timeout: limits.handshake_timeout.duration(),
            first_byte_timeout: limits.first_byte_timeout.duration(),
            head_timeout: limits.head_timeout.duration(),
            idle_timeout: limits.idle_timeout.duration(),
            send_timeout: limits.send_timeout.duration(),
            min_send_rate: limits.min_send_rate.bytes(),
        }
    }

    fn admit(&self) -> Option<ConnectionPermit> {
        let Edge { viewers, metrics, .. } = &*self.edge;
        let Some(slot) = viewers.clients.enter(viewers.limits.load().max_connections) else {
            metrics.shed(ShedReason::Connections);
            return None;
        };
        metrics.connections.inc();
        Some(ConnectionPermit { gauge: metrics.connections.clone(), _slot: slot })
    }

    fn expects_proxy_header(&self, peer: IpAddr) -> bool {
        self.edge.viewers.proxies.announce(peer)
    }

    fn admit_client(&self, address: IpAddr) -> Option<ClientPermit> {
        let Edge { viewers, metrics, .. } = &*self.edge;
        let account = viewers.clients.account(address);
        // A trusted proxy carries many clients.
        let limit = match viewers.proxies.trust(address) {
            true => usize::MAX,
            false => viewers.limits.load().max_connections_per_client,
        };
        let Some(slot) = account.connect(limit) else {
            metrics.shed(ShedReason::ClientConnections);
            return None;
        };
        Some(ClientPermit { account, _slot: slot })
    }

    fn handler(
        &self,
        client: &ClientPermit,
        info: &ConnectionInfo,
        streams: Option<Arc<Streams<BlockableIds>>>,
    ) -> EdgeHandler {
        let connection = Connection::new(&self.edge, info, client.account.clone(), streams);
        EdgeHandler { edge: Arc::clone(&self.edge), connection: Arc::new(connection) }
    }

    fn rejection_needs_head(&self) -> bool {
        self.edge.cors.depends_on_origin()
    }

    fn rejection_headers(&self, head: &[u8]) -> String {
        self.edge.cors.lines(head)
    }
}

struct EdgeHandler {
    edge: Arc<Edge>,
    connection: Arc<Connection>,
}

impl Handler for EdgeHandler {
    type Response = Outgoing;
    type Body = Body;

    #[inline]
    fn handle(&self, head: Parts) -> Answer<Outgoing> {
        pipeline::serve(&self.edge, &self.connection, head)
    }

    fn reject(&self, error: ParseError) -> Outgoing {
        pipeline::refuse(&self.edge, &self.connection, error.into())
    }

    #[inline]
    fn is_draining(&self, protocol: Protocol) -> bool {
        match protocol {
            Protocol::Http1 => self.edge.viewers.are_sent_away(),
            // GOAWAY loses no request, so HTTP/2 does not need to close ahead of a shutdown.
            Protocol::Http2 => self.edge.viewers.cordon.is_set(),
        }
    }

    fn next_revocation(&self) -> CancellationToken {
        self.edge.log.next_block_cancellation()
    }

    fn abort_revoked(&self) -> Option<u64> {
        self.connection.abort_blocked()
    }

    fn record(&self, event: Event) {
        match event {
            Event::Flood => self.edge.metrics.shed(ShedReason::Flood),
            Event::Revoked { responses } => {
                self.edge.log.metrics.cut.inc_by(responses);
            }
        }
    }
}

impl wcdn_transport::Response<EdgeHandler> for Outgoing {
    #[inline]
    fn write_head(&mut self, handler: &EdgeHandler, now: SystemTime, head: &mut Vec<u8>) {
        self.write(&handler.edge.response_headers, now, head);
        // Only the body may keep a cache entry in memory while a slow viewer reads.
        self.hit = None;
    }

    #[inline]
    fn body_mut(&mut self) -> &mut Body {
        self.response.body_mut()
    }

    #[inline]
    fn into_http(self, handler: &EdgeHandler) -> http::Response<Body> {
        self.into_response(&handler.edge.response_headers)
    }
}

impl wcdn_transport::Body<EdgeHandler> for Body {
    #[inline]
    fn file<'a>(chunk: &'a Piece, handler: &EdgeHandler) -> Option<(&'a File, u64)> {
        chunk.file(&handler.edge.cache)
    }

    #[inline]
    fn poll_chunk(
        &mut self,
        cx: &mut Context<'_>,
        max_bytes: usize,
    ) -> PolledChunk<Piece, Self::Error> {
        self.poll_piece(cx, max_bytes)
    }
}
