//! A small cache of recently used entries.
//!
//! A hit needs only a read lock, and eviction is coarse. This suits vaults, which are few, and where a miss costs only one lookup.

use std::{
    borrow::Borrow,
    collections::HashMap,
    hash::Hash,
    sync::atomic::{AtomicBool, Ordering::Relaxed},
};

use parking_lot::RwLock;

/// A bounded map that, when full, evicts the entries unused since the last eviction.
#[derive(Debug)]
pub(super) struct RecentlyUsedCache<K, V> {
    entries: RwLock<HashMap<K, CacheSlot<V>, foldhash::fast::RandomState>>,
    capacity: usize,
}

#[derive(Debug)]
struct CacheSlot<V> {
    value: V,
    is_used: AtomicBool,
}

impl<K: Clone + Eq + Hash, V: Clone> RecentlyUsedCache<K, V> {
    /// Creates an empty cache for at most `capacity` entries.
    pub(super) fn new(capacity: usize) -> Self {
        Self { entries: RwLock::default(), capacity }
    }

    pub(super) fn find<Q: Eq + Hash + ?Sized>(&self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        let entries = self.entries.read();
        let found = entries.get(key)?;
        // Avoid needless writes, so that CPUs can share the cache line.
        if !found.is_used.load(Relaxed) {
            found.is_used.store(true, Relaxed);
        }
        Some(found.value.clone())
    }

    /// Inserts or replaces a value if `should_insert` returns true, atomically with that check.
    pub(super) fn insert_if(
        &self,
        key: K,
        value: V,
        should_insert: impl FnOnce(Option<&V>) -> bool,
    ) {
        let mut entries = self.entries.write();
        if !should_insert(entries.get(&key).map(|slot| &slot.value)) {
            return;
        }
        if entries.len() >= self.capacity && !entries.contains_key(&key) {
            entries.retain(|_, slot| slot.is_used.swap(false, Relaxed));
            if entries.len() >= self.capacity {
                // Every entry is in use. Evict only half, so that they are not all looked up again at once.
                let mut keep = true;
                entries.retain(|_, _| {
                    keep = !keep;
                    keep
                });
            }
        }
        entries.insert(key, CacheSlot { value, is_used: AtomicBool::new(false) });
    }

    pub(super) fn remove_if(&self, should_remove: impl Fn(&K, &V) -> bool) {
        self.entries.write().retain(|key, slot| !should_remove(key, &slot.value));
    }

    pub(super) fn remove<Q: Eq + Hash + ?Sized>(&self, key: &Q)
    where
        K: Borrow<Q>,
    {
        self.entries.write().remove(key);
    }

    pub(super) fn snapshot_entries(&self) -> Vec<(K, V)> {
        let entries = self.entries.read();
        entries.iter().map(|(key, slot)| (key.clone(), slot.value.clone())).collect()
    }

    pub(super) fn count(&self) -> usize {
        self.entries.read().len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requested_entries_outlive_unused_ones() {
        let recent = RecentlyUsedCache::new(4);
        for n in 0..4 {
            recent.insert_if(n, n, |there| there.is_none());
        }
        assert_eq!(recent.find(&1), Some(1));
        recent.insert_if(1, 10, |there| there.is_none());
        assert_eq!(recent.find(&1), Some(1), "it may not be replaced");
        recent.insert_if(4, 4, |_| true);
        assert_eq!((recent.find(&0), recent.find(&1), recent.find(&4)), (None, Some(1), Some(4)));
        recent.insert_if(5, 5, |_| true);
        recent.insert_if(6, 6, |_| true);
        assert_eq!(recent.count(), 4);
        recent.remove_if(|key, _| *key > 4);
        recent.remove(&1);
        assert_eq!(recent.snapshot_entries(), [(4, 4)]);
    }

    #[test]
    fn cache_stays_bounded_when_every_entry_is_used() {
        let recent = RecentlyUsedCache::new(3);
        for n in 0..100 {
            recent.insert_if(n, (), |_| true);
            let found = (0..=n).filter(|n| recent.find(n).is_some()).count();
            assert!(found == recent.count() && found <= 3 && recent.find(&n).is_some());
        }
    }
}
