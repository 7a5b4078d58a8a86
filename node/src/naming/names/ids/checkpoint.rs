//! Encoding of the ID index, for the state directory and for new peers. Call these functions on a blocking thread.
//!
//! ```text
//! checkpoint = epoch | seq | flags (1) | overflow filter, if flagged | length-delimited messages wcdn.event.v1.IdEntry
//! ```
//!
//! The entries are valid at least up to that position. An incomplete index keeps only its first-stored marks.

use std::sync::atomic::Ordering::Relaxed;

use prost::Message as _;
use wcdn_types::{Position, pb::event::v1::IdEntry};

use super::{
    IdIndex,
    overflow::{FILTER_BYTES, Overflow},
};

/// Flag for a checkpoint whose files are valid.
const IS_COMPLETE: u8 = 1;

/// Flag for a checkpoint with an overflow filter.
const HAS_OVERFLOW: u8 = 2;

/// Number of entries that are encoded under one lock. Requests would otherwise queue behind a waiting event.
const ENTRIES_PER_LOCK: usize = 256;

/// Maximum number of entries that a new peer receives, so that the whole state stays below its size limit.
const MAX_ENTRIES_FOR_PEERS: usize = 1 << 20;

impl IdIndex {
    /// Appends a checkpoint to `bytes`. Returns false, and appends nothing, if the index has no state worth saving.
    pub(in crate::names) fn encode(&self, bytes: &mut Vec<u8>) -> bool {
        // Read the position first: whatever is read afterwards is valid at least up to it.
        let applied = self.log.positions.applied();
        let table = self.table.read();
        if !table.is_listed() && table.entry_count() == 0 && table.overflow.is_none() {
            return false;
        }
        let was_complete = table.is_listed();
        let at = applied.max(table.stale_before);
        bytes.extend([at.epoch, at.seq].map(u64::to_le_bytes).as_flattened());
        let flag = bytes.len();
        bytes.push(0);
        if let Some(overflow) = &table.overflow {
            bytes[flag] = HAS_OVERFLOW;
            bytes.extend_from_slice(overflow.filter());
        }
        drop(table);
        let mut after = None;
        loop {
            let table = self.table.read();
            let start = after;
            for (key, entry) in table.export_after(start).take(ENTRIES_PER_LOCK) {
                after = Some(key);
                if was_complete || entry.first_stored {
                    bytes.extend(entry.encode_length_delimited_to_vec());
                }
            }
            if after == start {
                let has_new_gap = table.stale_before > at;
                if was_complete && !has_new_gap {
                    bytes[flag] |= IS_COMPLETE;
                }
                return true;
            }
        }
    }

    /// Loads the checkpoint of an earlier process. The journal has every confirmed event after `journal_start`.
    pub(in crate::names) fn restore(&self, bytes: &[u8], journal_start: Position) -> Option<()> {
        self.load(bytes, |saved| {
            (saved >= journal_start && saved.epoch == journal_start.epoch).then_some(saved)
        })
    }

    /// Returns a checkpoint for a new peer. It is empty if the index is too large.
    pub(crate) fn export(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        let fits = self.table.read().entry_count() <= MAX_ENTRIES_FOR_PEERS;
        if fits {
            self.encode(&mut bytes);
        }
        bytes
    }

    /// Loads the export of a peer that had applied the log up to `at`. Every later event can replace an entry.
    pub(crate) fn import(&self, bytes: &[u8], at: Position) {
        let accept = |saved: Position| (saved.epoch == at.epoch && saved >= at).then_some(at);
        if !bytes.is_empty() && self.load(bytes, accept).is_none() {
            tracing::warn!("cannot decode a peer's ID index; it needs a control plane");
        }
        self.is_dirty.store(true, Relaxed);
    }

    /// Loads a checkpoint. `accept` maps its position to the one to use, or to `None` if it is stale.
    fn load(&self, bytes: &[u8], accept: impl FnOnce(Position) -> Option<Position>) -> Option<()> {
        let (epoch, rest) = bytes.split_first_chunk::<8>()?;
        let (seq, rest) = rest.split_first_chunk::<8>()?;
        let (flag, mut rest) = rest.split_first()?;
        let saved = Position { epoch: u64::from_le_bytes(*epoch), seq: u64::from_le_bytes(*seq) };
        let valid_at = accept(saved).filter(|_| flag & IS_COMPLETE != 0);
        if !self.is_enabled {
            return Some(());
        }
        let has_overflow = flag & HAS_OVERFLOW != 0;
        if has_overflow {
            let filter;
            (filter, rest) = rest.split_first_chunk::<FILTER_BYTES>()?;
            let changed_at = valid_at.map_or(Position::ORIGIN, |_| saved);
            self.table.write().overflow = Some(Overflow::new(Some(filter), changed_at));
        }
        while !rest.is_empty() {
            let entry = IdEntry::decode_length_delimited(&mut rest).ok()?;
            if valid_at.is_some() || entry.first_stored {
                self.table.write().apply(&entry, valid_at.unwrap_or(Position::ORIGIN));
            }
        }
        if let Some(at) = valid_at {
            let mut table = self.table.write();
            // The entries that did not fit may fit now, so the index is listed again. It is usable meanwhile.
            if !has_overflow {
                table.finish_listing(at);
            }
            table.settle(at);
        }
        Some(())
    }
}
