//! The in-memory index: 20 bytes per record, in buckets of sorted vectors.
//!
//! Entries are sorted by fingerprint and offset. A fingerprint is the ID's 20-bit removal slot, 20
//! more bits of the ID, and the 24-bit object number, so a slot, an ID and an object are each one
//! contiguous range. Different IDs can share a fingerprint, so reads compare the full key.

use std::ops::{Range, RangeInclusive};

use bytes::{Buf, BufMut};
use wcdn_types::{BlobId, removal_slot};

use crate::{
    Key,
    format::{RECORD_ALIGN, extent},
};

pub(crate) const MAX_OBJECT: u32 = (1 << 24) - 1;
pub(crate) const MAX_OFFSET: u64 = (1 << 34) - 1;
const SLOT_SHIFT: u32 = 44;

/// A range of fingerprints within one removal slot.
pub(crate) type Fingerprints = RangeInclusive<u64>;

/// Returns the fingerprint of a key, or `None` if its object number is out of range.
pub(crate) fn fingerprint(key: Key) -> Option<u64> {
    (key.object <= MAX_OBJECT).then(|| of_id(&key.id).start() | u64::from(key.object))
}

pub(crate) fn of_id(id: &BlobId) -> Fingerprints {
    let [_, _, _, a, b, c, ..] = *id.as_bytes();
    let more = u64::from(u32::from_le_bytes([a, b, c, 0]) >> 4);
    let first = (u64::from(removal_slot(id)) << SLOT_SHIFT) | (more << 24);
    first..=first | u64::from(MAX_OBJECT)
}

pub(crate) fn of_slot(slot: u32) -> Fingerprints {
    let first = u64::from(slot) << SLOT_SHIFT;
    first..=first | ((1 << SLOT_SHIFT) - 1)
}

pub(crate) fn slot_of(fingerprints: &Fingerprints) -> u32 {
    (fingerprints.start() >> SLOT_SHIFT) as u32
}

/// The description of one record, in the index and in segment tables.
#[derive(Debug, Clone, Copy)]
#[repr(C, packed(4))]
pub(crate) struct Entry {
    fingerprint: u64,
    /// Offset (34 bits), length (21), the hit flag (1) and the top of the location (8).
    bits: u64,
    location_low: u32,
}

impl Entry {
    pub(crate) const SIZE: usize = size_of::<Self>();
    const HIT: u64 = 1 << 8;

    pub(crate) fn new(key: Key, offset: u64, len: usize, location: u64) -> Self {
        let location = location / RECORD_ALIGN;
        Self {
            fingerprint: of_id(&key.id).start() | u64::from(key.object),
            bits: (offset << 30) | ((len as u64) << 9) | (location >> 32),
            location_low: location as u32,
        }
    }

    pub(crate) fn fingerprint(self) -> u64 {
        self.fingerprint
    }

    /// Returns the offset of the record's body in its object.
    pub(crate) fn offset(self) -> u64 {
        self.bits >> 30
    }

    pub(crate) fn len(self) -> usize {
        (self.bits >> 9) as usize & ((1 << 21) - 1)
    }

    pub(crate) fn end(self) -> u64 {
        self.offset() + self.len() as u64
    }

    /// Returns the offset of the record in the file.
    pub(crate) fn location(self) -> u64 {
        (((self.bits & 0xff) << 32) | u64::from(self.location_low)) * RECORD_ALIGN
    }

    /// Returns whether the record was read since it was written or loaded.
    pub(crate) fn was_hit(self) -> bool {
        self.bits & Self::HIT != 0
    }

    pub(crate) fn mark_hit(&mut self) {
        self.bits |= Self::HIT;
    }

    pub(crate) fn encode(self, out: &mut &mut [u8]) {
        out.put_u64_le(self.fingerprint);
        out.put_u64_le(self.bits);
        out.put_u32_le(self.location_low);
    }

    pub(crate) fn decode(bytes: &mut &[u8]) -> Self {
        let (fingerprint, bits) = (bytes.get_u64_le(), bytes.get_u64_le());
        Self { fingerprint, bits, location_low: bytes.get_u32_le() }
    }

