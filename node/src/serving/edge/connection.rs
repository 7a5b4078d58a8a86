//! The state that the requests of one connection share.

use std::{net::IpAddr, sync::Arc};

use parking_lot::Mutex;
use wcdn_transport::{
    ConnectionInfo,
    streams::{self, Streams},
};

use super::{context::Edge, metrics::EdgeMetrics, request_id::RequestIds};
use crate::{
    clients::{Account, InFlight},
    event_log::{Log, guard::BlockableIds},
};

/// An HTTP/2 request, with its slot in the client's concurrency limit if it got one.
pub(super) type Stream = streams::Stream<BlockableIds, Option<InFlight>>;

/// A viewer's connection.
#[derive(Debug)]
pub(super) struct Connection {
    /// The address of the viewer, or of a proxy.
    pub(super) peer: IpAddr,
    /// The rate limits of requests that have no API key or forwarded address.
    pub(super) account: Account,
    /// Whether the peer is a trusted proxy, whose requests may name their client.
    pub(super) is_proxy: bool,
    pub(super) is_encrypted: bool,
    /// The host name from the TLS handshake (SNI).
    pub(super) server_name: Option<Box<str>>,
    pub(super) ids: RequestIds,
    /// The requests in progress, over HTTP/2.
    pub(super) streams: Option<Arc<Streams<BlockableIds>>>,
    /// The content of the latest HTTP/1.1 response, which may still be in the send buffer.
    pub(super) sending: Mutex<Option<BlockableIds>>,
    // Bodies reach these through the connection, so that cores do not contend on their reference counts.
    pub(super) log: Arc<Log>,
    pub(super) metrics: Arc<EdgeMetrics>,
}

impl Connection {
    pub(super) fn new(
        edge: &Edge,
        info: &ConnectionInfo,
        account: Account,
        streams: Option<Arc<Streams<BlockableIds>>>,
    ) -> Self {
        Self {
            peer: info.peer,
            account,
            is_proxy: edge.viewers.proxies.trust(info.peer),
            is_encrypted: info.is_encrypted,
            server_name: info.server_name.clone(),
            ids: RequestIds::new(),
            streams,
            sending: Mutex::default(),
            log: Arc::clone(&edge.log),
            metrics: Arc::clone(&edge.metrics),
        }
    }

    /// Creates a connection without a socket. `tls_host` is the server name, if the viewer would use TLS.
    pub(super) fn for_dry_run(edge: &Edge, peer: IpAddr, tls_host: Option<&str>) -> Self {
        let server_name = tls_host.map(Box::from);
        let info = ConnectionInfo { peer, is_encrypted: tls_host.is_some(), server_name };
        let account = edge.viewers.clients.own_account();
        Self { is_proxy: false, ..Self::new(edge, &info, account, None) }
    }

    /// Marks responses that may still be sending blocked content as aborted. Returns how many are newly marked, or `None`
    /// if there are no such responses.
    pub(super) fn abort_blocked(&self) -> Option<u64> {
        let is_blocked = |ids: &BlockableIds| ids.is_blocked(&self.log);
        match &self.streams {
            Some(streams) => streams.abort_revoked(is_blocked),
            None => {
                let sending = *self.sending.lock();
                sending.filter(is_blocked).map(|_| 1)
            }
        }
    }
}
