//! The list of a control plane's background jobs. They start once all components are built.

use std::{sync::Arc, time::Duration};

use futures_util::FutureExt as _;
use prometheus_client::registry::Registry;
use tokio::task::spawn_blocking;
use wcdn_config::Config;
use wcdn_core::{
    alerts::MetricSources,
    analytics,
    background::{BackgroundTasks, prune},
    backups::{self, BackupMonitor},
    fleet::healing::{self, HealingDeps},
    follows,
    jobs::{Job, JobError, Jobs},
    keep_warm, master_key,
    records::Records,
    renewal::export_expiry_losses,
    s3,
    services::Services,
    sites::manifest_job,
    uploads::{self, health::UploadMonitor},
    vaults,
};
use wcdn_daemon::{
    tls::{Certificates, Reloaded},
    with_causes,
};
use wcdn_proto::Backoff;
use wcdn_store::{Store, StoreError};

/// Interval between checks of the certificate files for changes.
const CERTIFICATE_RELOAD_INTERVAL: Duration = Duration::from_secs(10);

/// Delay after a failed index build, which may have scanned a large table.
const INDEX_BUILD_DELAY: Duration = Duration::from_secs(60);

/// Starts every job.
///
/// # Errors
/// Database errors.
pub(super) async fn start(
    config: &Config,
    services: &Services,
    certificates: Option<&Certificates>,
    registry: &mut Registry,
) -> Result<(), StoreError> {
    let Services { jobs, records, nodes, health, committees, metrics, .. } = services;
    let Records { store, log, master_key, .. } = records;

    // The event log and the edges.
    log.add_jobs(store, jobs);
    log.add_id_indexer(store, jobs);
    keep_warm::add_jobs(store, log, jobs);
    background_tasks(services).add_jobs(jobs);
    if let Some(gossip) = &nodes.gossip {
        gossip.add_jobs(&nodes.tracker, jobs);
    }
    services.cordons.add_jobs(jobs);
    services.region_drains.add_jobs(jobs);

    // Walrus, and the files on it.
    health.add_jobs(&config.health, jobs);
    committees.add_jobs(store, jobs);
    services.planner.wallets().add_jobs(config, jobs);
    services.publishing.add_jobs(jobs);
    services.intake.add_jobs(jobs);
    services.importer.add_jobs(jobs);
    follows::add_jobs(store, &services.importer, committees, jobs);
    services.block_matcher.add_jobs(jobs);
    s3::expiry::add_jobs(&services.s3, jobs);

    // Sites.
    services.domains.add_jobs(jobs);
    manifest_job::add_jobs(store, jobs);
    services.walrus_sites.add_jobs(config, committees, health, jobs);

    // The database and the keys.
    add_index_build(store, jobs);
    prune::add_jobs(config, records, metrics, jobs);
    vaults::upgrade::add_jobs(store, jobs);
    master_key.add_jobs(store, jobs);
    wcdn_backup::job::add_jobs(config, store, master_key, jobs).await?;
    if let Some(certificates) = certificates {
        let reload = Job::new("reload-certificate", certificates.clone(), |it| reload(it).boxed());
        jobs.add(reload.every(CERTIFICATE_RELOAD_INTERVAL));
    }

    // Monitoring.
    export_expiry_losses(store.clone(), registry.sub_registry_with_prefix("wcdn"), jobs);
    let registry = registry.sub_registry_with_prefix("wcdn_control");
    healing::add_jobs(&config.healing, healing_deps(services), registry, jobs);
    backups::metrics::export(BackupMonitor::new(&config.backup), store.clone(), registry, jobs);
    master_key::monitor::add_jobs(&config.gossip.node, master_key, store, registry, jobs).await;
    uploads::health::add_jobs(metrics, store, jobs);
    analytics::add_jobs(store, &config.analytics, jobs);
    services.webhook_sender.add_jobs(store, jobs);
    services.alerting.add_jobs(metric_sources(config, services, certificates), jobs);
    jobs.add_reporting();
    jobs.register_metrics(registry);
    Ok(())
}

fn add_index_build(store: &Store, jobs: &Jobs) {
    if store.is_shared() {
        let job = Job::new("build-indexes", store.clone(), |store| store.build_indexes().boxed());
        jobs.add(
            job.retry(Backoff::new(INDEX_BUILD_DELAY, INDEX_BUILD_DELAY)).without_time_limit(),
        );
    }
}

/// Loads a changed certificate. After a failure, the previous one stays in use.
async fn reload(certificates: &Certificates) -> Result<(), JobError> {
    let certificates = certificates.clone();
    let reloaded = spawn_blocking(move || certificates.reload()).await?.map_err(|error| {
        format!("cannot reload the certificate; keeping the previous one: {}", with_causes(&error))
    })?;
    if let Reloaded::Changed = reloaded {
        tracing::info!("certificate reloaded");
    }
    Ok(())
}

fn background_tasks(services: &Services) -> BackgroundTasks {
    BackgroundTasks {
        records: services.records.clone(),
        access: Arc::clone(&services.access),
        nodes: Arc::clone(&services.nodes),
        metrics: Arc::clone(&services.metrics),
    }
}

fn healing_deps(services: &Services) -> HealingDeps {
    HealingDeps {
        records: services.records.clone(),
        nodes: Arc::clone(&services.nodes),
        live: services.live_traffic.clone(),
        cordons: services.cordons.clone(),
    }
}

fn metric_sources(
    config: &Config,
    services: &Services,
    certificates: Option<&Certificates>,
) -> MetricSources {
    MetricSources {
        store: services.records.store.clone(),
        nodes: Arc::clone(&services.nodes),
        cordons: services.cordons.clone(),
        health: services.health.clone(),
        live: services.live_traffic.clone(),
        metrics: Arc::clone(&services.metrics),
        certificates: certificates.cloned(),
        max_frost: config.storing.max_frost_per_day,
        walrus_sites: services.walrus_sites.clone(),
        planner: services.planner.clone(),
        backups: BackupMonitor::new(&config.backup),
        uploads: UploadMonitor::new(&config.storing),
        master_key: services.records.master_key.clone(),
        jobs: services.jobs.clone(),
        has_chain: config.walrus.chain().is_some(),
    }
}
