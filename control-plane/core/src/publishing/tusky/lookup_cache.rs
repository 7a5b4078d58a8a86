//! A cache that runs one lookup per key at a time. Concurrent callers do not wait for it; they retry later.

use std::collections::VecDeque;

use parking_lot::Mutex;

/// Cached values in insertion order. `None` marks a lookup in progress.
#[derive(Debug)]
pub(super) struct LookupCache<K, V>(Mutex<VecDeque<(K, Option<V>)>>);

/// The cache state of one key.
#[derive(Debug)]
pub(super) enum CacheEntryState<'a, K: PartialEq, V> {
    Hit(V),
    /// Not cached. The caller must perform the lookup.
    Miss(InFlightLookup<'a, K, V>),
    /// Another caller is performing the lookup.
    InFlight,
}

/// The exclusive right to look up a key. Dropping it lets the next caller try.
#[derive(Debug)]
pub(super) struct InFlightLookup<'a, K: PartialEq, V> {
    cache: &'a LookupCache<K, V>,
    key: K,
}

/// Capacity of the cache. One entry can be large: a quilt has up to 666 files.
const MAX_ENTRIES: usize = 256;

impl<K, V> Default for LookupCache<K, V> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<K: PartialEq + Clone, V: Clone> LookupCache<K, V> {
    pub(super) fn lookup(&self, key: &K) -> CacheEntryState<'_, K, V> {
        let mut entries = self.0.lock();
        match entries.iter().find(|(cached, _)| cached == key) {
            Some((_, Some(value))) => CacheEntryState::Hit(value.clone()),
            Some((_, None)) => CacheEntryState::InFlight,
            None => {
                entries.push_back((key.clone(), None));
                CacheEntryState::Miss(InFlightLookup { cache: self, key: key.clone() })
            }
        }
    }

    /// Removes a stale entry.
    pub(super) fn invalidate(&self, key: &K) {
        self.0.lock().retain(|(cached, _)| cached != key);
    }
}

impl<K: PartialEq, V> InFlightLookup<'_, K, V> {
    pub(super) fn complete(self, value: V) {
        let mut entries = self.cache.0.lock();
        if let Some((_, cached)) = entries.iter_mut().find(|(key, _)| *key == self.key) {
            *cached = Some(value);
        }
        let oldest = entries.iter().position(|(_, cached)| cached.is_some());
        if let Some(oldest) = oldest.filter(|_| entries.len() > MAX_ENTRIES) {
            entries.remove(oldest);
        }
    }
}

impl<K: PartialEq, V> Drop for InFlightLookup<'_, K, V> {
    fn drop(&mut self) {
        self.cache.0.lock().retain(|(key, cached)| cached.is_some() || *key != self.key);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_caller_does_the_lookup_and_the_next_takes_over_on_failure() {
        let findings = LookupCache::default();
        for is_found in [false, true] {
            let CacheEntryState::Miss(search) = findings.lookup(&1) else {
                panic!("nobody is at it")
            };
            assert!(matches!(findings.lookup(&1), CacheEntryState::InFlight));
            if is_found {
                search.complete("one");
            }
        }
        assert!(matches!(findings.lookup(&1), CacheEntryState::Hit("one")));
        findings.invalidate(&1);
        assert!(matches!(findings.lookup(&1), CacheEntryState::Miss(_)));
    }

    #[test]
    fn oldest_entry_is_evicted_when_the_cache_is_full() {
        let findings = LookupCache::default();
        for key in 0..=MAX_ENTRIES {
            let CacheEntryState::Miss(search) = findings.lookup(&key) else { panic!("{key}") };
            search.complete(());
        }
        assert!(matches!(findings.lookup(&MAX_ENTRIES), CacheEntryState::Hit(())));
        assert!(matches!(findings.lookup(&0), CacheEntryState::Miss(_)));
    }
}
