//! One request's view of names: the shared cache plus its own lookup results.

use std::sync::Arc;

use wcdn_types::{BlobId, ContentId, KeyId, NameKey, pb::edge::v1::FindNamesRequest};

use super::{
    ContentKeyError, DecryptionKey, FileVersion, IndexedId, LookupResponse, NameCache, NameEntry,
    VaultSettings, ids::LookedUpIds, read_permission_key, version::Encryption,
};
use crate::clients::Account;

/// Result of a name cache lookup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum NameResolution<T> {
    /// The item exists.
    Found(T),
    /// The item is known not to exist.
    NotFound,
    /// A control plane must be queried.
    Unknown,
}

/// One request's view of the name cache. Every read returns the current state.
#[derive(Debug)]
pub(crate) struct NameCacheView<'n> {
    names: &'n NameCache,
    /// This request's lookup results, kept here in case the cache evicts them.
    responses: Vec<Arc<LookupResponse>>,
    has_rechecked: bool,
}

impl<'n> NameCacheView<'n> {
    /// Creates a view with no lookup results.
    pub(crate) fn new(names: &'n NameCache) -> Self {
        Self { names, responses: Vec::new(), has_rechecked: false }
    }

    /// Adds a lookup result.
    pub(crate) fn add_response(&mut self, response: Arc<LookupResponse>) {
        self.responses.push(response);
    }

    /// Returns whether to [recheck](Self::recheck) an absent path before responding with 404.
    pub(crate) fn should_recheck(&self, path: &str) -> bool {
        let mut looked_up = self.responses.iter().flat_map(|response| &response.request.paths);
        !self.has_rechecked && !looked_up.any(|it| it == path) && self.names.can_recheck()
    }

    /// Looks up names that are cached as absent. If that fails, they stay absent.
    pub(crate) async fn recheck(&mut self, request: FindNamesRequest, account: &Account) {
        self.has_rechecked = true;
        let response = self.names.recheck(request, account).await;
        self.responses.extend(response);
    }

    /// Looks up a vault by ID or name.
    pub(crate) fn find_vault(&self, name: &str) -> NameResolution<Arc<VaultSettings>> {
        let cached =
            self.names.cached_vault(name).filter(|_| self.names.log.positions.trusts_caches());
        let vault = cached.inspect(|vault| self.names.report_use(name, vault)).or_else(|| {
            let mut responses =
                self.current_responses().filter(|response| response.request.vault == name);
            responses.find_map(|response| response.vault.clone())
        });
        if let Some(vault) = vault {
            return NameResolution::Found(vault);
        }
        match self.resolve(&NameKey::of_vault(name)) {
            NameResolution::NotFound => NameResolution::NotFound,
            NameResolution::Found(_) | NameResolution::Unknown => {
                let replicated = self.names.replicated_vault(name);
                replicated.map_or(NameResolution::Unknown, NameResolution::Found)
            }
        }
    }

    /// Like [`Self::find_vault`], for a request by ID, which prefers the replica and the vault's latest event to a lookup.
    pub(crate) fn find_replicated_vault(&self, id: &str) -> NameResolution<Arc<VaultSettings>> {
        let names = self.names;
        if names.log.positions.trusts_caches()
            && let Some(vault) = names
                .cached_vault(id)
                .or_else(|| names.cache_replicated_vault(id))
                .or_else(|| names.announced_vault(id))
        {
            return NameResolution::Found(vault);
        }
        self.find_vault(id)
    }

    /// Returns the entries of an ID: those of a lookup if the index has only some, and otherwise those of the index.
    pub(crate) fn find_id(&self, id: &ContentId) -> IndexedId {
        let indexed = self.names.ids.find(id);
        if indexed.is_partial
            && let Some(ids) = self.looked_up_ids(id)
        {
            return ids.table.find(id);
        }
        indexed
    }

    /// Returns whether a vault has this blob, or one of its patches.
    pub(crate) fn has_file_in(&self, blob: &BlobId) -> bool {
        self.names.ids.has_file_in(blob)
            || self
                .looked_up_ids(&ContentId::Blob(*blob))
                .is_some_and(|ids| ids.table.has_file_in(blob))
    }

