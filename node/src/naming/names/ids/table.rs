//! The entries of the ID index. Events arrive in any order, so each entry and each recent removal has its log position.

use std::{
    array,
    collections::{BTreeMap, HashMap, HashSet},
    ops::Bound,
    sync::Arc,
};

use wcdn_types::{
    BlobId, ContentId, Position, QuiltPatchId,
    pb::event::v1::{IdEntry, IdFile, IdKind},
};

use super::{IndexedId, overflow::Overflow};

/// The vault number of the entry that marks a blob as first stored.
const NO_VAULT: u32 = 0;

/// A vault's file that has an ID.
#[derive(Debug)]
pub(crate) struct IdHolder {
    pub(crate) vault: Arc<str>,
    pub(crate) kind: IdKind,
    pub(super) file: Box<str>,
    pub(super) version: u32,
    pub(super) created_at_ms: u64,
    pub(super) media_type: Arc<str>,
    /// The ID on Walrus, if it is another one.
    pub(super) content: Option<Box<ContentId>>,
}

/// An ID and a vault. A quilt's patches follow the quilt, and integers compare faster than bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Key {
    blob: [u64; 4],
    /// The first and last column of a patch; zeros for a blob.
    columns: [u16; 2],
    vault: u32,
}

#[derive(Debug)]
struct Entry {
    at: Position,
    /// `None` for a first-stored mark.
    holder: Option<Arc<IdHolder>>,
}

/// A table without eviction. Once it is full, it only updates and removes entries, and records the blobs of new ones.
#[derive(Debug)]
pub(in crate::names) struct Table {
    entries: BTreeMap<Key, Entry>,
    capacity: usize,
    /// The removals after `settled_at`, which an earlier event or page must not undo.
    removed: HashMap<Key, Position>,
    vault_numbers: HashMap<Arc<str>, u32>,
    /// The vault IDs and media types that holders share.
    texts: HashSet<Arc<str>>,
    /// The end of the latest gap in the log.
    pub(super) stale_before: Position,
    /// The table reflects all events up to this position, or knows that it is stale.
    pub(super) settled_at: Position,
    /// The position of the latest change.
    changed_at: Position,
    /// The start of the latest complete listing.
    listed_at: Position,
    /// Whether an entry did not fit since the latest listing became due.
    pub(super) has_overflowed: bool,
    /// Kept until a listing fits, so that a gap does not forget these blobs.
    pub(super) overflow: Option<Overflow>,
}

impl Key {
    fn new(id: &ContentId, vault: u32) -> Self {
        let blob = id.blob();
        let (words, _) = blob.as_bytes().as_chunks::<8>();
        let columns = match id {
            ContentId::Blob(_) => [0, 0],
            ContentId::Patch(patch) => [patch.start(), patch.end()],
        };
        Self { blob: array::from_fn(|n| u64::from_be_bytes(words[n])), columns, vault }
    }

    fn id(&self) -> ContentId {
        let blob = BlobId::from_bytes(array::from_fn(|n| self.blob[n / 8].to_be_bytes()[n % 8]));
        match self.columns {
            [0, 0] => ContentId::Blob(blob),
            [start, end] => {
                QuiltPatchId::new(blob, start, end).map_or(ContentId::Blob(blob), ContentId::Patch)
            }
        }
    }
}

impl Table {
    pub(super) fn new(capacity: usize, stale_before: Position) -> Self {
        Self {
            entries: BTreeMap::new(),
            capacity,
            removed: HashMap::new(),
            vault_numbers: HashMap::new(),
            texts: HashSet::new(),
            stale_before,
            settled_at: Position::ORIGIN,
            changed_at: Position::ORIGIN,
            listed_at: Position::ORIGIN,
            has_overflowed: false,
            overflow: None,
        }
    }

    /// Returns an ID's holders that are not stale, and whether its blob is marked as first stored.
    pub(in crate::names) fn find(&self, id: &ContentId) -> IndexedId {
        let start = Key::new(id, NO_VAULT);
        let mut holders: Vec<Arc<IdHolder>> = Vec::new();
        let mut is_first_stored = false;
        for (key, entry) in self.entries.range(start..) {
            if (key.blob, key.columns) != (start.blob, start.columns) {
                break;
            }
            is_first_stored |= key.vault == NO_VAULT;
            holders.extend(self.usable_holder(entry).cloned());
        }
        holders.sort_by(|a, b| (a.created_at_ms, &a.vault).cmp(&(b.created_at_ms, &b.vault)));
        // A stable ID or a former patch ID also stands for the content in the file's present quilt.
        let present = holders.iter().filter_map(|holder| holder.content.as_deref());
        let mut blobs = present.map(ContentId::blob).chain([id.blob()]);
        if let ContentId::Patch(_) = id {
            is_first_stored = blobs.clone().any(|quilt| {
                self.entries.contains_key(&Key::new(&ContentId::Blob(quilt), NO_VAULT))
            });
        }
        let is_partial =
            self.overflow.as_ref().is_some_and(|overflow| blobs.any(|it| overflow.contains(&it)));
        IndexedId { holders, is_first_stored, is_partial }
    }

    /// Returns whether entries that were read at `at` still hold for a blob that may not have fit.
    pub(super) fn is_unchanged_since(&self, blob: &BlobId, at: Position) -> bool {
        at >= self.stale_before
            && self.overflow.as_ref().is_none_or(|it| it.is_unchanged_since(blob, at))
    }

