//! Startup of fills between regions.

use std::{io, sync::Arc};

use prometheus_client::{metrics::counter::Counter, registry::Registry};
use tokio::net::TcpListener;
use tokio_util::task::TaskTracker;
use wcdn_daemon::{
    listen::{self, BindError},
    secret::Key,
};

use crate::{
    config::Config,
    edge::Edge,
    peer::{attestation::Voucher, metrics::PeerMetrics, regions::Regions, tls},
    peer_server::{EgressLimit, Server},
    secrets::Secrets,
};

/// Connects to the configured regions. Returns the server for their requests, if this edge listens for them.
///
/// # Errors
/// If the address cannot be bound, or the cluster key is unusable.
pub(super) fn start(
    config: &Config,
    secrets: &Secrets,
    edge: &Edge,
    registry: &mut Registry,
    tasks: &TaskTracker,
) -> io::Result<Option<(Arc<Server>, TcpListener)>> {
    let settings = &config.region_fills;
    let Some(key) = secrets.cluster_key.as_ref().filter(|_| settings.is_enabled()) else {
        return Ok(None);
    };
    let bind = |address| {
        listen::bind(address, config.listen.reuse_port).map_err(|cause| {
            io::Error::other(BindError::new("region_fills.listen", address, cause))
        })
    };
    let listener = settings.listen.map(bind).transpose()?;
    let previous_key = secrets.previous_key.as_ref().map(Key::expose);
    let (client_tls, server_tls) =
        tls::configs(key.expose(), previous_key).map_err(io::Error::other)?;
    let metrics = Arc::<PeerMetrics>::default();
    metrics.register_for_regions(registry);
    let sent: Counter = Counter::default();
    registry.register("region_fill_sent_bytes", "Body bytes sent to other regions", sent.clone());
    edge.fills.set_regions(Regions::start(config, client_tls, &metrics, tasks, &edge.cut));
    Ok(listener.map(|listener| {
        let voucher = Arc::new(Voucher::new(key.expose(), previous_key));
        let server = Server::new(config, &edge.cache, &edge.fills, &metrics, server_tls, voucher);
        let egress = EgressLimit::new(settings.max_egress.bytes(), sent);
        (server.for_regions(egress, Some(edge.quilts.clone())), listener)
    }))
}
