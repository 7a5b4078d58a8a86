//! Starts every replica of control plane state.

use std::sync::Arc;

use futures_util::FutureExt as _;
use tokio_util::{sync::CancellationToken, task::TaskTracker};

use crate::{
    config::Config,
    control::{
        OpenSessions, hosting::SiteSources, id_index::IdFeed, vault_replica::VaultFeed,
        warm_feed::WarmFeed,
    },
    edge::Edge,
    hosting::{HostReplica, SiteReplica},
    peer::Peers,
    replication::{PullFailures, run},
    storage_health::StorageHealth,
    warm_index::IndexWriter,
};

/// Returns the list in which the replicas record failed pulls.
pub(super) fn start(
    config: &Config,
    edge: &Edge,
    sessions: OpenSessions,
    peers: Option<Peers>,
    health: &StorageHealth,
    tasks: &TaskTracker,
    shutdown: &CancellationToken,
) -> PullFailures {
    let Edge { hosting, names, .. } = edge;
    hosting.connect(SiteSources { sessions: sessions.clone(), peers: peers.clone() });
    let hosts = HostReplica::new(Arc::clone(hosting), Arc::clone(names));
    let sites = SiteReplica::new(Arc::clone(hosting), Arc::clone(names));
    let vaults = VaultFeed { names: Arc::clone(names), sessions: sessions.clone() };
    let ids = IdFeed::new(Arc::clone(names), sessions.clone());
    let warm_index = names.warm_index().map(|index| WarmFeed {
        index: Arc::clone(index),
        writer: IndexWriter::new(Arc::clone(index)),
        region: config.node.region.to_string(),
        log: Arc::clone(&edge.log),
        sessions,
        peers: peers.filter(|_| config.shares_state()),
    });
    let failures = PullFailures::default();
    let replicas = [
        Some(run(hosts, health.clone(), failures.clone()).boxed()),
        Some(run(sites, health.clone(), failures.clone()).boxed()),
        Some(run(vaults, health.clone(), failures.clone()).boxed()),
        Some(run(ids, health.clone(), failures.clone()).boxed()),
        warm_index.map(|feed| run(feed, health.clone(), failures.clone()).boxed()),
    ];
    for replica in replicas.into_iter().flatten() {
        tasks.spawn(shutdown.clone().run_until_cancelled_owned(replica));
    }
    failures
}
