//! Keeps the host table and its certificates in sync with the control plane.

use std::{
    sync::{Arc, atomic::Ordering::Release},
    time::Duration,
};

use tokio::{sync::Notify, task::spawn_blocking, time::timeout};
use wcdn_daemon::tls::parse_certified_key;
use wcdn_types::{
    Backoff, Jitter,
    pb::edge::v1::{
        CustomHost, GetCertificatesRequest, HostCertificate, ListHostsRequest, ListHostsResponse,
    },
};

use super::{
    CallError, Hosting,
    hosts::{DomainCertificate, HostTable},
    store::{Kind, Store},
};

/// Interval between refreshes when no change is announced.
const REFRESH_INTERVAL: Duration = Duration::from_secs(60);

/// Backoff after a failed refresh.
const BACKOFF: Backoff =
    Backoff::new(Duration::from_millis(250), REFRESH_INTERVAL).with_jitter(Jitter::Half);

/// The control plane's limit for one `GetCertificates` call.
const MAX_CERTIFICATES_PER_CALL: usize = 50;

/// The key of the host list in the store.
pub(super) const HOST_LIST_KEY: &str = "hosts";

impl Hosting {
    /// Refreshes the host table periodically and whenever `changed` is notified. Never returns.
    pub(crate) async fn keep_hosts_fresh(&self, changed: &Notify) {
        let (mut delay, mut backoff) = (REFRESH_INTERVAL, BACKOFF);
        loop {
            // The start of a session also notifies, which triggers the first refresh.
            let _was_notified = timeout(delay, changed.notified()).await.is_ok();
            (delay, backoff) = match self.refresh_hosts().await {
                Ok(()) | Err(CallError::Unimplemented) => {
                    self.is_synced.store(true, Release);
                    (REFRESH_INTERVAL, BACKOFF)
                }
                Err(CallError::NotConnected) => (REFRESH_INTERVAL, BACKOFF),
                Err(error @ CallError::Failed(_)) => {
                    tracing::warn!(%error, "cannot refresh the host names and certificates of sites; retrying");
                    (backoff.next_delay(), backoff)
                }
            };
        }
    }

    /// Fetches the host list and any new certificates. If a certificate cannot be fetched, the list still takes effect,
    /// and its domain keeps the previous certificate.
    pub(super) async fn refresh_hosts(&self) -> Result<(), CallError> {
        let previous = self.hosts.load_full();
        let request = ListHostsRequest { version: previous.version.clone() };
        let list = self.api()?.list_hosts(request).await?;
        if !previous.version.is_empty() && list.version == previous.version {
            return Ok(());
        }
        let mut table = build_table(&list, |host| previous.certificate(host).cloned());
        let outdated: Vec<String> = outdated_hosts(&list, &table).cloned().collect();
        let fetched = self.fetch_certificates(&outdated, &mut table).await;
        if outdated_hosts(&list, &table).next().is_none() {
            table.version = list.version.clone();
        }
        let has_never_had_sites = previous.is_empty() && table.is_empty();
        self.hosts.store(Arc::new(table));
        if !has_never_had_sites {
            let store = self.store.clone();
            run_blocking(move || save(&store, &list)).await?;
        }
        fetched
    }

    async fn fetch_certificates(
        &self,
        hosts: &[String],
        table: &mut HostTable,
    ) -> Result<(), CallError> {
        // Syncing thousands of files one by one would delay a new edge.
        let write = if hosts.len() > MAX_CERTIFICATES_PER_CALL {
            Store::write_unsynced
        } else {
            Store::write
        };
        for hosts in hosts.chunks(MAX_CERTIFICATES_PER_CALL) {
            let request = GetCertificatesRequest { hosts: hosts.to_vec() };
            let fetched = self.api()?.get_certificates(request).await?.certificates;
            let store = self.store.clone();
            let parse_and_save = move |fetched: HostCertificate| {
                let certificate = parse_certificate(&fetched)?;
                write(&store, Kind::Certificates, &fetched.host, &fetched);
                Some((fetched.host, certificate))
            };
            let parsed: Vec<(String, DomainCertificate)> =
                run_blocking(|| fetched.into_iter().filter_map(parse_and_save).collect()).await?;
            for (host, certificate) in parsed {
                table.custom_domains.entry(host).and_modify(|slot| *slot = Some(certificate));
            }
        }
        Ok(())
    }
}

/// Loads the table that the previous run saved. Blocks on disk I/O.
pub(super) fn restore(store: &Store) -> HostTable {
    let list: ListHostsResponse = store.read(Kind::Hosts, HOST_LIST_KEY).unwrap_or_default();
    build_table(&list, |host| parse_certificate(&store.read(Kind::Certificates, host)?))
}

/// Saves the host list, and deletes the private keys that it no longer needs.
pub(super) fn save(store: &Store, list: &ListHostsResponse) {
    store.write(Kind::Hosts, HOST_LIST_KEY, list);
    store.trim(Kind::Certificates, 0, hosts_with_certificates(list).map(|custom| &custom.host));
}

/// Builds a table without a version. `known_certificate` returns the certificate that this node has for a host.
pub(super) fn build_table(
    list: &ListHostsResponse,
    known_certificate: impl Fn(&str) -> Option<DomainCertificate>,
) -> HostTable {
    let entry = |CustomHost { host, certificate_id, .. }: &CustomHost| {
        let certificate = if certificate_id.is_empty() { None } else { known_certificate(host) };
        (host.clone(), certificate)
    };
    let walrus_hosts = list.hosts.iter().filter(|custom| custom.walrus_site);
    HostTable {
        sites_domain: list.sites_domain.clone(),
        custom_domains: list.hosts.iter().map(entry).collect(),
        walrus_sites_domain: list.walrus_sites_domain.clone(),
        walrus_custom_domains: walrus_hosts.map(|custom| custom.host.clone()).collect(),
        inactive_hosts: list.inactive_hosts.iter().cloned().collect(),
        own_hosts: match list.has_own_hosts {
            true => list.own_hosts.clone(),
            false => vec![list.sites_domain.clone()],
        },
        ..HostTable::default()
    }
}

fn hosts_with_certificates(list: &ListHostsResponse) -> impl Iterator<Item = &CustomHost> {
    list.hosts.iter().filter(|custom| !custom.certificate_id.is_empty())
}

/// Iterates over the hosts for which `table` lacks the listed certificate.
fn outdated_hosts<'a>(
    list: &'a ListHostsResponse,
    table: &'a HostTable,
) -> impl Iterator<Item = &'a String> {
    let is_outdated = |custom: &&CustomHost| {
        table.certificate(&custom.host).is_none_or(|known| *known.id != custom.certificate_id)
    };
    hosts_with_certificates(list).filter(is_outdated).map(|custom| &custom.host)
}

pub(super) fn parse_certificate(certificate: &HostCertificate) -> Option<DomainCertificate> {
    let HostCertificate { host, certificate_id, certificate_pem, key_pem } = certificate;
    match parse_certified_key(certificate_pem, key_pem) {
        Ok(key) => Some(DomainCertificate { id: certificate_id.as_str().into(), key }),
        Err(error) => {
            tracing::warn!(host, %error, "cannot use the certificate of a custom domain");
            None
        }
    }
}

async fn run_blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, CallError> {
    spawn_blocking(work).await.map_err(|error| CallError::Failed(error.to_string()))
}
