//! FIFO eviction, which copies pinned and recently read records to the head of the log.
//!
//! One segment is kept free for these copies, and they are synced before the originals are retired.
//! A crash in between leaves duplicates, which loading resolves.

use std::{collections::HashSet, io, ops::Range};

use wcdn_types::BlobId;

use super::{MAX_BATCH, Writer, save};
use crate::{
    device::{Buffer, Device},
    format::{BLOCK, DIGEST_SPAN, Header, MAX_EXTENT, Record, blocks, header_len},
    index::Entry,
    segment::is_erased,
};

/// Bytes read at once when looking for the headers of small records.
const READ_AHEAD: u64 = 256 << 10;

impl Writer<'_> {
    /// Rolls and evicts segments until the index, the head and the batch can hold a new record.
    pub(super) fn make_room(&mut self, extent: u64) -> io::Result<()> {
        let segments = self.volume.geometry.segments;
        // After one pass over the ring, only pins are left, and more passes would not free space.
        let pass_end = self.root.head;
        loop {
            let records = self.shared.catalog.lock().index.records() + self.pending.len() as u64;
            let (is_index_full, free) = (records >= self.max_records, self.free_segments());
            if !is_index_full && free > 0 && self.fits(extent + self.headroom()) {
                return self.reserve_batch(extent);
            }
            if free == segments - 1 || (!is_index_full && free > 1) {
                self.roll()?;
            } else {
                self.evict(self.root.tail <= pass_end)?;
                // Copying a long run of pins takes minutes, and purges must not wait for that.
                self.checkpoint(false)?;
            }
        }
    }

    /// Returns the space left unused in each segment, so that its records still fit in one segment
    /// when they are copied in different batches, with different padding.
    fn headroom(&self) -> u64 {
        self.volume.geometry.segment_size / (MAX_BATCH / 2) * BLOCK
    }

    fn free_segments(&self) -> u64 {
        self.volume.geometry.segments - (self.root.head - self.root.tail + 1)
    }

    /// Retires the oldest segment. Unless `may_keep` is set, even its pinned records are dropped.
    fn evict(&mut self, may_keep: bool) -> io::Result<()> {
        let (catalog, generation) = (&self.shared.catalog, self.root.tail);
        let segment_size = self.volume.geometry.segment_size;
        // Records that were read may take a quarter of the writes, on average.
        self.reinsertion_credit = segment_size.min(self.reinsertion_credit + segment_size / 4);
        self.pins.mark_stale();
        self.flush()?;

        let (entries, _) = self.list(generation);
        let mut window = Window::new(&self.volume.device, self.volume.geometry.segment(generation));
        let mut lost = HashSet::new();
        for &entry in &entries {
            let current = catalog.lock().index.get(entry);
            if let Some(entry) = current {
                lost.extend(self.reinsert(entry, &mut window, may_keep)?);
            }
        }
        self.flush()?;
        self.volume.device.sync()?;

        // No erasure is needed, because no checkpoint can be saved without the new tail.
        for entry in entries {
            catalog.lock().index.remove(entry);
        }
        self.root.tail += 1;
        lost.iter().for_each(|id| self.shared.policy.pin_lost(id));
        save(self.volume, &self.root)
    }

    /// Copies a record of the oldest segment if it should be kept. Returns its ID if it is pinned
    /// but cannot be kept.
    fn reinsert(
        &mut self,
        entry: Entry,
        window: &mut Window<'_>,
        may_keep: bool,
    ) -> io::Result<Option<BlobId>> {
        let (shared, key, generation) = (self.shared, self.root.key, self.root.tail);
        let location = entry.location();
        // The index has only part of the ID, so every header is read.
        let bytes = window.header(entry);
        let Some(header) = Header::decode(bytes, &key, generation, location) else {
            if !bytes.is_empty() && !is_erased(bytes) {
                shared.report_corruption(entry);
            }
            return Ok(None);
        };
        let (id, extent) = (header.record.key.id, header.extent());
        let token = header.record.token.max(shared.catalog.lock().min_token());
        if shared.policy.is_removed(&id, token) {
            return Ok(None);
        }

        let is_pinned = shared.policy.is_pinned(&id);
        let is_reserved = shared.policy.is_reserved(header.record.key);
        let lost = (is_pinned || is_reserved).then_some(id);
        let cost = self.pins.cost(entry.len());
        if !may_keep || (!self.fits(extent) && self.free_segments() == 0) {
            return Ok(lost);
        } else if is_reserved
            || is_pinned && (self.pins.contains(&id) || self.pins.admit(shared, &id, 0))
        {
            shared.writes.rate.charge(extent);
        } else if entry.was_hit()
            && cost <= self.reinsertion_credit
            && shared.writes.rate.try_charge(extent)
        {
            self.reinsertion_credit -= cost;
        } else {
            return Ok(lost);
        }

        let bytes = window.get(location..location + extent, 0);
        let header = Header::decode(bytes, &key, generation, location);
        let Some((record, body)) = header.and_then(|h| Some((h.record, h.body(bytes)?))) else {
            shared.report_corruption(entry);
            return Ok(lost);
        };
        if self.free_segments() > 0 && !self.fits(extent + self.headroom()) {
            self.roll()?;
        }
        self.reserve_batch(extent)?;
        self.append(Record { token, ..record }, body, Some(entry));
        Ok(None)
    }
}

/// A buffered view of one segment.
struct Window<'a> {
    device: &'a Device,
    segment: Range<u64>,
    buffer: Buffer,
    buffered: Range<u64>,
}

impl<'a> Window<'a> {
    fn new(device: &'a Device, segment: Range<u64>) -> Self {
        Self { device, segment, buffer: Buffer::zeroed(MAX_EXTENT + 2 * BLOCK), buffered: 0..0 }
    }

    /// Returns the bytes of a record's header, without verifying them.
    fn header(&mut self, entry: Entry) -> &[u8] {
        let (at, shortest) = (entry.location(), header_len(entry.len(), 0));
        let read_ahead = if entry.len() < DIGEST_SPAN { READ_AHEAD } else { 0 };
        let lengths = Header::lengths(self.get(at..at + shortest as u64, read_ahead));
        self.get(at..at + lengths.map_or(shortest, |(header, _)| header) as u64, read_ahead)
    }

    /// Returns a range of the segment. It is empty after a read error, so that a bad sector cannot
    /// stop eviction.
    fn get(&mut self, range: Range<u64>, read_ahead: u64) -> &[u8] {
        let end = range.end.min(self.segment.end);
        if range.start < self.buffered.start || end > self.buffered.end {
            let read = blocks(range.start..end.max(range.start + read_ahead).min(self.segment.end));
            let target = &mut self.buffer[..(read.end - read.start) as usize];
            if self.device.read_into(target, read.start).is_err() {
                self.buffered = 0..0;
                return if read_ahead > 0 { self.get(range, 0) } else { &[] };
            }
            self.buffered = read;
        }
        &self.buffer[(range.start - self.buffered.start) as usize..][..(end - range.start) as usize]
    }
}
