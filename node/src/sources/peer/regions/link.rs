//! The connections to one other region. They stay open, because a handshake takes longer than a lookup may.

use std::{net::SocketAddr, sync::Arc, time::Duration};

use parking_lot::Mutex;
use rand::seq::SliceRandom as _;
use tokio::{
    net::lookup_host,
    time::{Instant, sleep, timeout},
};
use wcdn_types::{NodeId, Region};

use crate::peer::client::{Context, Peer};

/// Path of the request that measures the round trip.
pub(crate) const PING_PATH: &str = "/v1/ping";

const PING_INTERVAL: Duration = Duration::from_secs(1);

/// Number of failed rounds after which an unreachable region is logged. Regions rarely start at the same moment.
const QUIET_ROUNDS: u32 = 5;

/// A configured region.
#[derive(Debug)]
pub(super) struct Link {
    region: Region,
    addresses: Vec<String>,
    context: Arc<Context>,
    gateway: Mutex<Option<Gateway>>,
}

/// An address that responds for its whole region.
#[derive(Debug, Clone)]
pub(super) struct Gateway {
    pub(super) region: Region,
    pub(super) lookups: Arc<Peer>,
    /// A second connection, so that lookups do not queue behind large bodies.
    pub(super) bodies: Arc<Peer>,
    pub(super) round_trip: Duration,
}

impl Link {
    pub(super) fn new(region: Region, addresses: Vec<String>, context: Arc<Context>) -> Self {
        Self { region, addresses, context, gateway: Mutex::default() }
    }

    /// Returns the gateway, if it is connected and not ejected.
    pub(super) fn gateway(&self) -> Option<Gateway> {
        let now = Instant::now();
        let gateway = self.gateway.lock().clone();
        gateway.filter(|it| it.lookups.is_well(now) && it.bodies.is_well(now))
    }

    /// Stays connected to one of the region's addresses. Never completes.
    pub(super) async fn maintain(self: Arc<Self>) {
        let mut failed_rounds = 0_u32;
        loop {
            for address in self.resolve().await {
                if Box::pin(self.use_address(address)).await {
                    failed_rounds = 0;
                }
            }
            failed_rounds = failed_rounds.saturating_add(1);
            if failed_rounds == QUIET_ROUNDS {
                tracing::warn!(
                    region = %self.region, addresses = ?self.addresses,
                    "cannot connect to a region for fills; check DNS, firewalls and the cluster key"
                );
            }
            sleep(PING_INTERVAL).await;
        }
    }

    /// Returns the region's addresses in random order, which spreads this region's edges over them.
    async fn resolve(&self) -> Vec<SocketAddr> {
        let mut resolved = Vec::new();
        for address in &self.addresses {
            let lookup = timeout(self.context.dialer.connect_timeout, lookup_host(address.clone()));
            if let Ok(Ok(found)) = lookup.await {
                resolved.extend(found);
            }
        }
        resolved.shuffle(&mut rand::rng());
        resolved
    }

    /// Uses `address` until a ping fails. Returns whether it ever responded.
    async fn use_address(&self, address: SocketAddr) -> bool {
        let name: NodeId = self.region.as_str().parse().expect("both names have the same syntax");
        let lookups = Arc::new(Peer::new(name.clone(), address, Arc::clone(&self.context)));
        let bodies = Arc::new(Peer::new(name, address, Arc::clone(&self.context)));
        while let (Some(round_trip), Some(_)) =
            tokio::join!(self.ping(&lookups), self.ping(&bodies))
        {
            let gateway = Gateway {
                region: self.region.clone(),
                lookups: Arc::clone(&lookups),
                bodies: Arc::clone(&bodies),
                round_trip,
            };
            if self.gateway.lock().replace(gateway).is_none() {
                tracing::info!(region = %self.region, %address, "connected to a region for fills");
                self.context.metrics.nodes.inc();
            }
            sleep(PING_INTERVAL).await;
        }
        let was_connected = self.gateway.lock().take().is_some();
        if was_connected {
            self.context.metrics.nodes.dec();
        }
        was_connected
    }

    async fn ping(&self, peer: &Peer) -> Option<Duration> {
        let sent_at = Instant::now();
        let request = Box::pin(peer.send_get(PING_PATH));
        let response = timeout(self.context.dialer.connect_timeout, request).await.ok()??;
        response.status().is_success().then(|| sent_at.elapsed())
    }
}
