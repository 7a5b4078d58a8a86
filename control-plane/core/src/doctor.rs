//! The checks behind `wcdn doctor`, which test a deployment against the services that it depends on.
//!
//! Edges run the Walrus probes themselves, because their network path and DNS differ from the control plane's.
//! No check changes state or spends money, and none affects the health score of an origin.

mod aggregators;
mod backups;
mod certificates;
mod check;
mod congestion;
mod domains;
mod drains;
mod encryption;
mod event_log;
mod fleet;
mod full_nodes;
mod global_url;
pub(crate) mod jobs;
pub mod ops;
mod provider;
mod public_urls;
mod publishers;
mod quilts;
mod renewals;
mod self_tests;
mod site_pins;
mod site_renewal;
pub(crate) mod storage;
mod storage_nodes;
mod tenants;
mod uploads;
mod wallets;
mod warm_vaults;

use std::path::PathBuf;

use tokio::{sync::Semaphore, time::Instant};
use wcdn_config::Config;
use wcdn_daemon::congestion::{Rejection, Selection};
use wcdn_daemon::tls::Certificates;
use wcdn_proto::{BlobId, NodeId, pb::admin::v1::Check, walrus_site::WalrusSiteName};
use wcdn_store::Store;
use wcdn_walrus::{HttpClient, HttpOptions};

use crate::{
    backups::BackupMonitor, committee::CommitteeTracker, fleet::Nodes, jobs::Jobs, log::Log,
    master_key::MasterKey, origins::Monitor, refusal::Refusal, renewal::RenewalPlanner,
    secrets::ServerTls, uploads::health::UploadMonitor, walrus_sites::full_nodes::FullNodePool,
};

/// Concurrent runs. Each one sends requests to every aggregator and storage node from every region.
const MAX_CONCURRENT_RUNS: usize = 2;

/// Settings and clients that only the checks need.
#[derive(Debug)]
pub struct Doctor {
    pub(crate) backups: BackupMonitor,
    pub(crate) uploads: UploadMonitor,
    /// The name of this control plane.
    node: NodeId,
    sqlite_path: PathBuf,
    runs: Semaphore,
    /// Requests the edges' public URLs, which may be private addresses.
    http: HttpClient,
    certificates: Option<Certificates>,
    is_public_network: bool,
    /// The result of the publisher check while the origin pool has no publisher.
    without_publishers: Check,
    /// `None` if Walrus Sites are disabled.
    full_nodes: Option<FullNodePool>,
    /// The value of `walrus_sites.allow`. `None` if Walrus Sites are disabled.
    allowed_walrus_sites: Option<Vec<WalrusSiteName>>,
    /// Present if this host rejected `listen.congestion_control`.
    congestion_rejection: Option<Rejection>,
}

/// The parts of the control plane that the checks inspect.
#[derive(Debug, Clone, Copy)]
pub struct Deployment<'a> {
    pub store: &'a Store,
    pub log: &'a Log,
    pub master_key: &'a MasterKey,
    pub nodes: &'a Nodes,
    pub health: &'a Monitor,
    pub committees: &'a CommitteeTracker,
    pub planner: &'a RenewalPlanner,
    pub jobs: &'a Jobs,
}

#[wcdn_boxed::boxed]
impl Doctor {
    pub fn new(config: &Config, tls: Option<&ServerTls>, full_nodes: Option<FullNodePool>) -> Self {
        let connect_timeout = public_urls::TIMEOUT;
        let sites = &config.walrus_sites;
        Self {
            backups: BackupMonitor::new(&config.backup),
            uploads: UploadMonitor::new(&config.storing),
            node: config.gossip.node.clone(),
            sqlite_path: config.store.path.clone(),
            runs: Semaphore::new(MAX_CONCURRENT_RUNS),
            http: HttpClient::new(HttpOptions { connect_timeout, ..HttpOptions::default() }),
            certificates: tls.map(|tls| tls.certificates.clone()),
            is_public_network: config.walrus.network.public().is_some(),
            without_publishers: publishers::without_publishers(config),
            full_nodes,
            allowed_walrus_sites: sites.is_enabled().then(|| sites.allow.clone()),
            congestion_rejection: None,
        }
    }

    /// Makes the checks warn if this host rejected the congestion control algorithm.
    #[must_use]
    pub fn with_congestion_control(self, selection: Selection) -> Self {
        Self { congestion_rejection: selection.rejection, ..self }
    }

