//! Local lookups in warm vaults, from the on-disk index and the vault replica.
//!
//! They find only files and granted permissions. A missing name may be over its owner's allowance,
//! and a denied key may have just become a member, so both still need a control plane.

use std::sync::Arc;

use bytes::Bytes;
use wcdn_types::{
    Name, NameKey, normalize_nfc,
    pb::edge::v1::{FindNamesRequest, FindNamesResponse, ListWarmChangesResponse},
};

use super::{LookupResponse, NameCache, replica::VaultAccess};
use crate::{config::DiskCache, warm_index::WarmIndex};

impl NameCache {
    /// Adds the index of warm files, if the edge has a disk cache and a control plane.
    pub(crate) fn with_warm_index(mut self, disk: &DiskCache) -> Self {
        if disk.is_enabled() && self.is_control_plane_configured {
            self.warm_index = Some(Arc::new(WarmIndex::new(disk, self.fresh_from())));
        }
        self
    }

    pub(crate) fn warm_index(&self) -> Option<&Arc<WarmIndex>> {
        self.warm_index.as_ref()
    }

    /// Resolves and caches as much of a lookup as this edge can. Returns `None` unless the vault is warm.
    pub(crate) async fn lookup_warm(
        &self,
        request: &FindNamesRequest,
    ) -> Option<Arc<LookupResponse>> {
        let index = self.warm_index()?;
        // Read the position first: whatever is read afterwards is valid at least up to it.
        let applied = self.log.positions.applied();
        if !self.is_fresh(applied) || !request.content_keys.is_empty() {
            return None;
        }
        let VaultAccess { vault, absent_rule_files, reads } =
            self.replicated_access(&request.vault, &request.key_id)?;
        if !index.has_vault(&vault.id) {
            return None;
        }
        let mut names = Vec::new();
        let mut keys = Vec::new();
        for path in &request.paths {
            let key = NameKey::of_file(&vault.id, &normalize_nfc(path));
            // A cached entry can be ahead of the log, or a pending version that is known to be gone.
            if self.files.find(&key).is_some_and(|cached| self.is_fresh(cached.at)) {
                continue;
            }
            if absent_rule_files.contains(path) {
                names.push(Name { key, leads_to: None }.to_wire());
            } else {
                keys.push(key);
            }
        }
        names.extend(index.find_names(keys).await);
        // The paths are omitted, because this result must not count as the recheck of a 404.
        let request = FindNamesRequest {
            vault: request.vault.clone(),
            key_id: request.key_id.clone(),
            ..Default::default()
        };
        let response = FindNamesResponse {
            position: Some(applied.into()),
            vault: Some(vault),
            names,
            reads: reads.filter(|access| access.reads),
            ..Default::default()
        };
        let response = LookupResponse::new(request, response)?;
        if !self.is_response_current(&response) {
            return None;
        }
        self.cache_response(&response);
        Some(Arc::new(response))
    }

    /// Returns a page of the index for a peer.
    pub(crate) async fn export_warm_index(&self, after: Bytes) -> Option<ListWarmChangesResponse> {
        let applied = self.log.positions.applied();
        let index = self.warm_index().filter(|_| self.is_fresh(applied))?;
        index.export_page(after, applied).await
    }
}
