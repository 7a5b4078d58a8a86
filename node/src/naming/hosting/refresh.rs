//! Keeps the host table and its certificates in sync with the control plane.

use std::{
    collections::HashMap,
    sync::{Arc, atomic::Ordering::Release},
    time::Duration,
};

use tokio::{sync::Notify, task::spawn_blocking};
use wcdn_daemon::tls::parse_certified_key;
use wcdn_types::{
    Backoff, Jitter,
    pb::edge::v1::{
        CustomHost, GetCertificatesRequest, HostCertificate, ListHostsRequest, ListHostsResponse,
    },
};

use super::{
    CallError, Hosting,
    hosts::{DomainCertificate, HostTable, VaultHost},
    saved_hosts::SavedHosts,
};
use crate::{
    names::NameCache,
    replication::{Progress, Replica, Schedule, SyncError},
    storage_health::WriteError,
};

/// The control plane's limit for one `GetCertificates` call.
const MAX_CERTIFICATES_PER_CALL: usize = 50;

/// The replica of the host list and its certificates.
#[derive(Debug)]
pub(crate) struct HostReplica {
    hosting: Arc<Hosting>,
    names: Arc<NameCache>,
    /// Whether a control plane has sent the list, or is too old to have one.
    has_list: bool,
}

impl Replica for HostReplica {
    const NAME: &'static str = "site hosts";
    const SCHEDULE: Schedule = Schedule {
        min_interval: Duration::ZERO,
        idle_interval: Duration::from_secs(60),
        backoff: Backoff::new(Duration::from_millis(250), Duration::from_secs(60))
            .with_jitter(Jitter::Half),
        pull_needs_disk: false,
    };

    fn changed(&self) -> &Notify {
        self.names.site_hosts_changed()
    }

    async fn pull(&mut self) -> Result<Progress, SyncError> {
        match self.refresh().await {
            Ok(()) | Err(CallError::Unimplemented) => self.has_list = true,
            Err(error) => return Err(error.into()),
        }
        Ok(Progress::Current)
    }

    async fn save(&mut self) -> Result<(), WriteError> {
        let hosting = Arc::clone(&self.hosting);
        // The task fails only when the runtime shuts down.
        let saved = spawn_blocking(move || hosting.saved_hosts.flush()).await.unwrap_or(Ok(()));
        // Readiness waits for the attempt, so that a ready edge with a working disk has its hosts after a crash.
        self.hosting.is_synced.fetch_or(self.has_list, Release);
        saved
    }
}

impl HostReplica {
    pub(crate) fn new(hosting: Arc<Hosting>, names: Arc<NameCache>) -> Self {
        Self { hosting, names, has_list: false }
    }

    /// Fetches the host list and any new certificates. If a certificate cannot be fetched, the list still takes effect,
    /// and its domain keeps the previous certificate.
    async fn refresh(&self) -> Result<(), CallError> {
        let previous = self.hosting.hosts.load_full();
        let request = ListHostsRequest { version: previous.version.clone() };
        let list = self.hosting.api()?.list_hosts(request).await?;
        if !previous.version.is_empty() && list.version == previous.version {
            return Ok(());
        }
        let outdated: Vec<String> = outdated_hosts(&list, &previous).cloned().collect();
        let mut certificates = Vec::new();
        let fetched = self.fetch_certificates(&outdated, &mut certificates).await;
        let hosting = Arc::clone(&self.hosting);
        let applying = spawn_blocking(move || hosting.apply_hosts(list, certificates));
        applying.await.map_err(|error| CallError::Failed(error.to_string()))?;
        fetched
    }

    async fn fetch_certificates(
        &self,
        hosts: &[String],
        fetched: &mut Vec<HostCertificate>,
    ) -> Result<(), CallError> {
        for hosts in hosts.chunks(MAX_CERTIFICATES_PER_CALL) {
            let request = GetCertificatesRequest { hosts: hosts.to_vec() };
            fetched.extend(self.hosting.api()?.get_certificates(request).await?.certificates);
        }
        Ok(())
    }
}

