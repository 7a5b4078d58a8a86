//! Name lookups between the edges of a region, while no control plane responds.

use std::sync::Arc;

use wcdn_types::{
    Name, NameKey, Position, normalize_nfc,
    pb::edge::v1::{FindNamesRequest, FindNamesResponse},
};

use super::{LookupResponse, NameCache, VaultSettings};

impl NameCache {
    /// Responds to a peer's lookup with the cached part of the result. Content keys and permissions of API keys are not shared.
    pub(crate) fn respond_to_peer(&self, request: &FindNamesRequest) -> Option<FindNamesResponse> {
        // Read the position first: entries read afterwards are valid at least up to it.
        let applied = self.log.positions.applied();
        let vault = self.known_vault(&request.vault).filter(|_| self.is_fresh(applied))?;
        let paths =
            request.paths.iter().map(|path| NameKey::of_file(vault.id(), &normalize_nfc(path)));
        let cached = |key: NameKey| {
            let file = self.files.find(&key).filter(|entry| self.is_fresh(entry.at))?.leads_to;
            Some(file.map_or_else(|| Name { key, leads_to: None }.to_wire(), |it| it.to_wire(key)))
        };
        let keys = paths.chain([NameKey::of_version(&request.file, request.version)]);
        Some(FindNamesResponse {
            position: Some(applied.into()),
            vault: Some(vault.as_wire().clone()),
            names: keys.filter_map(cached).collect(),
            ..FindNamesResponse::default()
        })
    }

    /// Returns a peer's response, unless a known event supersedes it or it adds nothing to the cache.
    pub(crate) fn accept_from_peer(
        &self,
        request: &FindNamesRequest,
        mut response: FindNamesResponse,
    ) -> Option<LookupResponse> {
        // An edge without saved state does not know what it confirmed before it restarted.
        if !self.log.positions.trusts_caches() || response.vault.is_none() {
            return None;
        }
        let known = self.log.positions.known();
        let position = Position::from(response.position);
        // A peer in another epoch may follow an unrelated log.
        if position.epoch != known.epoch {
            return None;
        }
        // The cap lets every later event replace the result.
        let at = position.min(known);
        (response.position, response.reads) = (Some(at.into()), None);
        response.content_keys.clear();
        let response = LookupResponse::new(request.clone(), response)?;
        let is_missing =
            |key: NameKey| self.files.find(&key).is_none_or(|it| !self.is_fresh(it.at));
        let is_useful = self.known_vault(&request.vault).is_none()
            || response.entries().any(|(key, _)| is_missing(key));
        (is_useful && self.is_response_current(&response)).then_some(response)
    }

    fn known_vault(&self, name: &str) -> Option<Arc<VaultSettings>> {
        self.cached_vault(name).or_else(|| self.replicated_vault(name))
    }
}
