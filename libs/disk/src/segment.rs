//! Segment tables, and the scan that recovers a segment without one.
//!
//! A table lists a segment's records in file order. Each page has its own tag, so erasing a record
//! rewrites only one page.

use std::{io, ops::Range};

use bytes::{Buf, BufMut};

use crate::{
    device::{Buffer, Device},
    format::{BLOCK, Geometry, Header, MAX_EXTENT, RECORD_ALIGN, TAG, TagKey, blocks},
    index::Entry,
};

const PAGE: usize = BLOCK as usize;
const ENTRIES_PER_PAGE: usize = (PAGE - TAG - 8) / Entry::SIZE;
const SCAN_WINDOW: u64 = 4 << 20;

/// The entries of each page of a table.
pub(crate) type Pages = Vec<Vec<Entry>>;

/// Returns the size of a table with this many entries.
pub(crate) fn table_size(entries: usize) -> u64 {
    entries.div_ceil(ENTRIES_PER_PAGE).max(1) as u64 * BLOCK
}

/// The cache file, with everything needed to interpret its segments.
pub(crate) struct Volume {
    pub(crate) device: Device,
    pub(crate) geometry: Geometry,
    pub(crate) key: TagKey,
}

impl Volume {
    /// Reads a table. Returns `None` if any page is missing, damaged or unreadable.
    pub(crate) fn read_table(&self, generation: u64) -> Option<Pages> {
        let segment = self.geometry.segment(generation);
        let first = segment.end - BLOCK;
        let page = self.device.read(first..segment.end).ok()?;
        let (count, entries) = self.decode_page(&page, generation, first)?;
        let mut pages = vec![entries];
        let rest = self.device.read(segment.end - count * BLOCK..first).ok()?;
        for (number, page) in (1..).zip(rest.rchunks(PAGE)) {
            pages.push(self.decode_page(page, generation, first - number * BLOCK)?.1);
        }
        Some(pages)
    }

    pub(crate) fn write_table(&self, generation: u64, entries: &[Entry]) -> io::Result<()> {
        let size = table_size(entries.len());
        let end = self.geometry.segment(generation).end;
        let mut buffer = Buffer::zeroed(size);
        let mut chunks = entries.chunks(ENTRIES_PER_PAGE);
        for (number, page) in (1..).zip(buffer.rchunks_mut(PAGE)) {
            let entries = chunks.next().unwrap_or_default();
            self.encode_page(page, generation, end - number * BLOCK, size / BLOCK, entries);
        }
        self.device.write(&buffer, end - size)
    }

    /// Rewrites the pages of a table that list records for which `is_erased` returns true.
    pub(crate) fn prune_table(
        &self,
        generation: u64,
        is_erased: impl Fn(&Entry) -> bool,
    ) -> io::Result<()> {
        let pages = self.read_table(generation).unwrap_or_default();
        let count = pages.len() as u64;
        for (number, mut entries) in (1..).zip(pages) {
            if entries.iter().any(&is_erased) {
                entries.retain(|entry| !is_erased(entry));
                let at = self.geometry.segment(generation).end - number * BLOCK;
                let mut page = Buffer::zeroed(BLOCK);
                self.encode_page(&mut page, generation, at, count, &entries);
                self.device.write(&page, at)?;
            }
        }
        Ok(())
    }

    /// Finds a segment's intact records, and returns them with the end of the last one.
    ///
    /// Everything else is zeroed and synced, including any old table. A record that only looked
    /// damaged this time therefore cannot reappear in a later scan.
    pub(crate) fn scan(&self, generation: u64) -> io::Result<(Vec<Entry>, u64)> {
        let segment = self.geometry.segment(generation);
        let marker = self.key.marker(generation);
        let mut buffer = Buffer::zeroed(SCAN_WINDOW.min(self.geometry.segment_size));
        let mut entries = Vec::new();
        let (mut at, mut last_end, mut has_garbage) = (segment.start, segment.start, false);
        while at < segment.end {
            let start = blocks(at..at).start;
            let end = segment.end.min(start + SCAN_WINDOW);
            let window = &mut buffer[..(end - start) as usize];
            if self.device.read_into(window, start).is_err() {
                window.fill(0xff);
            }
            // Any record that starts before this limit ends within the window.
            let limit = if end == segment.end { end } else { end - MAX_EXTENT };
            while at < limit {
                let bytes = &window[(at - start) as usize..];
                let header = (bytes[TAG..].starts_with(&marker))
                    .then(|| Header::decode(bytes, &self.key, generation, at))
                    .flatten()
                    .filter(|header| header.body(bytes).is_some());
                if let Some(header @ Header { record, body_len, .. }) = header {
                    if has_garbage {
                        self.device.zero(last_end..at)?;
                    }
                    entries.push(Entry::new(record.key, record.offset, body_len, at));
                    at += header.extent();
                    (last_end, has_garbage) = (at, false);
                } else if bytes.starts_with(&[0; PAGE]) {
                    at += BLOCK;
                } else {
                    has_garbage |= !is_erased(bytes);
                    at += RECORD_ALIGN;
                }
            }
        }
        if has_garbage {
            self.device.zero(last_end..segment.end)?;
        }
        self.device.sync()?;
        Ok((entries, last_end))
    }

    fn encode_page(&self, page: &mut [u8], generation: u64, at: u64, count: u64, list: &[Entry]) {
        let (tag, content) = page.split_at_mut(TAG);
        let mut out = &mut *content;
        out.put_u32_le(count as u32);
        out.put_u32_le(list.len() as u32);
        list.iter().for_each(|entry| entry.encode(&mut out));
        tag.copy_from_slice(&self.key.tag(generation, at, content));
    }

    /// Returns the number of pages in the table, and the entries of this page.
    fn decode_page(&self, page: &[u8], generation: u64, at: u64) -> Option<(u64, Vec<Entry>)> {
        let (tag, mut content) = page.split_at(TAG);
        (tag == self.key.tag(generation, at, content)).then(|| {
            let (count, entries) = (content.get_u32_le(), content.get_u32_le());
            (count.into(), (0..entries).map(|_| Entry::decode(&mut content)).collect())
        })
    }
}

/// Returns whether the bytes at a record's location have been zeroed.
pub(crate) fn is_erased(bytes: &[u8]) -> bool {
    bytes.starts_with(&[0; RECORD_ALIGN as usize])
}

/// Returns the ranges to zero in order to erase the records at the sorted `locations`. Each range
/// extends to the next record in `listed`, or to `end`, so no header has to be trusted.
pub(crate) fn erase_ranges(locations: &[u64], listed: &[Entry], end: u64) -> Vec<Range<u64>> {
    let mut ranges: Vec<Range<u64>> = Vec::new();
    for &location in locations {
        let next = listed.get(listed.partition_point(|entry| entry.location() <= location));
        let until = next.map_or(end, |entry| entry.location());
        match ranges.last_mut() {
            Some(last) if last.end >= location => last.end = until,
            _ => ranges.push(location..until),
        }
    }
    ranges
}
