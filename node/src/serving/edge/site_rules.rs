//! The cache of the parsed rules of website vaults.

use std::sync::Arc;

use moka::sync::Cache;
use wcdn_types::ContentId;

use crate::{
    config,
    names::{DecryptedData, DecryptionKey},
    site::Rules,
};

/// Content IDs of a website's rule files, and whether each is decrypted; `None` for a file that is missing or blocked.
/// Any tenant can link a ciphertext's ID, and must not share the rules in its plain text.
pub(super) type RuleFileIds = [Option<(ContentId, bool)>; 2];

/// Cache of parsed rules, keyed by the content IDs of the rule files.
#[derive(Debug)]
pub(crate) struct SiteRulesCache(Cache<RuleFileIds, Arc<Rules>, foldhash::fast::RandomState>);

impl SiteRulesCache {
    /// Creates an empty cache with the configured memory limit.
    pub(crate) fn new(config: &config::Names) -> Self {
        let weight =
            |_: &RuleFileIds, rules: &Arc<Rules>| u32::try_from(rules.size()).unwrap_or(u32::MAX);
        let cache = Cache::builder().max_capacity(config.site_rules_bytes()).weigher(weight);
        Self(cache.build_with_hasher(foldhash::fast::RandomState::default()))
    }

    /// Returns the cached rules for these files.
    pub(super) fn find(&self, files: &RuleFileIds) -> Option<Arc<Rules>> {
        self.0.get(files)
    }

    /// Caches rules until they are evicted, or the key of an encrypted rule file is dropped.
    pub(super) fn insert(
        &self,
        files: RuleFileIds,
        rules: Arc<Rules>,
        keys: &[Option<Arc<DecryptionKey>>],
    ) {
        self.0.insert(files, rules);
        for key in keys.iter().flatten() {
            let cache = self.0.clone();
            key.on_discard(DecryptedData::Rules(files), move || cache.invalidate(&files));
        }
    }
}
