//! The memory tier: entries by key, the least useful evicted first.

use std::sync::Arc;

use wcdn_types::BlobId;

use super::parts::Parts;
use crate::{
    entry::{Entry, Key, item::ItemKey},
    s3fifo::S3Fifo,
};

/// Entries, without a limit of their own.
///
/// Whatever others leave of the [`Budget`](crate::entry::budget::Budget) is theirs. Who needs room there that
/// is not free has it made by [`Memory::make_room`], at once and by no more entries than it takes.
#[derive(Debug)]
pub struct Memory {
    entries: S3Fifo<ItemKey, Arc<Entry>>,
    parts: Parts,
}

impl Default for Memory {
    fn default() -> Self {
        Self { entries: S3Fifo::new(|entry| entry.weight()), parts: Parts::default() }
    }
}

impl Memory {
    /// The entry at `key`, counted as a use of it.
    pub fn get(&self, key: &Key) -> Option<Arc<Entry>> {
        self.get_item(&ItemKey::from(*key))
    }

    pub(super) fn get_item(&self, key: &ItemKey) -> Option<Arc<Entry>> {
        self.entries.get(key)
    }

    /// Keeps an entry.
    pub fn insert(&self, key: Key, entry: Arc<Entry>) {
        self.insert_item(key.into(), entry);
    }

    pub(super) fn insert_item(&self, key: ItemKey, entry: Arc<Entry>) {
        self.entries.insert(key, entry);
        // After: whoever takes the parts of the blob in between would forget this one.
        self.parts.add(&key, |key| self.entries.peek(key).is_some());
    }

    /// Drops an entry.
    pub fn remove(&self, key: &Key) {
        self.remove_item(&ItemKey::from(*key));
    }

    pub(super) fn remove_item(&self, key: &ItemKey) {
        self.entries.remove(key);
    }

    /// Drops every part of a blob; how many there were.
    pub fn remove_all_of(&self, id: &BlobId) -> u64 {
        let removed = self.parts.take(id).filter_map(|key| self.entries.remove(&key));
        removed.map(|_| 1).sum()
    }

    /// What is kept of a blob.
    pub fn entries_of(&self, id: &BlobId) -> impl Iterator<Item = Arc<Entry>> {
        self.parts.of(id).filter_map(|key| self.entries.peek(&key))
    }

    /// Drops everything; how many entries there were.
    pub fn clear(&self) -> u64 {
        self.entries.clear()
    }

    /// Evicts entries until there is `enough` room. `None` when no more would give theirs back.
    ///
    /// Those that are being sent stay: their bytes come free only at their end.
    pub fn make_room<T>(&self, mut enough: impl FnMut() -> Option<T>) -> Option<T> {
        self.entries.evict(Entry::is_idle).find_map(|entry| {
            drop(entry);
            enough()
        })
    }

    /// Whether evicting entries would give back so many bytes.
    pub fn can_free(&self, bytes: u64) -> bool {
        self.entries.may_lose(bytes, Entry::evictable_bytes)
    }

    /// The entries, one after the other; those that come or go meanwhile may be among them.
    pub fn snapshot(&self) -> impl Iterator<Item = (Key, Arc<Entry>)> + Send + '_ {
        self.items().filter_map(|(key, entry)| Some((key.stored()?, entry)))
    }

    /// Like [`Self::snapshot`], but includes pending and decrypted data.
    pub(super) fn items(&self) -> impl Iterator<Item = (ItemKey, Arc<Entry>)> + Send + '_ {
        self.entries.keys().filter_map(|key| Some((key, self.entries.peek(&key)?)))
    }

    /// Returns the keys that were read since the last call.
    pub(super) fn take_used(&self) -> impl Iterator<Item = Key> + Send + '_ {
        self.entries.take_used().filter_map(|key| key.stored())
    }

    /// Returns an entry without counting a use.
    pub(super) fn peek(&self, key: &Key) -> Option<Arc<Entry>> {
        self.entries.peek(&ItemKey::from(*key))
    }

    /// Entries held.
    pub fn entries(&self) -> u64 {
        self.entries.len() as u64
    }

    /// Bytes that they weigh.
    pub fn weight(&self) -> u64 {
        self.entries.weight()
    }
}
