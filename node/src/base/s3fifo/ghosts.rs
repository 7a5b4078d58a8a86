//! The ghost queue of S3-FIFO, which remembers the uses of values that were recently evicted from the small queue.

use std::collections::{HashMap, VecDeque, hash_map::Entry};

use foldhash::fast::RandomState;

/// Evicted values by 32 bits of their hash. A collision can give a value the uses of another.
#[derive(Debug, Default)]
pub(super) struct Ghosts {
    /// The oldest first. It includes the evictions of values that have since returned.
    evictions: VecDeque<Eviction>,
    /// The weight of all `evictions`.
    weight: u64,
    /// The number of the next eviction. It wraps around.
    next_number: u32,
    by_fingerprint: HashMap<u32, Ghost, RandomState>,
}

#[derive(Debug, Clone, Copy)]
struct Eviction {
    number: u32,
    fingerprint: u32,
    weight: u32,
}

#[derive(Debug, Clone, Copy)]
struct Ghost {
    /// The number of the value's latest eviction.
    eviction: u32,
    uses: u8,
}

impl Ghosts {
    /// Remembers an evicted value.
    pub(super) fn add(&mut self, hash: u64, weight: u64, uses: u8) {
        let eviction = Eviction {
            number: self.next_number,
            fingerprint: fingerprint(hash),
            weight: u32::try_from(weight).unwrap_or(u32::MAX),
        };
        self.next_number = self.next_number.wrapping_add(1);
        self.weight += u64::from(eviction.weight);
        self.evictions.push_back(eviction);
        self.by_fingerprint.insert(eviction.fingerprint, Ghost { eviction: eviction.number, uses });
    }

    /// Forgets a value and returns its uses.
    pub(super) fn take(&mut self, hash: u64) -> Option<u8> {
        self.by_fingerprint.remove(&fingerprint(hash)).map(|ghost| ghost.uses)
    }

    /// Keeps at most half as many ghosts as cached values, with at most three quarters of their total weight.
    ///
    /// The limit on weight matters for mixed sizes, where most ghosts are heavier than the mean. They would otherwise
    /// cover several times the cache, and admit heavy values that are requested too rarely to stay.
    pub(super) fn trim(&mut self, cached_count: usize, cached_weight: u64) {
        while self.evictions.len() > cached_count / 2 || self.weight > cached_weight / 4 * 3 {
            let Some(oldest) = self.evictions.pop_front() else { return };
            self.weight -= u64::from(oldest.weight);
            // The value may have returned, and been evicted again with more uses.
            if let Entry::Occupied(ghost) = self.by_fingerprint.entry(oldest.fingerprint)
                && ghost.get().eviction == oldest.number
            {
                ghost.remove();
            }
        }
    }
}

#[expect(clippy::cast_possible_truncation, reason = "the lower half is meant")]
fn fingerprint(hash: u64) -> u32 {
    hash as u32
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ghosts_are_limited_by_count_and_by_weight() {
        for (weight, expected) in [(5, 50), (10, 50), (25, 30), (750, 1), (751, 0)] {
            let mut ghosts = Ghosts::default();
            for hash in 0..200 {
                ghosts.add(hash, weight, 0);
                ghosts.trim(100, 1_000);
            }
            let remembered: Vec<u64> =
                (0..200).filter(|hash| ghosts.take(*hash).is_some()).collect();
            assert_eq!(remembered, Vec::from_iter(200 - expected..200), "weight {weight}");
        }
    }

    #[test]
    fn a_value_is_remembered_from_its_latest_eviction() {
        let mut ghosts = Ghosts::default();
        ghosts.add(7, 1, 0);
        assert_eq!(ghosts.take(7), Some(0));
        ghosts.add(7, 1, 1);
        ghosts.add(8, 1, 0);
        ghosts.trim(4, 1_000);
        assert_eq!(ghosts.take(7), Some(1));
    }
}
