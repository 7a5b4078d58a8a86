//! Startup of self-healing and alerting, which monitor the other components.

use std::sync::Arc;

use prometheus_client::registry::Registry;
use wcdn_config::Config;
use wcdn_core::{
    alerts,
    alerts::{Alerting, MetricSources},
    analytics::LiveTrafficStats,
    backups::{self, BackupMonitor},
    fleet::{Nodes, healing, healing::Cordons},
    jobs::Jobs,
    master_key,
    metrics::Metrics,
    origins::Monitor,
    records::Records,
    renewal::RenewalPlanner,
    secrets::ServerTls,
    walrus_sites::WalrusSites,
    webhooks::OutboundClient,
};
use wcdn_store::{StoreError, sealing::Sealer};

/// Dependencies of self-healing and alerting.
#[derive(Debug)]
pub(super) struct MonitoringDeps<'a> {
    pub(super) config: &'a Config,
    pub(super) records: &'a Records,
    pub(super) nodes: &'a Arc<Nodes>,
    pub(super) live: &'a LiveTrafficStats,
    pub(super) health: &'a Monitor,
    pub(super) metrics: &'a Arc<Metrics>,
    pub(super) walrus_sites: &'a WalrusSites,
    pub(super) planner: &'a RenewalPlanner,
    pub(super) tls: Option<&'a ServerTls>,
    pub(super) sealer: Sealer,
    pub(super) outbound_client: &'a OutboundClient,
}

/// Starts self-healing and alerting.
///
/// # Errors
/// Database errors.
pub(super) async fn start(
    deps: MonitoringDeps<'_>,
    registry: &mut Registry,
    jobs: &Jobs,
) -> Result<(Cordons, Alerting), StoreError> {
    let MonitoringDeps { config, records, nodes, live, .. } = deps;
    let cordons = Cordons::start(&config.healing, records.store.clone(), jobs).await?;
    let healing_deps = healing::HealingDeps {
        records: records.clone(),
        nodes: Arc::clone(nodes),
        live: live.clone(),
        cordons: cordons.clone(),
    };
    let sub_registry = registry.sub_registry_with_prefix("wcdn_control");
    healing::start(&config.healing, healing_deps, sub_registry, jobs);
    let store = &records.store;
    let backup_monitor = BackupMonitor::new(&config.backup);
    backups::metrics::export(backup_monitor.clone(), store.clone(), sub_registry, jobs);
    master_key::monitor::start(&config.gossip.node, &records.master_key, store, sub_registry, jobs)
        .await;
    let sources = MetricSources {
        store: records.store.clone(),
        nodes: Arc::clone(nodes),
        cordons: cordons.clone(),
        health: deps.health.clone(),
        live: live.clone(),
        metrics: Arc::clone(deps.metrics),
        certificates: deps.tls.map(|tls| tls.certificates.clone()),
        max_frost: config.storing.max_frost_per_day,
        walrus_sites: deps.walrus_sites.clone(),
        planner: deps.planner.clone(),
        backups: backup_monitor,
        has_chain: config.walrus.chain().is_some(),
    };
    let (records, sealer, outbound_client) =
        (records.clone(), deps.sealer, deps.outbound_client.clone());
    let alerting_deps = alerts::AlertingDeps { records, sources, sealer, client: outbound_client };
    Ok((cordons, Alerting::start(&config.alerts, alerting_deps, jobs)))
}
