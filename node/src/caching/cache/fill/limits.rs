//! The sizes that decide how a blob is fetched.

use std::time::Duration;

use wcdn_types::BlobId;
use wcdn_walrus::Encoding;

use super::request::FillRequest;
use crate::config::{Config, Mode};

/// Offset from which a read of a smaller blob is worth its own request.
pub(super) const MIN_SEEK_BYTES: u64 = 1 << 20;

/// How long a fill waits for storage nodes to return the hashes of a blob that is served in slices.
pub(super) const LONG_PROOF_PATIENCE: Duration = Duration::from_secs(3);

#[derive(Debug, Clone, Copy)]
pub(super) struct Limits {
    /// Up to here nothing leaves before the check, or before the end where nothing is checked.
    pub(super) hold: u64,
    /// Up to here a blob is held as a whole.
    pub(super) whole: u64,
    /// What blobs that arrive may take together.
    pub(super) arriving: u64,
    /// What those of them may take that nobody reads just now.
    pub(super) unread: u64,
    /// No blob is longer than this.
    pub(super) encodable: u64,
    /// Larger ones come in slices of this, or a little more.
    pub(super) slice: u64,
    pub(super) encoding: Encoding,
    /// The ID of the empty blob, which needs no origin.
    pub(super) empty_blob: BlobId,
    /// Whether bytes are verified before readers receive them.
    pub(super) checks: bool,
    /// Whether rows are verified, and are short enough that fetching them out of order is worthwhile.
    pub(super) has_short_rows: bool,
    /// The share of blobs attested by others that are checked again.
    pub(super) recheck: f64,
    /// How long a received body waits for its hashes before its blob ID is computed instead.
    pub(super) hash_wait: Duration,
    /// Fills at once.
    fills: usize,
}

/// Share of the memory budget that all blobs may take which are on their way, however much they evict.
const ARRIVING_SHARE: u64 = 2;

/// Share of it that those may take that nobody reads: whoever asks for a little of many would else empty the cache.
const UNREAD_SHARE: u64 = 4;

/// Share of it that one blob may take: so three of the largest may arrive at once, and smaller ones beside them.
const WHOLE_SHARE: u64 = 8;

/// A body of this size is here a moment after its first byte: to share it while it grows would cost more
/// than it gains.
const SHORT: u64 = 64 << 10;

/// With fewer, as in networks for tests, a row is a large part of a blob, and there is nothing to gain by it.
const MANY_ROWS: u16 = 64;

/// Length of the largest quilt that is fetched whole for one of its files.
pub(crate) const MAX_SMALL_QUILT: u64 = 4 << 20;

/// About the time that computing a blob ID takes.
const HASH_WAIT: Duration = Duration::from_millis(200);

impl Limits {
    pub(super) fn of(config: &Config, encoding: Encoding) -> Self {
        let checks = config.verify.mode != Mode::Off;
        let share = config.cache.memory.bytes() / WHOLE_SHARE;
        Self {
            hold: if checks { config.verify.hold.bytes() } else { SHORT },
            whole: if checks { share.min(config.verify.max.bytes()) } else { share },
            arriving: config.cache.memory.bytes() / ARRIVING_SHARE,
            unread: config.cache.memory.bytes() / UNREAD_SHARE,
            encodable: encoding.max_blob_len(),
            slice: config.fetch.slice.bytes(),
            encoding,
            empty_blob: wcdn_walrus::empty_blob_id(encoding),
            checks,
            has_short_rows: checks && encoding.rows() >= MANY_ROWS,
            recheck: if checks { config.verify.recheck } else { 0.0 },
            hash_wait: config.liveness.scale(HASH_WAIT),
            fills: config.fetch.max_fills,
        }
    }

    /// Bytes of a slice of a blob of `total` bytes: whole rows, which can be proved.
    pub(super) fn slice_of(&self, total: Option<u64>) -> u64 {
        let symbol = total.and_then(|total| self.encoding.symbol_size(total).ok());
        match symbol {
            Some(symbol) => {
                self.slice.next_multiple_of(u64::from(self.encoding.columns()) * symbol as u64)
            }
            None => self.slice,
        }
    }

    /// Fills at once for whoever is not a viewer of this node: a half is kept for those.
    pub(super) fn fills_behind(&self) -> usize {
        (self.fills / 2).max(1)
    }

    /// Fills at once.
    pub(super) fn fills_for(&self, request: &FillRequest) -> usize {
        if request.is_from_peer { self.fills_behind() } else { self.fills }
    }
}
