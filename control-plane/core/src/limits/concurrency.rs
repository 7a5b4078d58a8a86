//! What each of many may have at once, of something that all of them share.

use std::{collections::HashMap, hash::Hash, sync::Arc};

use parking_lot::Mutex;

/// How many each has.
#[derive(Debug)]
pub(crate) struct ConcurrencyLimits<K> {
    most: usize,
    taken: Mutex<HashMap<K, usize>>,
}

/// One of them; given back when it is dropped.
#[derive(Debug)]
pub(crate) struct Permit<K: Hash + Eq> {
    of: K,
    all: Arc<ConcurrencyLimits<K>>,
}

impl<K: Hash + Eq + Clone> ConcurrencyLimits<K> {
    /// So many for each.
    pub(crate) fn new(most: usize) -> Arc<Self> {
        Arc::new(Self { most, taken: Mutex::default() })
    }

    /// One more for this one, unless it has all that it may.
    pub(crate) fn acquire(self: &Arc<Self>, of: K) -> Option<Permit<K>> {
        let mut taken = self.taken.lock();
        let count = taken.entry(of.clone()).or_default();
        if *count >= self.most {
            return None;
        }
        *count += 1;
        Some(Permit { of, all: Arc::clone(self) })
    }
}

impl<K: Hash + Eq> Drop for Permit<K> {
    fn drop(&mut self) {
        let mut taken = self.all.taken.lock();
        if let Some(count) = taken.get_mut(&self.of) {
            *count -= 1;
            if *count == 0 {
                taken.remove(&self.of);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_are_per_caller_and_idle_callers_are_evicted() {
        let limits = ConcurrencyLimits::new(2);
        let held = [limits.acquire("a"), limits.acquire("a")];
        assert!(held.iter().all(Option::is_some));
        assert!(limits.acquire("a").is_none());
        assert!(limits.acquire("b").is_some());
        drop(held);
        assert!(limits.taken.lock().is_empty());
        assert!(limits.acquire("a").is_some());
    }
}
