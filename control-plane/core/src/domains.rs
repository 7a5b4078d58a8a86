//! Custom domains: proof of ownership by DNS, and certificates by ACME or upload.
//!
//! One background job checks each domain when it is due, and orders its certificate. All state is in the database,
//! including pending challenges, so any control plane can answer edges or take over the job.

mod acme;
mod certificate;
mod dns;
pub mod edges;
mod host;
mod job;
pub mod ops;
mod schedule;

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use tokio_rustls::rustls::RootCertStore;
use wcdn_config::{Config, Sites, is_host_name};
use wcdn_daemon::config::Problems;
use wcdn_proto::{site::is_within, walrus_site::WalrusSiteName};
use wcdn_store::{
    Store, StoreError,
    domains::{
        change::Updater,
        model::{Domain, parse_walrus_site_id},
    },
    now_ms,
    sealing::Sealer,
};
use wcdn_walrus::BaseUrl;

use self::{dns::DnsChecker, job::DomainJob, schedule::Schedule};
use crate::{
    fleet::{Nodes, urls::BaseUrls},
    jobs::Jobs,
};

/// The settings and clients that domain operations share with the background job. Clones share them.
#[derive(Debug, Clone)]
pub struct DomainManager {
    config: Arc<Sites>,
    /// The value of `walrus_sites.domain`.
    walrus_sites_domain: Arc<str>,
    /// The host name of `s3.public_url`.
    s3_host: Option<String>,
    store: Store,
    sealer: Sealer,
    nodes: Arc<Nodes>,
    dns: Arc<DnsChecker>,
    /// The CA certificates that verify the ACME server; `None` for the public ones.
    acme_roots: Option<Arc<RootCertStore>>,
}

impl DomainManager {
    pub(crate) fn sites_config(&self) -> &Sites {
        &self.config
    }

    /// Creates the manager.
    ///
    /// # Errors
    /// See [`load_acme_roots`].
    pub fn new(
        config: &Config,
        store: Store,
        sealer: Sealer,
        nodes: Arc<Nodes>,
    ) -> Result<Self, Problems> {
        Ok(Self {
            config: Arc::new(config.sites.clone()),
            walrus_sites_domain: config.walrus_sites.domain.as_str().into(),
            s3_host: config.s3.public_host(),
            store,
            sealer,
            nodes,
            dns: Arc::new(DnsChecker::new(&config.sites.dns_servers)),
            acme_roots: load_acme_roots(&config.sites)?,
        })
    }

    /// Adds the jobs that check domains and order certificates. They run on one control plane at a time.
    pub fn add_jobs(&self, jobs: &Jobs) {
        let manager = self.clone();
        jobs.add_singleton("domains", move |fence, leased| {
            DomainJob::new(manager.clone(), fence).add_to(leased);
        });
    }

    /// Returns the deployment's own host names, as far as it knows them.
    pub(crate) fn own_hosts(&self) -> BTreeSet<String> {
        let mut hosts = self.edge_hosts();
        hosts.extend(self.config.reserved_hosts.iter().cloned().chain(self.s3_host.clone()));
        hosts
    }

    /// Returns the host names or IP addresses in `cdn.public_url` and in the edges' own URLs.
    fn edge_hosts(&self) -> BTreeSet<String> {
        let urls =
            self.nodes.viewer_urls().into_iter().filter_map(|url| url.parse::<BaseUrl>().ok());
        urls.map(|url| url.host().to_ascii_lowercase()).collect()
    }

    /// Returns whether a site with this name would have one of the deployment's own host names, or be a parent of one.
    pub(crate) fn collides_with_own_host(&self, site: &str) -> bool {
        let (host, mut own) = (format!("{site}.{}", self.config.domain), self.own_hosts());
        own.insert(self.walrus_sites_domain.to_string());
        own.iter().any(|own| is_within(own, &host))
    }

