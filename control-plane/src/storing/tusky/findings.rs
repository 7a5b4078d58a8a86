//! A cache that runs one lookup per key at a time. Concurrent callers do not wait for it; they retry later.

use std::collections::VecDeque;

use parking_lot::Mutex;

/// Cached values in insertion order. `None` marks a lookup in progress.
#[derive(Debug)]
pub(super) struct Findings<K, V>(Mutex<VecDeque<(K, Option<V>)>>);

/// The cache state of one key.
#[derive(Debug)]
pub(super) enum Finding<'a, K: PartialEq, V> {
    Known(V),
    /// Not cached. The caller must perform the lookup.
    Open(Search<'a, K, V>),
    /// Another caller is performing the lookup.
    Sought,
}

/// The exclusive right to look up a key. Dropping it lets the next caller try.
#[derive(Debug)]
pub(super) struct Search<'a, K: PartialEq, V> {
    findings: &'a Findings<K, V>,
    key: K,
}

/// Capacity of the cache. One entry can be large: a quilt has up to 666 files.
const MOST: usize = 256;

impl<K, V> Default for Findings<K, V> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<K: PartialEq + Clone, V: Clone> Findings<K, V> {
    pub(super) fn look(&self, key: &K) -> Finding<'_, K, V> {
        let mut all = self.0.lock();
        match all.iter().find(|(known, _)| known == key) {
            Some((_, Some(value))) => Finding::Known(value.clone()),
            Some((_, None)) => Finding::Sought,
            None => {
                all.push_back((key.clone(), None));
                Finding::Open(Search { findings: self, key: key.clone() })
            }
        }
    }

    /// Removes a stale entry.
    pub(super) fn forget(&self, key: &K) {
        self.0.lock().retain(|(known, _)| known != key);
    }
}

impl<K: PartialEq, V> Search<'_, K, V> {
    pub(super) fn found(self, value: V) {
        let mut all = self.findings.0.lock();
        if let Some((_, known)) = all.iter_mut().find(|(key, _)| *key == self.key) {
            *known = Some(value);
        }
        let oldest = all.iter().position(|(_, known)| known.is_some());
        if let Some(oldest) = oldest.filter(|_| all.len() > MOST) {
            all.remove(oldest);
        }
    }
}

impl<K: PartialEq, V> Drop for Search<'_, K, V> {
    fn drop(&mut self) {
        self.findings.0.lock().retain(|(key, known)| known.is_some() || *key != self.key);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_finds_it_out_and_the_next_does_if_that_one_fails() {
        let findings = Findings::default();
        for is_found in [false, true] {
            let Finding::Open(search) = findings.look(&1) else { panic!("nobody is at it") };
            assert!(matches!(findings.look(&1), Finding::Sought));
            if is_found {
                search.found("one");
            }
        }
        assert!(matches!(findings.look(&1), Finding::Known("one")));
        findings.forget(&1);
        assert!(matches!(findings.look(&1), Finding::Open(_)));
    }

    #[test]
    fn the_oldest_is_forgotten_for_the_latest() {
        let findings = Findings::default();
        for key in 0..=MOST {
            let Finding::Open(search) = findings.look(&key) else { panic!("{key}") };
            search.found(());
        }
        assert!(matches!(findings.look(&MOST), Finding::Known(())));
        assert!(matches!(findings.look(&0), Finding::Open(_)));
    }
}
