//! Traffic of each vault by referrer, country, status and failing path, in bounded memory.
//!
//! Viewers control these values. Each vault therefore has its own list of each kind, and an entry only ever replaces
//! another one of the same list.

use std::collections::BTreeMap;

use wcdn_types::pb::edge::v1::BreakdownEntry;

/// Lists of entries, by vault ID and kind.
#[derive(Debug, Default)]
pub(super) struct Breakdown {
    lists: BTreeMap<(String, i32), Vec<BreakdownEntry>>,
    /// Number of entries in all lists.
    len: usize,
}

const MAX_LISTS: usize = 8_192;
const MAX_LIST_LEN: usize = 128;

/// Once all lists together have `SHARED_ENTRIES`, a list grows only up to `RESERVED_LIST_LEN`.
const SHARED_ENTRIES: usize = 8_192;
const RESERVED_LIST_LEN: usize = 4;

/// Weight of a request in bytes. Eviction uses it to spare both frequent and large entries.
const REQUEST_WEIGHT_BYTES: u64 = 16 << 10;

impl Breakdown {
    /// Adds an entry's counts. In a full list, a new entry replaces the oldest of the smallest.
    pub(super) fn add(&mut self, entry: BreakdownEntry) {
        let key = (entry.vault.clone(), entry.kind);
        if self.lists.len() >= MAX_LISTS && !self.lists.contains_key(&key) {
            return;
        }
        let list = self.lists.entry(key).or_default();
        let existing =
            list.iter_mut().find(|it| it.status == entry.status && it.name == entry.name);
        if let Some(sum) = existing {
            sum.requests = sum.requests.saturating_add(entry.requests);
            sum.bytes = sum.bytes.saturating_add(entry.bytes);
            return;
        }
        let limit = if self.len < SHARED_ENTRIES { MAX_LIST_LEN } else { RESERVED_LIST_LEN };
        if list.len() < limit {
            self.len += 1;
        } else if let Some(smallest) = (0..list.len()).min_by_key(|index| weight(&list[*index])) {
            list.remove(smallest);
        }
        list.push(entry);
    }

    pub(super) fn into_entries(self) -> impl Iterator<Item = BreakdownEntry> {
        self.lists.into_values().flatten()
    }
}

fn weight(entry: &BreakdownEntry) -> u64 {
    entry.requests.saturating_mul(REQUEST_WEIGHT_BYTES).saturating_add(entry.bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(vault: &str, name: &str, requests: u64, bytes: u64) -> BreakdownEntry {
        BreakdownEntry {
            vault: vault.into(),
            name: name.into(),
            requests,
            bytes,
            ..BreakdownEntry::default()
        }
    }

    #[test]
    fn a_flood_evicts_neither_other_vaults_nor_its_own_top_entries() {
        let mut breakdown = Breakdown::default();
        breakdown.add(entry("quiet", "rare", 1, 0));
        breakdown.add(entry("noisy", "large", 1, 1 << 20));
        for n in 0..2_000 {
            breakdown.add(entry("noisy", &n.to_string(), 1, 0));
            if n >= 1_000 && n % 10 == 0 {
                breakdown.add(entry("noisy", "frequent", 1, 0));
            }
        }
        let entries: Vec<_> = breakdown.into_entries().collect();
        assert_eq!(entries.len(), MAX_LIST_LEN + 1);
        assert!(entries.contains(&entry("quiet", "rare", 1, 0)));
        assert!(entries.contains(&entry("noisy", "large", 1, 1 << 20)));
        assert!(entries.contains(&entry("noisy", "frequent", 100, 0)));
    }

    #[test]
    fn many_noisy_vaults_stay_bounded_and_leave_capacity_for_another() {
        let mut breakdown = Breakdown::default();
        for n in 0..2 * SHARED_ENTRIES {
            breakdown.add(entry(&(n % 100).to_string(), &n.to_string(), 1, 0));
        }
        breakdown.add(entry("late", "rare", 1, 0));
        assert_eq!(breakdown.len, SHARED_ENTRIES + 1);
        for n in 0..2 * MAX_LISTS {
            breakdown.add(entry(&n.to_string(), "more", 1, 0));
        }
        assert_eq!(breakdown.lists.len(), MAX_LISTS);
        assert!(breakdown.into_entries().any(|it| it.vault == "late"));
    }
}
