//! Entries that a control plane returned for an ID that did not fit in the index.

use std::sync::Arc;

use wcdn_types::{ContentId, Position, pb::event::v1::IdEntry};

use super::{IdIndex, table::Table};

/// Maximum number of cached results, of about 2 KiB each.
pub(super) const MAX_CACHED_LOOKUPS: usize = 8_192;

/// Maximum number of entries in a cached result. Only a whole quilt, or an ID in many vaults, has more.
const MAX_CACHED_ENTRIES: usize = 8;

/// All entries of one ID. Those of a quilt include the entries of its patches.
#[derive(Debug)]
pub(in crate::names) struct LookedUpIds {
    id: ContentId,
    pub(in crate::names) at: Position,
    pub(in crate::names) table: Table,
}

impl LookedUpIds {
    pub(in crate::names) fn new(id: ContentId, entries: &[IdEntry], at: Position) -> Self {
        let mut table = Table::new(usize::MAX, at);
        entries.iter().for_each(|entry| table.apply(entry, at));
        Self { id, at, table }
    }

    pub(in crate::names) fn covers(&self, id: &ContentId) -> bool {
        self.id == *id || self.id == ContentId::Blob(id.blob())
    }

    fn is_cacheable(&self) -> bool {
        self.table.entry_count() <= MAX_CACHED_ENTRIES
    }
}

impl IdIndex {
    /// Returns whether no event has changed the entries of a lookup result.
    pub(in crate::names) fn is_current(&self, ids: &LookedUpIds) -> bool {
        self.table.read().is_unchanged_since(&ids.id.blob(), ids.at)
    }

    pub(in crate::names) fn cached_lookup(&self, id: &ContentId) -> Option<Arc<LookedUpIds>> {
        let cached = self.lookups.find(id)?;
        (self.log.positions.trusts_caches() && self.is_current(&cached)).then_some(cached)
    }

    pub(in crate::names) fn cache_lookup(&self, ids: &Arc<LookedUpIds>) {
        if ids.is_cacheable() {
            self.lookups.insert_if(ids.id, Arc::clone(ids), |cached| {
                cached.is_none_or(|cached| cached.at <= ids.at)
            });
        }
    }

    /// Returns whether a result adds a file to the cache. Such a lookup is free for the client, like that of a name.
    pub(in crate::names) fn adds_file(&self, ids: &LookedUpIds) -> bool {
        ids.is_cacheable()
            && ids.table.has_file_in(&ids.id.blob())
            && self.cached_lookup(&ids.id).is_none()
    }
}