    fn schedule(&self) -> Schedule<'_> {
        Schedule { config: &self.config, sealer: &self.sealer, now_ms: now_ms() }
    }

    /// Returns the CNAME target for a claim, or `None` if the deployment has no suitable host name.
    fn cname_target(&self, claim: &Domain) -> Option<String> {
        let (label, domain) = match parse_walrus_site_id(&claim.site) {
            Some(id) => (WalrusSiteName::Object(id).subdomain(), &*self.walrus_sites_domain),
            None if !claim.serves_vault() => (claim.site.clone(), self.config.domain.as_str()),
            None if self.config.domain.is_empty() => return self.public_host(),
            // Any label matches the wildcard record of sites. The ID is used because a vault can be renamed.
            None => (claim.vault.replace('_', "-"), self.config.domain.as_str()),
        };
        (!domain.is_empty()).then(|| format!("{label}.{domain}"))
    }

    /// Returns the host name in the URL that viewers are given, unless it is an IP address.
    fn public_host(&self) -> Option<String> {
        let url: BaseUrl = BaseUrls::of(&self.nodes).preferred("")?.parse().ok()?;
        Some(url.host().to_ascii_lowercase()).filter(|host| is_host_name(host))
    }

    /// Returns whether the API's URLs may use a vault's domain. They would fail before its DNS records and certificate are in
    /// place, and signed URLs could leak once the records point elsewhere.
    fn is_reachable(&self, claim: &Domain) -> bool {
        let needs_certificate = self.config.url_scheme.as_str() == "https";
        // The result stands until the next check, so the certificate must outlast it.
        let valid_until_ms = claim.certificate.as_ref().map_or(0, |it| it.expires_at_ms);
        let remaining = Duration::from_millis(valid_until_ms.saturating_sub(now_ms()));
        let has_certificate = remaining > self.config.check_interval.duration();
        // Without a CNAME target, no record is checked.
        let is_routed = claim.status.was_routed && !claim.status.routing.found.is_empty();
        claim.serves_vault()
            && claim.is_verified
            && is_routed
            && claim.dns_failure().is_none()
            && (has_certificate || !needs_certificate)
    }

    /// Changes the stored state of a claim, and schedules its next check. Returns `None` if it was removed.
    async fn update(
        &self,
        domain: &Domain,
        updater: Updater<'_>,
        change: impl FnOnce(&mut Domain) + Send,
    ) -> Result<Option<Domain>, StoreError> {
        let change = Box::new(|current: &mut Domain| {
            change(current);
            self.schedule().apply(current);
            current.is_reachable = self.is_reachable(current);
        });
        let store = &self.store;
        store.update_domain(&domain.vault, &domain.host, updater, change).await
    }

    /// Checks a claim's DNS records, and verifies the claim if its TXT record exists.
    async fn check_dns(
        &self,
        domain: &Domain,
        updater: Updater<'_>,
    ) -> Result<Option<Domain>, StoreError> {
        let (target, edges) = (self.cname_target(domain), self.edge_hosts());
        let (ownership, routing) =
            Box::pin(self.dns.check(domain, target.as_deref(), &edges)).await;
        self.update(domain, updater, |current| {
            // The token changes if the host name moves to another site during the check.
            if current.token != domain.token {
                return;
            }
            let (status, now) = (&mut current.status, now_ms());
            let is_first = status.checked_at_ms == 0;
            status.ownership.update(ownership, is_first, now);
            // A vault's target can be unknown while no edge is connected, which says nothing about its records.
            if target.is_some() || !domain.serves_vault() {
                status.routing.update(routing, is_first, now);
            }
            if status.ownership.is_confirmed() && !current.is_verified {
                (current.is_verified, status.verified_at_ms) = (true, now);
                status.dns_problem_since_ms = 0;
            }
            status.checked_at_ms = now;
            status.summarize_dns();
        })
        .await
    }
}

/// Reads `sites.acme.ca_file`, if it is set.
///
/// # Errors
/// Fails if the file is unreadable or contains no valid certificate.
pub fn load_acme_roots(config: &Sites) -> Result<Option<Arc<RootCertStore>>, Problems> {
    let roots = config.acme.ca_file.as_deref().map(wcdn_acme::http::load_roots).transpose();
    roots.map(|roots| roots.map(Arc::new)).map_err(|error| {
        let mut problems = Problems::default();
        problems.push("sites.acme.ca_file", format!("cannot be used: {error}"));
        problems
    })
}
