//! Copying the host list to a new edge, and deciding when that edge has its sites.

use std::sync::atomic::Ordering::Release;

use bytes::Bytes;
use wcdn_types::{
    Position,
    pb::edge::v1::{HostCertificate, ListHostsResponse},
};

use super::Hosting;
use crate::names::NameCache;

/// The state that replication shares with transfers between edges.
#[derive(Debug, Default)]
pub(super) struct LoadProgress {
    /// Number of routes that lacked a manifest after the last pass.
    pub(super) incomplete_routes: u64,
    pub(super) copied: Option<CopiedRoutes>,
}

/// A peer's complete set of routes, whose manifests must be loaded.
#[derive(Debug, Clone, Copy)]
pub(super) struct CopiedRoutes {
    pub(super) at: Position,
    /// Number of them for which the peer had no manifest either.
    pub(super) incomplete: u64,
}

impl Hosting {
    /// Returns whether this edge has loaded the host list, routes and manifests, from any source.
    pub(crate) fn has_sites(&self, names: &NameCache) -> bool {
        if !self.hosts.load().is_empty() {
            return names.has_loaded_sites();
        }
        // An empty host list is not saved, so a restarted edge has only its routes to go by.
        self.has_synced_hosts() || (names.has_loaded_sites() && !names.has_had_session())
    }

    pub(crate) fn incomplete_routes(&self) -> u64 {
        self.progress.lock().incomplete_routes
    }

    /// Reads the host list and its certificates. Returns `None` if the list is not saved. Blocks on disk I/O.
    pub(crate) fn export_hosts(&self) -> Option<(ListHostsResponse, Vec<HostCertificate>)> {
        if self.hosts.load().is_empty() {
            return Some(Default::default());
        }
        let list = self.saved_hosts.list()?;
        let certificates =
            list.hosts.iter().filter_map(|it| self.saved_hosts.certificate(&it.host)).collect();
        Some((list, certificates))
    }

    /// Applies and saves a peer's host list without its version, so that the next refresh replaces it. Blocks on disk I/O.
    pub(crate) fn import_hosts(&self, list: ListHostsResponse, certificates: Vec<HostCertificate>) {
        self.apply_hosts(ListHostsResponse { version: Bytes::new(), ..list }, certificates);
        // The replica retries and reports a failed save.
        drop(self.saved_hosts.flush());
        self.is_synced.store(true, Release);
    }

    /// Makes the routes that were imported at `at` count as loaded once at most `incomplete` of them lack a manifest.
    pub(crate) fn load_copied_routes(&self, names: &NameCache, at: Position, incomplete: u64) {
        self.progress.lock().copied = Some(CopiedRoutes { at, incomplete });
        names.route_work_queued().notify_one();
    }
}
