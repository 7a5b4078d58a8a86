//! Reads a body from Walrus until one passes verification.

use std::sync::Arc;

use super::{
    blame::acquit_or_accuse,
    body::{Source as From, Stop},
    error::Tried,
    failover::Failover,
    from_peers::Route,
    in_place::pin_in_place,
    task::Task,
    upstream::Upstream,
    verification::BodyVerdict,
};
use crate::{content::Source, entry::Entry};

impl Task {
    /// Assembles and verifies the body from the peers of `route`, aggregators and storage nodes.
    pub(super) async fn gather(&self, mut route: Route) -> Result<(Arc<Entry>, Source), Stop> {
        let id = self.fill.key.id;
        self.check_verifiable()?;
        let pool = &self.shared.pool;
        let mut failover = Failover::for_blob(pool, &self.shared.cache, &id, self.total);
        if self.slice().is_some() {
            failover = failover.preferring_byte_range();
        }
        let mut suspects = Vec::new();
        loop {
            let peer = route.first();
            let seeks = async {
                match peer {
                    Some(peer) => Box::pin(self.serve_seeks_from(peer)).await,
                    None => std::future::pending().await,
                }
            };
            let assembly = tokio::select! {
                biased;
                assembly = pin_in_place(|| self.assemble(&mut route, &mut failover)) => assembly?,
                never = seeks => match never {},
            };
            match self.verify_body(assembly).await? {
                BodyVerdict::Accepted(entry, sources) => {
                    acquit_or_accuse(&id, &entry, suspects);
                    // The others broke off, which is not forgiven because one went on.
                    if let Some(last) = sources.last() {
                        last.upstream.served();
                        self.trace.add_detail(&describe_servers(failover.tried(), &last.upstream));
                    }
                    if entry.record().level.is_verified() {
                        failover.is_served();
                    }
                    self.shared.cache.admit(self.fill.key, Arc::clone(&entry));
                    return Ok((entry, source_of(&sources)));
                }
                BodyVerdict::Corrupt(sources) => {
                    route.clear();
                    self.accuse(&id, &mut failover, &mut suspects, sources);
                    self.restart(&failover)?;
                }
            }
        }
    }
}

/// Lists the servers that delayed a body, and the one that completed it.
fn describe_servers(tried: &Tried, last: &Upstream) -> String {
    match last {
        Upstream::Origin(origin) => tried.then_read_from(origin.name()),
        Upstream::Peer(peer) => tried.then_read_from(format_args!("edge {}", peer.node())),
        Upstream::Ipfs => tried.then_read_from("IPFS gateways"),
        Upstream::Rows => tried.then_read_from("several servers in parallel ranges"),
    }
}

/// Where a body came from: through the region, if all of it did.
fn source_of(sources: &[From]) -> Source {
    let is_peers = sources.iter().all(|source| matches!(source.upstream, Upstream::Peer(_)));
    if is_peers { Source::Peer } else { Source::Walrus }
}