impl Hosting {
    /// Replaces the host table, and queues the change for saving. Call it on a blocking thread.
    pub(super) fn apply_hosts(
        &self,
        list: ListHostsResponse,
        mut certificates: Vec<HostCertificate>,
    ) {
        let previous = self.hosts.load_full();
        let parse = |it: &HostCertificate| Some((it.host.clone(), parse_certificate(it)?));
        let parsed: HashMap<_, _> = certificates.iter().filter_map(parse).collect();
        // An unusable certificate must not replace the saved one.
        certificates.retain(|it| parsed.contains_key(&it.host));
        let mut table =
            build_table(&list, |host| parsed.get(host).or(previous.certificate(host)).cloned());
        if outdated_hosts(&list, &table).next().is_none() {
            table.version = list.version.clone();
        }
        let has_never_had_sites = previous.is_empty() && table.is_empty();
        self.hosts.store(Arc::new(table));
        if !has_never_had_sites {
            self.saved_hosts.stage(list, certificates);
        }
    }
}

/// Loads the table that the previous run saved. Blocks on disk I/O.
pub(super) fn restore(saved: &SavedHosts) -> HostTable {
    let list = saved.list().unwrap_or_default();
    build_table(&list, |host| parse_certificate(&saved.certificate(host)?))
}

/// Builds a table without a version. `known_certificate` returns the certificate that this node has for a host.
fn build_table(
    list: &ListHostsResponse,
    known_certificate: impl Fn(&str) -> Option<DomainCertificate>,
) -> HostTable {
    let entry = |CustomHost { host, certificate_id, .. }: &CustomHost| {
        let certificate = if certificate_id.is_empty() { None } else { known_certificate(host) };
        (host.clone(), certificate)
    };
    let walrus_hosts = list.hosts.iter().filter(|custom| custom.walrus_site);
    let vault_hosts = list.hosts.iter().filter(|custom| !custom.vault_id.is_empty());
    let vault_entry = |CustomHost { host, vault_id, .. }: &CustomHost| {
        (host.clone(), Arc::new(VaultHost::new(host, vault_id)))
    };
    HostTable {
        sites_domain: list.sites_domain.clone(),
        custom_domains: list.hosts.iter().map(entry).collect(),
        walrus_sites_domain: list.walrus_sites_domain.clone(),
        walrus_custom_domains: walrus_hosts.map(|custom| custom.host.clone()).collect(),
        vault_domains: vault_hosts.map(vault_entry).collect(),
        inactive_hosts: list.inactive_hosts.iter().cloned().collect(),
        own_hosts: match list.has_own_hosts {
            true => list.own_hosts.clone(),
            false => vec![list.sites_domain.clone()],
        },
        ..HostTable::default()
    }
}

/// Iterates over the hosts for which `table` lacks the listed certificate.
fn outdated_hosts<'a>(
    list: &'a ListHostsResponse,
    table: &'a HostTable,
) -> impl Iterator<Item = &'a String> {
    let is_outdated = |custom: &&CustomHost| {
        table.certificate(&custom.host).is_none_or(|known| *known.id != custom.certificate_id)
    };
    let certified = list.hosts.iter().filter(|custom| !custom.certificate_id.is_empty());
    certified.filter(is_outdated).map(|custom| &custom.host)
}

fn parse_certificate(certificate: &HostCertificate) -> Option<DomainCertificate> {
    let HostCertificate { host, certificate_id, certificate_pem, key_pem } = certificate;
    match parse_certified_key(certificate_pem, key_pem) {
        Ok(key) => Some(DomainCertificate { id: certificate_id.as_str().into(), key }),
        Err(error) => {
            tracing::warn!(host, %error, "cannot use the certificate of a custom domain");
            None
        }
    }
}