    fn sort_key(self) -> (u64, u64) {
        (self.fingerprint, self.offset())
    }
}

/// The set of readable records.
///
/// Records of an object may overlap, but none contains another. The last record that starts at or
/// before an offset is therefore also the one that extends furthest.
#[derive(Debug)]
pub(crate) struct Index {
    buckets: Vec<Vec<Entry>>,
    records: u64,
    used_bytes: u64,
    /// Total capacity of the buckets, in entries.
    allocated: usize,
}

impl Index {
    /// Returns how many records fit in a memory limit, allowing for the buckets' spare capacity.
    pub(crate) fn max_records(memory: u64) -> u64 {
        (memory / 24).max(16)
    }

    pub(crate) fn new(max_records: u64) -> Self {
        let buckets = (max_records / 1024).clamp(1, 1 << 16).next_power_of_two() as usize;
        Self { buckets: vec![Vec::new(); buckets], records: 0, used_bytes: 0, allocated: 0 }
    }

    pub(crate) fn records(&self) -> u64 {
        self.records
    }

    pub(crate) fn used_bytes(&self) -> u64 {
        self.used_bytes
    }

    pub(crate) fn memory(&self) -> u64 {
        (self.allocated * Entry::SIZE + size_of_val(self.buckets.as_slice())) as u64
    }

    /// Returns one bucket, so that a caller can visit all entries without holding a lock for long.
    pub(crate) fn bucket(&self, number: usize) -> Option<&[Entry]> {
        self.buckets.get(number).map(Vec::as_slice)
    }

    pub(crate) fn entries(&self, fingerprints: &Fingerprints) -> &[Entry] {
        let (bucket, range) = self.locate(fingerprints);
        &self.buckets[bucket][range]
    }

    /// Returns the record that contains all of `range`.
    pub(crate) fn find(&mut self, key: Key, range: &Range<u64>) -> Option<&mut Entry> {
        let entry = self.last_at_or_before(fingerprint(key)?, range.start)?;
        (range.start <= range.end && range.end <= entry.end()).then_some(entry)
    }

    /// Returns whether records cover `range` without gaps.
    pub(crate) fn contains(&mut self, key: Key, mut range: Range<u64>) -> bool {
        loop {
            match self.find(key, &(range.start..range.start)).map(|entry| entry.end()) {
                Some(end) if end >= range.end => return true,
                Some(end) if end > range.start => range.start = end,
                _ => return false,
            }
        }
    }

    /// Returns the current state of an entry, if it is still indexed at the same location.
    pub(crate) fn get(&mut self, entry: Entry) -> Option<Entry> {
        let found = *self.last_at_or_before(entry.fingerprint, entry.offset())?;
        (found.location() == entry.location()).then_some(found)
    }

    /// Adds a record. Passes the records that it supersedes to `dropped`, or the new record itself
    /// if a larger one contains it.
    pub(crate) fn insert(&mut self, entry: Entry, mut dropped: impl FnMut(Entry)) {
        let previous = self.last_at_or_before(entry.fingerprint, entry.offset());
        if previous.is_some_and(|old| old.end() >= entry.end() && old.len() > entry.len()) {
            return dropped(entry);
        }
        let number = self.bucket_of(entry.fingerprint);
        let bucket = &self.buckets[number];
        let start = bucket.partition_point(|old| old.sort_key() < entry.sort_key());
        let superseded = bucket[start..]
            .iter()
            .take_while(|old| old.fingerprint == entry.fingerprint && old.end() <= entry.end());
        self.drain(number, start..start + superseded.count(), dropped);
        self.insert_at(number, start, entry);
    }

    /// Removes one record, and returns whether it was indexed.
    pub(crate) fn remove(&mut self, entry: Entry) -> bool {
        let number = self.bucket_of(entry.fingerprint);
        let bucket = &self.buckets[number];
        let at = bucket.partition_point(|old| old.sort_key() < entry.sort_key());
        let is_indexed = bucket.get(at).is_some_and(|old| old.location() == entry.location());
        self.drain(number, at..at + usize::from(is_indexed), drop);
        is_indexed
    }

