//! Repeated lookups of the gossip seeds. Gossip itself resolves them only once a minute.

use std::{net::SocketAddr, sync::OnceLock, time::Duration};

use futures_util::future::join_all;
use tokio::{
    net::lookup_host,
    time::{Instant, sleep, timeout},
};
use wcdn_gossip::driver::EdgePlane;

const LOOKUP_INTERVAL: Duration = Duration::from_secs(1);
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(10);

/// The search for the region's edges.
pub(super) struct Discovery {
    seeds: Vec<String>,
    own_address: SocketAddr,
    resolved_at: OnceLock<Instant>,
}

impl Discovery {
    pub(super) fn new(seeds: Vec<String>, own_address: SocketAddr) -> Self {
        Self { seeds, own_address, resolved_at: OnceLock::new() }
    }

    /// Returns when gossip first had every address that it needs to find the region's edges.
    pub(super) fn resolved_at(&self) -> Option<Instant> {
        self.resolved_at.get().copied()
    }

    /// Introduces gossip to the seed addresses that it does not know. Never returns.
    pub(super) async fn run(&self, gossip: &EdgePlane) {
        loop {
            let lookups = join_all(self.seeds.clone().into_iter().map(resolve)).await;
            let members = gossip.members();
            // Membership lists this edge once it has finished its own first lookup.
            if !members.is_empty() && self.covers_region(&lookups) {
                self.resolved_at.get_or_init(Instant::now);
            }
            let mut unknown = lookups.concat();
            unknown.retain(|address| {
                *address != self.own_address && members.iter().all(|it| it.address != *address)
            });
            gossip.introduce(unknown);
            sleep(LOOKUP_INTERVAL).await;
        }
    }

    /// Returns whether no failed lookup can hide a peer. A name that resolves to this edge lists its region, so another
    /// name, such as that of a control plane that is not running yet, may then fail.
    fn covers_region(&self, lookups: &[Vec<SocketAddr>]) -> bool {
        let lists_region = |(seed, addresses): (&String, &Vec<SocketAddr>)| {
            seed.parse::<SocketAddr>().is_err() && addresses.contains(&self.own_address)
        };
        self.seeds.iter().zip(lookups).any(lists_region) || !lookups.iter().any(Vec::is_empty)
    }
}

/// Returns no addresses if the lookup fails. Like gossip, it uses the system's resolver.
async fn resolve(seed: String) -> Vec<SocketAddr> {
    match timeout(LOOKUP_TIMEOUT, lookup_host(seed)).await {
        Ok(Ok(addresses)) => addresses.collect(),
        Ok(Err(_)) | Err(_) => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_lookup_may_hide_peers_unless_another_name_lists_this_edge() {
        let own = SocketAddr::from(([127, 0, 0, 1], 1));
        let other = SocketAddr::from(([127, 0, 0, 1], 2));
        let named = Discovery::new(vec!["edges:1".into(), "control:2".into()], own);
        assert!(!named.covers_region(&[vec![], vec![]]));
        assert!(!named.covers_region(&[vec![], vec![other]]));
        assert!(named.covers_region(&[vec![own], vec![]]));
        assert!(named.covers_region(&[vec![other], vec![other]]));
        let literal = Discovery::new(vec![own.to_string(), "edges:1".into()], own);
        assert!(!literal.covers_region(&[vec![own], vec![]]));
    }
}