    /// Resolves an NFC-normalized path in a vault.
    pub(crate) fn find_file(
        &self,
        vault: &VaultSettings,
        path: &str,
    ) -> NameResolution<Arc<FileVersion>> {
        match self.resolve(&NameKey::of_file(vault.id(), path)) {
            NameResolution::Unknown if self.names.is_absent_rule_file(vault.id(), path) => {
                NameResolution::NotFound
            }
            resolution => resolution,
        }
    }

    /// Looks up a version of a file.
    pub(crate) fn find_version(
        &self,
        file: &FileVersion,
        number: u32,
    ) -> NameResolution<Arc<FileVersion>> {
        self.resolve(&NameKey::of_version(&file.id, number))
    }

    /// Returns the key of an encrypted version, or `None` if a control plane must be queried.
    pub(crate) fn find_content_key(
        &self,
        encryption: &Encryption,
    ) -> Result<Option<Arc<DecryptionKey>>, ContentKeyError> {
        let (names, Encryption { key_id, cache_key, .. }) = (self.names, encryption);
        if let Some(key) = names.content_keys.find(cache_key).filter(|key| names.is_fresh(key.at)) {
            return Ok(Some(key));
        }
        for response in
            self.current_responses().filter(|it| names.files.is_unchanged_since(cache_key, it.at))
        {
            if let Some(sealed) = response.content_keys.iter().find(|it| it.key_id == *key_id) {
                return names.open_content_key(sealed, response.at).map(Some);
            }
            if response.request.content_keys.contains(key_id) {
                return Err(ContentKeyError::Destroyed);
            }
        }
        Ok(None)
    }

    /// Returns when an API key's read access to a vault expires, in Unix milliseconds.
    pub(crate) fn read_access_until(
        &self,
        vault: &VaultSettings,
        key: &KeyId,
    ) -> NameResolution<u64> {
        let is_current = |at| {
            self.names.is_fresh(at)
                && at >= self.names.log.keys.changed_at(key)
                && self.names.files.is_unchanged_since(&NameKey::of_vault(vault.id()), at)
        };
        let cached = self.names.read_permissions.find(&read_permission_key(vault, key.as_str()));
        let permission = cached.filter(|permission| is_current(permission.at)).or_else(|| {
            let is_matching = |response: &&LookupResponse| {
                response.request.key_id == key.as_str()
                    && response.vault.as_ref().is_some_and(|returned| returned.id() == vault.id())
            };
            self.current_responses().find(is_matching)?.read_permission()
        });
        match permission.or_else(|| self.names.replicated_permission(vault.id(), key)) {
            None => NameResolution::Unknown,
            Some(permission) => {
                permission.until_ms.map_or(NameResolution::NotFound, NameResolution::Found)
            }
        }
    }

    fn looked_up_ids(&self, id: &ContentId) -> Option<Arc<LookedUpIds>> {
        let mut own = self.current_responses().filter_map(|response| response.ids.as_ref());
        own.find(|ids| ids.covers(id)).cloned().or_else(|| {
            let cached = |id| self.names.ids.cached_lookup(&id);
            cached(*id).or_else(|| cached(ContentId::Blob(id.blob())))
        })
    }

    fn resolve(&self, key: &NameKey) -> NameResolution<Arc<FileVersion>> {
        let cached = self.names.files.find(key).filter(|entry| self.names.is_fresh(entry.at));
        match cached.or_else(|| self.current_responses().find_map(|response| response.entry(key))) {
            None => NameResolution::Unknown,
            Some(NameEntry { leads_to: Some(file), .. }) if file.is_gone() => {
                NameResolution::Unknown
            }
            Some(NameEntry { leads_to, .. }) => {
                leads_to.map_or(NameResolution::NotFound, NameResolution::Found)
            }
        }
    }

    /// Iterates over this request's lookup results that no event supersedes, newest first.
    fn current_responses(&self) -> impl Iterator<Item = &LookupResponse> {
        self.responses
            .iter()
            .rev()
            .map(|response| &**response)
            .filter(|response| self.names.is_response_current(response))
    }
}
