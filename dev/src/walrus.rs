//! The stand-in Walrus of a system, which may run without the rest of it.

use std::{net::IpAddr, time::Duration};

use anyhow::Context;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use crate::{
    latency::Latency,
    standin::{self, Standin, StandinOptions},
    topology::{AGGREGATORS, PUBLISHER_PORT, Ports, STORAGE_NODES, Topology},
};

/// A control plane that reads the chain more often than this can exceed the rate limit of a public full node.
const MIN_LIMITED_REFRESH: Duration = Duration::from_secs(60);

/// Starts a publisher, several aggregators, several storage nodes and a full node at `address`; they run until
/// `shutdown`.
///
/// # Errors
/// When a port is taken, or the folder cannot be used.
pub async fn start(
    topology: &Topology,
    address: IpAddr,
    shutdown: CancellationToken,
) -> anyhow::Result<Standin> {
    let bind = async |documented: u16| {
        let port = if topology.ports == Ports::Documented { documented } else { 0 };
        let bound = TcpListener::bind((address, port)).await;
        bound.with_context(|| {
            format!("cannot listen on {address}:{port}; is another wcdn-dev (`make run`) already running?")
        })
    };
    let publisher = bind(PUBLISHER_PORT).await?;
    let (mut aggregators, mut storage_nodes) = (Vec::new(), Vec::new());
    for n in 1..=topology.aggregators.min(AGGREGATORS) {
        aggregators.push(bind(PUBLISHER_PORT + n).await?);
    }
    for n in 1..=STORAGE_NODES {
        storage_nodes.push(bind(PUBLISHER_PORT + AGGREGATORS + n).await?);
    }
    for _ in STORAGE_NODES..topology.latency.min_storage_nodes() {
        storage_nodes.push(bind(0).await?);
    }
    let full_node = bind(PUBLISHER_PORT + AGGREGATORS + STORAGE_NODES + 1).await?;
    let options = StandinOptions {
        encoding: topology.encoding,
        publisher,
        aggregators,
        storage_nodes,
        full_node,
        epoch_duration: topology.epoch_duration,
        dir: topology.data.as_ref().map(|data| data.join("walrus")),
        visible_after: topology.visible_after,
        max_body: topology.max_body,
        max_quilt_body: standin::MAX_QUILT_BODY,
    };
    let mut standin =
        Standin::start(options, shutdown).await.context("cannot start the Walrus simulator")?;
    for _ in 1..topology.full_nodes {
        standin.add_full_node(bind(0).await?)?;
    }
    let refreshes_often = topology.control.walrus.refresh_interval.duration() < MIN_LIMITED_REFRESH;
    if refreshes_often || topology.full_node_requests_per_second.is_some() {
        standin.full_nodes.iter().for_each(|node| node.set_rate_limit(None));
    }
    if topology.latency != Latency::INSTANT {
        standin.set_latency(topology.latency);
        standin.precompute_metadata();
    }
    Ok(standin)
}