    /// Runs every check, reading `blob` or else the configured known blob.
    ///
    /// # Errors
    /// [`Refusal::Full`] if too many runs are in progress. A failed check is a result, not an error.
    pub async fn run(
        &self,
        deployment: Deployment<'_>,
        blob: Option<BlobId>,
    ) -> Result<Vec<Check>, Refusal> {
        let Deployment { store, log, master_key, nodes, health, committees, planner, jobs } =
            deployment;
        let _permit = self.runs.try_acquire().map_err(|_| Refusal::Full { what: "doctor runs" })?;
        let blob = blob.or(health.prober.known_blob());
        let allowed_sites = self.allowed_walrus_sites.as_deref();
        let statuses = nodes.tracker.lock().nodes(Instant::now());
        let stopped = nodes.tracker.lock().stopped_nodes(Instant::now());
        let edges = self_tests::fetch_edge_clocks_and_settings(nodes, &statuses).await;
        let global = nodes.public_url.as_ref();
        let (
            regions,
            urls,
            global_check,
            publishers,
            database,
            committee,
            quilts,
            full_nodes,
            renewals,
            warm_vaults,
            site_pins,
        ) = tokio::join!(
            self_tests::probe_regions(nodes, &edges.tested, blob),
            public_urls::check(
                &self.http,
                health,
                &edges.tested,
                global,
                blob,
                self.is_public_network
            ),
            Box::pin(global_url::check(&self.http, global, &statuses)),
            publishers::check(health, store, &self.without_publishers),
            fleet::measure_database_clock_skew(store),
            storage_nodes::read_committee(committees),
            Box::pin(quilts::check(store)),
            Box::pin(full_nodes::check(self.full_nodes.as_ref())),
            Box::pin(renewals::check(planner, store, health)),
            Box::pin(warm_vaults::check(store, nodes)),
            Box::pin(site_pins::check(store, log, &edges.tested, allowed_sites)),
        );
        let (event_log, drains, master_keys, backups) = tokio::join!(
            Box::pin(event_log::check(store)),
            Box::pin(drains::check(store)),
            Box::pin(encryption::check_replicas(&self.node, master_key, store)),
            Box::pin(backups::check(&self.backups, store, &self.sqlite_path)),
        );
        let mut checks = fleet::check_nodes(&statuses, &stopped);
        checks.push(event_log);
        checks.extend(drains);
        checks.extend(edges.skipped);
        checks.extend(fleet::check_versions(&statuses));
        checks.extend(regions.skipped);
        checks.extend(regions.tested.iter().map(|edge| aggregators::check_blob_read(edge, blob)));
        checks.extend(aggregators::check_each_aggregator(&regions.tested));
        checks.push(storage_nodes::check_committee(committee));
        checks.extend(
            regions.tested.iter().map(|edge| storage_nodes::check_blob_metadata(edge, blob)),
        );
        checks.extend(publishers);
        checks.extend(Box::pin(uploads::check(self.uploads, store)).await);
        checks.extend(renewals);
        checks.extend(Box::pin(site_renewal::check(store)).await);
        checks.extend(Box::pin(domains::check(store)).await);
        checks.extend(Box::pin(tenants::check(store)).await);
        checks.extend(full_nodes);
        checks.extend(fleet::check_redis(&edges.tested));
        checks.extend(edges.tested.iter().filter_map(fleet::check_disk_cache));
        checks.extend(edges.tested.iter().flat_map(storage::check));
        checks.extend(edges.tested.iter().filter_map(congestion::check));
        let rejection = self.congestion_rejection.as_ref();
        checks.extend(rejection.map(|it| congestion::warn_control_plane(&self.node, it)));
        checks.extend(warm_vaults);
        checks.extend(edges.tested.iter().filter_map(fleet::check_sites));
        checks.extend(global_check);
        checks.extend(urls.checks);
        checks.extend(fleet::check_clocks(&edges.tested, database));
        checks.extend(certificates::check(
            self.certificates.as_ref(),
            &edges.tested,
            urls.expiries,
        ));
        checks.extend(fleet::check_open_proxy(&edges.tested));
        checks.extend(site_pins);
        checks.extend(quilts);
        checks.extend(master_keys);
        checks.extend(Box::pin(jobs::check(jobs)).await);
        checks.push(backups);
        Ok(checks)
    }
}

#[cfg(test)]
mod tests;