    pub(crate) fn remove_range(&mut self, fingerprints: &Fingerprints, dropped: impl FnMut(Entry)) {
        let (bucket, range) = self.locate(fingerprints);
        self.drain(bucket, range, dropped);
    }

    pub(crate) fn clear(&mut self) {
        self.buckets.fill(Vec::new());
        (self.records, self.used_bytes, self.allocated) = (0, 0, 0);
    }

    /// Allocates space for these records in an empty index. Growing the buckets step by step would
    /// leave about a third as much memory again in the allocator's free lists.
    pub(crate) fn reserve(&mut self, entries: impl Iterator<Item = Entry>) {
        let mut counts = vec![0; self.buckets.len()];
        entries.for_each(|entry| counts[self.bucket_of(entry.fingerprint)] += 1);
        self.buckets = counts.into_iter().map(Vec::with_capacity).collect();
        self.allocated = self.buckets.iter().map(Vec::capacity).sum();
    }

    /// Adds a record during loading, newest first. The index is unusable until [`Self::sort`].
    pub(crate) fn push_unsorted(&mut self, entry: Entry) {
        let number = self.bucket_of(entry.fingerprint);
        self.insert_at(number, self.buckets[number].len(), entry);
    }

    /// Finishes loading, and passes superseded records to `dropped`.
    pub(crate) fn sort(&mut self, mut dropped: impl FnMut(Entry)) {
        (self.records, self.used_bytes) = (0, 0);
        let mut entries = Vec::new();
        for number in 0..self.buckets.len() {
            entries.extend(self.buckets[number].drain(..).rev());
            // The sort is stable, so the newest of two equal records is inserted last and wins.
            entries.sort_by_key(|entry| entry.sort_key());
            for entry in entries.drain(..) {
                self.insert(entry, &mut dropped);
            }
        }
    }

    fn bucket_of(&self, fingerprint: u64) -> usize {
        ((fingerprint >> 48) as usize * self.buckets.len()) >> 16
    }

    fn locate(&self, fingerprints: &Fingerprints) -> (usize, Range<usize>) {
        let number = self.bucket_of(*fingerprints.start());
        let bucket = &self.buckets[number];
        let start = bucket.partition_point(|entry| entry.fingerprint < *fingerprints.start());
        (number, start..bucket.partition_point(|entry| entry.fingerprint <= *fingerprints.end()))
    }

    fn last_at_or_before(&mut self, fingerprint: u64, offset: u64) -> Option<&mut Entry> {
        let number = self.bucket_of(fingerprint);
        let bucket = &mut self.buckets[number];
        let after = bucket.partition_point(|entry| entry.sort_key() <= (fingerprint, offset));
        bucket[..after].last_mut().filter(|entry| entry.fingerprint == fingerprint)
    }

    fn insert_at(&mut self, number: usize, at: usize, entry: Entry) {
        let bucket = &mut self.buckets[number];
        if bucket.len() == bucket.capacity() {
            // Doubling would leave a third of the memory unused.
            bucket.reserve_exact(bucket.len() / 16 + 4);
            self.allocated += bucket.capacity() - bucket.len();
        }
        bucket.insert(at, entry);
        self.records += 1;
        self.used_bytes += extent(entry.len(), 0);
    }

    fn drain(&mut self, number: usize, range: Range<usize>, mut dropped: impl FnMut(Entry)) {
        if range.is_empty() {
            return;
        }
        let bucket = &mut self.buckets[number];
        for entry in bucket.drain(range) {
            self.records -= 1;
            self.used_bytes -= extent(entry.len(), 0);
            dropped(entry);
        }
        let capacity = bucket.capacity();
        if capacity > bucket.len() + bucket.len() / 8 + 8 {
            bucket.shrink_to_fit();
            self.allocated -= capacity - bucket.capacity();
        }
    }
}
