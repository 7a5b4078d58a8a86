//! State for sites that are served on their own host names.
//!
//! - `api`: the control plane calls that load this state
//! - `store`: copies on disk, for a restart without a control plane
//! - `hosts`: the table of host names that belong to sites and vaults
//! - `refresh`, `saved_hosts`: updates of that table, in memory and on disk
//! - `replicate`, `metrics`: loading every site in advance, and whether that is complete
//! - `transfer`: copying the host list to a new edge
//! - `tls`: certificate selection by SNI
//! - `manifest`, `manifests`: the files and rules of a deploy, and their cache
//! - `walrus_manifest`, `walrus_file`, `walrus_headers`: the files and rules of a Walrus Site
//!
//! The route from a host name to its manifests is stored in [`names`](crate::names), where events replace it.

mod api;
mod asset_quilts;
mod hosts;
mod manifest;
mod manifests;
mod metrics;
mod refresh;
mod replicate;
mod saved_hosts;
mod store;
#[cfg(test)]
mod tests;
mod tls;
mod transfer;
mod walrus_file;
mod walrus_headers;
mod walrus_manifest;

use std::sync::{
    Arc, OnceLock,
    atomic::{AtomicBool, Ordering::Acquire},
};

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use wcdn_daemon::{fair::OwnerKey, tls::Certificates};
use wcdn_types::pb::edge::v1::{FindChallengeRequest, WalrusSiteFreshness};

pub(crate) use self::{
    api::{CallError, CallFuture, HostingApi, ManifestStream},
    hosts::{SiteHost, TenantHost, VaultHost},
    manifest::Manifest,
    manifests::ManifestError,
    metrics::SitesReadyGauge,
    refresh::HostReplica,
    replicate::SiteReplica,
    walrus_file::{FileSource, HashCheck, WalrusFile},
    walrus_headers::{WalrusHeaders, is_cors_header},
    walrus_manifest::WalrusManifest,
};
use self::{
    hosts::HostTable, manifests::ManifestCache, saved_hosts::SavedHosts, store::Store,
    transfer::LoadProgress,
};
use crate::{clients::Charge, config::Config, secrets::Secrets};

/// The host names, certificates and manifests of sites.
#[derive(Debug)]
pub(crate) struct Hosting {
    hosts: ArcSwap<HostTable>,
    saved_hosts: SavedHosts,
    /// Whether a control plane has sent the host list since this node started.
    is_synced: AtomicBool,
    manifests: Arc<ManifestCache>,
    /// The reason that the last replication pass did not load every site.
    replication_problem: Mutex<Option<&'static str>>,
    progress: Mutex<LoadProgress>,
    store: Store,
    /// The wildcard certificate for the sites domain.
    wildcard_certificate: Option<Certificates>,
    /// The certificate for all other host names.
    default_certificate: Option<Certificates>,
    api: OnceLock<Box<dyn HostingApi>>,
}

impl Hosting {
    /// Restores the host names and certificates that the previous run saved. Blocks on disk I/O.
    pub(crate) fn new(config: &Config, secrets: &Secrets) -> Self {
        let has_control_plane = config.control.is_given();
        let store = Store::new(config.node.state_dir.as_deref().filter(|_| has_control_plane));
        let saved_hosts = SavedHosts::new(store.clone());
        Self {
            hosts: ArcSwap::from_pointee(refresh::restore(&saved_hosts)),
            saved_hosts,
            is_synced: AtomicBool::new(!has_control_plane),
            manifests: Arc::new(ManifestCache::new(config.sites.manifest_bytes(), store.clone())),
            replication_problem: Mutex::default(),
            progress: Mutex::default(),
            store,
            wildcard_certificate: secrets.sites_certificates.clone(),
            default_certificate: secrets.certificates.clone(),
            api: OnceLock::new(),
        }
    }

    /// Sets the client for control planes. Later calls have no effect.
    pub(crate) fn connect(&self, api: impl HostingApi + 'static) {
        self.api.get_or_init(|| Box::new(api));
    }

    /// Returns the site or vault that a request's host selects. `host` is called only if any host selects one.
    pub(crate) fn find_host<'a>(
        &self,
        host: impl FnOnce() -> Option<&'a [u8]>,
    ) -> Option<TenantHost> {
        let hosts = self.hosts.load();
        let host = (!hosts.is_empty()).then(host)??;
        // Any tenant can add a pending domain, which must not take one of the CDN's host names down.
        hosts.find(host).filter(|found| !found.is_unused() || !self.is_own_host(host))
    }

    /// Returns whether a control plane has sent the host list, or none is configured.
    pub(crate) fn has_synced_hosts(&self) -> bool {
        self.is_synced.load(Acquire)
    }

    /// Returns whether this edge cannot tell which host names are sites.
    pub(crate) fn lacks_host_list(&self) -> bool {
        !self.has_synced_hosts() && self.hosts.load().is_empty()
    }

    /// Returns an encoded manifest for a peer, if it is on disk.
    pub(crate) async fn stored_manifest(&self, id: &str) -> Option<Vec<u8>> {
        self.manifests.encoded(id).await
    }

    /// Returns a manifest if it is in memory.
    pub(crate) fn cached_manifest(&self, id: &str) -> Option<Arc<Manifest>> {
        self.manifests.find(id)
    }

    /// Loads a manifest from disk or from a control plane. Concurrent calls share one load, and only that one calls
    /// `pay`.
    ///
    /// # Errors
    /// The outer error is that of `pay`.
    pub(crate) async fn load_manifest<E>(
        &self,
        id: &str,
        owner: OwnerKey,
        is_walrus_site: bool,
        pay: impl FnOnce() -> Result<Charge, E>,
    ) -> Result<Result<Arc<Manifest>, ManifestError>, E> {
        self.manifests.load(id, owner, is_walrus_site, self.api(), pay).await
    }

    /// Returns the response to a custom domain's ACME challenge, if a control plane reports that it is pending.
    pub(crate) async fn find_challenge(&self, host: &str, token: &str) -> Option<String> {
        let request = FindChallengeRequest { host: host.to_owned(), token: token.to_owned() };
        match self.api().ok()?.find_challenge(request).await {
            Ok(response) => Some(response.key_authorization).filter(|body| !body.is_empty()),
            Err(error) => {
                tracing::debug!(host, %error, "cannot look up an ACME challenge");
                None
            }
        }
    }

    /// Asks a control plane whether a Walrus Site has a newer version. Concurrent callers share one call.
    pub(crate) async fn check_walrus_site(&self, manifest: &WalrusManifest) -> WalrusSiteFreshness {
        let check = manifest.version_check();
        let leader = check.lead().await;
        if let Some(freshness) = check.result() {
            return freshness;
        }
        let response = async { self.api()?.check_walrus_site(manifest.check_request()).await };
        let freshness = match response.await {
            Ok(response) => response.freshness(),
            // Older control planes find updates only by polling, so the version in use counts as current.
            Err(CallError::Unimplemented) => WalrusSiteFreshness::Current,
            Err(error) => {
                tracing::debug!(%error, "cannot check the version of a Walrus Site");
                WalrusSiteFreshness::Unspecified
            }
        };
        leader.finish(freshness);
        freshness
    }

    fn api(&self) -> Result<&dyn HostingApi, CallError> {
        self.api.get().map(Box::as_ref).ok_or(CallError::NotConnected)
    }
}
