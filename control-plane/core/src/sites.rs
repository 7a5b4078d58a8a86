//! Sites: the URLs of their host names, and what edges look up to serve them.

pub mod edges;
pub mod manifest_job;
pub mod manifests;
pub mod ops;

use std::{sync::Arc, time::Duration};

use futures_util::future::join_all;
use tokio::{
    task::spawn_blocking,
    time::{Instant, timeout},
};
use wcdn_config as config;
use wcdn_daemon::fair::{Capacity, FairSemaphore, OwnerKey};
use wcdn_proto::pb::edge::v1::Ask;

use self::manifests::ManifestCache;
use crate::{
    committee::CommitteeTracker,
    fleet::{Nodes, tracker::State},
};

/// The longest wait for edges to confirm an announcement. A deploy then goes live anyway, and its receipt names the missing edges.
const ANNOUNCEMENT_TIMEOUT: Duration = Duration::from_secs(10);

/// State that the operations on sites share.
#[derive(Debug)]
pub struct SiteHosting {
    config: config::Sites,
    nodes: Arc<Nodes>,
    committees: CommitteeTracker,
    /// The manifests that edges load.
    pub manifests: ManifestCache,
    /// Limits the threads that hash passwords and review manifests.
    blocking_threads: FairSemaphore,
}

impl SiteHosting {
    pub fn new(config: config::Sites, nodes: Arc<Nodes>, committees: CommitteeTracker) -> Self {
        Self {
            config,
            nodes,
            committees,
            manifests: ManifestCache::new(),
            blocking_threads: FairSemaphore::new(Capacity::of_total(2)),
        }
    }

    /// Runs `work` on a blocking thread, in the turn of `owner`, so that one tenant cannot occupy every CPU.
    pub(crate) async fn run_blocking<T: Send + 'static>(
        &self,
        owner: OwnerKey,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> T {
        let permit = self.blocking_threads.acquire(owner).await;
        let task = spawn_blocking(move || {
            let _permit = permit;
            work()
        });
        task.await.expect("hashing and matching rules do not panic")
    }

    fn url(&self, label: &str) -> String {
        site_url(&self.config, label)
    }

    /// Returns the URL of a site. Without a sites domain, it is served only at its custom domains.
    fn home_url(&self, name: &str, custom_domain: Option<&String>) -> String {
        match custom_domain {
            Some(host) if self.config.domain.is_empty() => host_url(&self.config, host),
            _ => self.url(name),
        }
    }

    fn has_live_edges(&self) -> bool {
        self.nodes.tracker.lock().nodes(Instant::now()).iter().any(|node| node.state == State::Live)
    }

    /// Makes the connected edges load manifests, and waits until they have finished, or until the timeout.
    async fn load_on_edges(&self, load_manifests: Vec<String>) {
        let request = Ask { load_manifests, ..Ask::default() };
        let mut nodes = self.nodes.tracker.lock().nodes(Instant::now());
        nodes.retain(|node| node.state == State::Live);
        let sessions = &self.nodes.sessions;
        let loads: Vec<_> = nodes
            .iter()
            .map(|node| sessions.request(&node.who.node, request.clone(), ANNOUNCEMENT_TIMEOUT))
            .collect();
        // An edge that fails loads the manifests when it receives the route.
        join_all(loads).await;
    }

    /// Waits until the receipt of a change is settled, or until the timeout.
    async fn wait_for_edges(&self, change: &str) {
        let Some(mut updates) = self.nodes.tracker.lock().updates(change) else { return };
        let is_settled = || self.nodes.tracker.lock().is_settled(change);
        let settled = async { while !is_settled() && updates.changed().await.is_ok() {} };
        if timeout(ANNOUNCEMENT_TIMEOUT, settled).await.is_err() {
            tracing::warn!(change, "an edge has not confirmed the next deploy; switching anyway");
        }
    }
}

/// Returns the URL of a subdomain of the sites domain; empty if there is no such domain.
pub(crate) fn site_url(config: &config::Sites, label: &str) -> String {
    match config.domain.as_str() {
        "" => String::new(),
        domain => host_url(config, &format!("{label}.{domain}")),
    }
}

pub(crate) fn host_url(config: &config::Sites, host: &str) -> String {
    match config.url_port {
        0 => format!("{}://{host}/", config.url_scheme),
        port => format!("{}://{host}:{port}/", config.url_scheme),
    }
}
