//! Checking lookup results against events, and caching them.

use std::sync::{Arc, atomic::Ordering::Relaxed};

use wcdn_types::{KeyId, NameKey, Position, site::is_replicated};

use super::{
    CachedVault, LookupResponse, NameCache, NameEntry, VaultSettings, VaultSource,
    read_permission_key, vault_invalidation_keys,
};

impl NameCache {
    /// Returns whether no known event supersedes a lookup result.
    pub(super) fn is_response_current(&self, response: &LookupResponse) -> bool {
        self.is_response_current_except(response, |_| false)
    }

    /// Like [`Self::is_response_current`], but ignores the file names that match `is_exempt`.
    pub(super) fn is_response_current_except(
        &self,
        response: &LookupResponse,
        is_exempt: impl Fn(&NameKey) -> bool,
    ) -> bool {
        let LookupResponse { request, at, vault, .. } = response;
        let key = request.key_id.parse::<KeyId>().ok();
        let keys_of_vault =
            vault.iter().flat_map(|vault| vault_invalidation_keys(&request.vault, vault));
        let key_of_problem = response.problem.map(|_| NameKey::of_vault(&request.vault));
        let mut keys = response
            .entries()
            .map(|(key, _)| key)
            .filter(|key| !is_exempt(key))
            .chain(keys_of_vault)
            .chain(key_of_problem)
            .chain(request.content_keys.iter().map(|id| NameKey::of_content_key(id)));
        *at >= self.fresh_from()
            && response.ids.as_ref().is_none_or(|ids| self.ids.is_current(ids))
            && key.is_none_or(|key| *at >= self.log.keys.changed_at(&key))
            && keys.all(|key| self.files.is_unchanged_since(&key, *at))
    }

    /// Returns whether a lookup result contains a file that was not cached.
    pub(super) fn contains_uncached_file(&self, response: &LookupResponse) -> bool {
        let is_cached = |key: &NameKey| {
            let cached = self.files.find(key);
            cached.is_some_and(|cached| cached.leads_to.is_some() && self.is_fresh(cached.at))
        };
        response.entries().any(|(key, entry)| entry.leads_to.is_some() && !is_cached(&key))
            || response.ids.as_ref().is_some_and(|ids| self.ids.adds_file(ids))
    }

    /// Returns the cached settings of a vault or a site's host name, unless they are stale.
    pub(super) fn cached_vault(&self, name: &str) -> Option<Arc<VaultSettings>> {
        let cached = self.routes.find(name).or_else(|| self.vaults.find(name));
        cached.filter(|cached| cached.at >= self.fresh_from()).map(|cached| cached.vault)
    }

    /// Caches a vault or a route, unless an event or a newer entry supersedes it.
    pub(super) fn insert_vault(
        &self,
        name: &str,
        vault: Arc<VaultSettings>,
        at: Position,
        source: VaultSource,
    ) {
        let keys = vault_invalidation_keys(name, &vault);
        // The check runs under the table's lock, and an event sets its watermark before it removes a vault.
        let is_current = |existing: Option<&CachedVault>| {
            existing.is_none_or(|existing| existing.at <= at)
                && at >= self.fresh_from()
                && keys.iter().all(|key| self.files.is_unchanged_since(key, at))
        };
        let cached = CachedVault { at, keys, vault };
        if is_replicated(name) && self.routes.has_capacity_for(name) {
            self.routes.insert_if(name, cached, source, is_current);
        } else if source == VaultSource::Request {
            self.vaults.insert_if(name.into(), cached, is_current);
        }
    }

    /// Caches a name that did not come from an event, and its headers.
    pub(super) fn insert_file(&self, key: NameKey, entry: NameEntry) {
        if let Some(file) = &entry.leads_to {
            self.certifications.notify(file);
        }
        if let Some(headers) = entry.leads_to.as_ref().and_then(|file| file.headers.as_ref()) {
            self.headers
                .insert_if(headers.digest.clone(), Arc::clone(headers), |cached| cached.is_none());
        }
        self.files.insert_if_current(key, entry);
    }

    /// Removes a vault or a route that did not exist at `at`.
    pub(super) fn remove_vault(&self, name: &str, at: Position) {
        self.routes.remove(name, at);
        if self.vaults.find(name).is_some_and(|cached| cached.at <= at) {
            self.vaults.remove(name);
            self.is_dirty.store(true, Relaxed);
        }
    }

    /// Caches a lookup result, except where newer entries exist.
    pub(crate) fn cache_response(&self, response: &LookupResponse) {
        let LookupResponse { request, at, .. } = response;
        if !request.former_patch.is_empty() {
            return self.cache_current_patch(response);
        }
        if let Some(ids) = &response.ids {
            return self.ids.cache_lookup(ids);
        }
        if let Some(problem) = response.problem {
            return self.cache_problem(&request.vault, problem, *at);
        }
        self.cache_entries(response);
        // Last, because a save that ran in between would clear the flag without the new entries.
        self.is_dirty.store(true, Relaxed);
    }

    fn cache_entries(&self, response: &LookupResponse) {
        let LookupResponse { request, at, vault, .. } = response;
        self.cache_content_keys(response);
        // No event announces that a version now exists, so missing versions are not cached.
        let version = NameKey::of_version(&request.file, request.version);
        for (key, entry) in response.entries() {
            if entry.leads_to.is_some() || key != version {
                self.insert_file(key, entry);
            }
        }
        let Some(vault) = vault else {
            return self.remove_vault(&request.vault, *at);
        };
        self.insert_vault(&request.vault, Arc::clone(vault), *at, VaultSource::Request);
        if let Some(permission) = response.read_permission() {
            let key = read_permission_key(vault, &request.key_id);
            self.read_permissions.insert_if(key, permission, |existing| {
                existing.is_none_or(|existing| existing.at <= *at)
            });
        }
    }
}