    pub(in crate::names) fn has_file_in(&self, blob: &BlobId) -> bool {
        let start = Key::new(&ContentId::Blob(*blob), NO_VAULT);
        let mut entries = self.entries.range(start..).take_while(|(key, _)| key.blob == start.blob);
        entries.any(|(_, entry)| self.usable_holder(entry).is_some())
    }

    pub(super) fn entry_count(&self) -> usize {
        self.entries.len()
    }

    /// Returns whether a listing has closed the latest gap.
    pub(super) fn is_listed(&self) -> bool {
        self.listed_at >= self.stale_before
    }

    /// Inserts, replaces or removes an entry, unless a later change to it is known. A malformed entry is ignored.
    pub(super) fn apply(&mut self, wire: &IdEntry, at: Position) {
        let Ok(id) = ContentId::try_from(&wire.id[..]) else { return };
        let key = Key::new(&id, self.vault_number(&wire.vault));
        self.changed_at = self.changed_at.max(at);
        if let Some(overflow) = &mut self.overflow {
            overflow.record_change(&id.blob(), at);
        }
        let inserted_at = self.entries.get(&key).map(|entry| entry.at);
        if inserted_at.or_else(|| self.removed.get(&key).copied()).is_some_and(|known| known > at) {
            return;
        }
        let holder = match &wire.file {
            Some(file) if key.vault != NO_VAULT => Some(self.new_holder(&wire.vault, file)),
            None if key.vault == NO_VAULT && wire.first_stored => None,
            _ => {
                self.entries.remove(&key);
                self.removed.insert(key, at);
                return;
            }
        };
        // A dropped entry leaves no position, so a late event could add an outdated one. Nothing is added until the next listing.
        let is_full = self.has_overflowed || self.entries.len() >= self.capacity;
        // Marks are listed last. A file that fits keeps its mark, so that it needs no lookup.
        let completes_file = || holder.is_none() && self.has_file_in(&id.blob());
        if inserted_at.is_none() && is_full && !completes_file() {
            self.has_overflowed = true;
            let overflow =
                self.overflow.get_or_insert_with(|| Overflow::new(None, self.changed_at));
            overflow.insert(&id.blob());
            return;
        }
        self.entries.insert(key, Entry { at, holder });
    }

    pub(super) fn mark_stale_before(&mut self, at: Position) {
        self.stale_before = self.stale_before.max(at);
        self.has_overflowed &= self.is_listed();
    }

    /// Removes the stale entries, unless another gap has appeared since the listing started.
    pub(super) fn finish_listing(&mut self, started_at: Position) {
        let stale_before = self.stale_before;
        if started_at >= stale_before {
            self.listed_at = started_at;
            self.entries.retain(|_, entry| entry.at >= stale_before);
            self.overflow.take_if(|_| !self.has_overflowed);
        }
    }

    /// Forgets the removals up to `applied`, and the texts that no holder uses.
    pub(super) fn settle(&mut self, applied: Position) {
        self.settled_at = self.settled_at.max(applied);
        self.removed.retain(|_, at| *at > applied);
        self.removed.shrink_to_fit();
        self.texts.retain(|text| Arc::strong_count(text) > 1);
    }

    /// Iterates over the entries after a key, in their protobuf form.
    pub(super) fn export_after(&self, after: Option<Key>) -> impl Iterator<Item = (Key, IdEntry)> {
        let start = after.map_or(Bound::Unbounded, Bound::Excluded);
        self.entries.range((start, Bound::Unbounded)).map(|(key, entry)| {
            let holder = entry.holder.as_deref();
            let wire = IdEntry {
                id: key.id().to_vec().into(),
                vault: holder.map(|holder| holder.vault.to_string()).unwrap_or_default(),
                file: holder.map(IdHolder::to_wire),
                first_stored: holder.is_none(),
            };
            (*key, wire)
        })
    }

    fn usable_holder<'a>(&self, entry: &'a Entry) -> Option<&'a Arc<IdHolder>> {
        entry.holder.as_ref().filter(|_| entry.at >= self.stale_before)
    }

    fn vault_number(&mut self, vault: &str) -> u32 {
        if vault.is_empty() {
            return NO_VAULT;
        }
        if let Some(number) = self.vault_numbers.get(vault) {
            return *number;
        }
        let number = u32::try_from(self.vault_numbers.len() + 1).unwrap_or(u32::MAX);
        let vault = self.intern(vault);
        self.vault_numbers.insert(vault, number);
        number
    }

    fn intern(&mut self, text: &str) -> Arc<str> {
        if let Some(shared) = self.texts.get(text) {
            return Arc::clone(shared);
        }
        let shared: Arc<str> = text.into();
        self.texts.insert(Arc::clone(&shared));
        shared
    }

    fn new_holder(&mut self, vault: &str, file: &IdFile) -> Arc<IdHolder> {
        Arc::new(IdHolder {
            vault: self.intern(vault),
            kind: file.kind(),
            file: file.file.as_str().into(),
            version: file.version,
            created_at_ms: file.created_at_ms,
            media_type: self.intern(&file.media_type),
            content: ContentId::try_from(&file.content[..]).ok().map(Box::new),
        })
    }
}

impl IdHolder {
    fn to_wire(&self) -> IdFile {
        IdFile {
            file: self.file.to_string(),
            version: self.version,
            created_at_ms: self.created_at_ms,
            media_type: self.media_type.to_string(),
            kind: self.kind.into(),
            content: self.content.as_deref().map(ContentId::to_vec).unwrap_or_default().into(),
        }
    }
}
