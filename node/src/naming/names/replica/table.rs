//! The replica's records, and the work that is left to complete them.

use std::{
    collections::{BTreeSet, HashMap, HashSet},
    sync::Arc,
};

use wcdn_types::{NameKey, Position, normalize_nfc};

use super::record::Record;

/// Maximum number of queued IDs. Beyond it, everything is listed again.
const MAX_QUEUED_IDS: usize = 10_000;

/// A table without eviction. Records beyond its memory limit are omitted.
#[derive(Debug)]
pub(super) struct Table {
    entries: HashMap<Arc<str>, Entry, foldhash::fast::RandomState>,
    /// IDs by the keys of the events that supersede their records. A vault's keys include that of its name.
    by_event_key: BTreeSet<(NameKey, Arc<str>)>,
    free_bytes: u64,
    /// The IDs of records that are new or changed.
    pub(super) queued: HashSet<Arc<str>>,
    pub(super) listing: Listing,
}

#[derive(Debug, Clone)]
pub(super) struct Entry {
    /// The log position at which the record was read.
    pub(super) at: Position,
    pub(super) record: Arc<Record>,
}

/// The progress of loading all records.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Listing {
    Running {
        page_token: String,
    },
    Complete,
    /// A record did not fit.
    OutOfMemory,
}

impl Listing {
    pub(super) const START: Self = Self::Running { page_token: String::new() };
}

impl Table {
    pub(super) fn new(memory: u64) -> Self {
        Self {
            entries: HashMap::default(),
            by_event_key: BTreeSet::new(),
            free_bytes: memory,
            queued: HashSet::new(),
            listing: Listing::START,
        }
    }

    pub(super) fn get(&self, id: &str) -> Option<&Record> {
        self.entries.get(id).map(|entry| &*entry.record)
    }

    /// Finds a vault as a control plane does: by ID, then by its exact name, then by its normalized name.
    pub(super) fn find_vault(&self, id_or_name: &str) -> Option<&Record> {
        let key = NameKey::of_vault(&normalize_nfc(id_or_name));
        // Two vaults have the same name until the event of a rename arrives. The later record is right.
        let best = self.with_event_key(key).max_by_key(|entry| {
            let is_exact = entry.record.vault().is_some_and(|vault| vault.name == id_or_name);
            (&*entry.record.id == id_or_name, is_exact, entry.at)
        });
        best.map(|entry| &*entry.record)
    }

    pub(super) fn snapshot_entries(&self) -> Vec<Entry> {
        self.entries.values().cloned().collect()
    }

    /// Inserts or replaces a record, unless a later one exists. Returns whether the table's contents changed.
    pub(super) fn insert(&mut self, record: Record, at: Position) -> bool {
        if self.entries.get(&record.id).is_some_and(|existing| existing.at > at) {
            return false;
        }
        let previous = self.remove(&record.id);
        if record.bytes > self.free_bytes {
            if self.listing != Listing::OutOfMemory {
                tracing::warn!(
                    "not all vaults and API keys fit in names.vault_memory; the others need a \
                     control plane"
                );
            }
            self.listing = Listing::OutOfMemory;
            return previous.is_some();
        }
        let is_changed = previous.is_none_or(|previous| *previous.record != record);
        self.free_bytes -= record.bytes;
        self.by_event_key
            .extend(record.event_keys.iter().map(|key| (*key, Arc::clone(&record.id))));
        self.entries.insert(Arc::clone(&record.id), Entry { at, record: Arc::new(record) });
        is_changed
    }

    /// Removes the records that an event supersedes, and queues them for loading.
    pub(super) fn invalidate(&mut self, key: NameKey, at: Position) {
        for id in ids_before(self.with_event_key(key), at) {
            self.remove(&id);
            self.enqueue_if_missing(&id);
        }
    }

    pub(super) fn remove_before(&mut self, at: Position) {
        for id in ids_before(self.entries.values(), at) {
            self.remove(&id);
        }
    }

    pub(super) fn enqueue_if_missing(&mut self, id: &str) {
        if self.entries.contains_key(id) {
            return;
        }
        if self.queued.len() < MAX_QUEUED_IDS {
            self.queued.insert(id.into());
        } else {
            self.listing = Listing::START;
        }
    }

    fn with_event_key(&self, key: NameKey) -> impl Iterator<Item = &Entry> {
        let indexed = self.by_event_key.range((key, Arc::<str>::default())..);
        let matching = indexed.take_while(move |(other, _)| *other == key);
        matching.filter_map(move |(_, id)| self.entries.get(id))
    }

    fn remove(&mut self, id: &str) -> Option<Entry> {
        let entry = self.entries.remove(id)?;
        for key in &entry.record.event_keys {
            self.by_event_key.remove(&(*key, Arc::clone(&entry.record.id)));
        }
        self.free_bytes += entry.record.bytes;
        Some(entry)
    }
}

fn ids_before<'a>(entries: impl Iterator<Item = &'a Entry>, at: Position) -> Vec<Arc<str>> {
    entries.filter(|entry| entry.at < at).map(|entry| Arc::clone(&entry.record.id)).collect()
}
