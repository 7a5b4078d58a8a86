//! What is kept of a blob: a record of facts, and the bytes as slices.

mod block_size;
pub mod budget;
pub(crate) mod item;
pub mod quilt_index;
pub(crate) mod sendfile;
pub(crate) mod variants;

use std::{
    fs::File,
    ops::Range,
    sync::{Arc, OnceLock},
    time::{Duration, SystemTime},
};

use bytes::Bytes;
use http::HeaderValue;
use wcdn_types::{BlobId, Position};

use self::{
    block_size::block_size,
    budget::{Budget, Reservation},
    sendfile::{Charges, SendFile},
    variants::Variants,
};
use crate::{
    content::{
        media_type::{MediaType, SNIFFED, TextEncoding},
        owner_headers::OwnerHeaders,
    },
    traffic::EntryTrafficCounters,
};

/// What the cache finds an entry by.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Key {
    /// The blob.
    pub id: BlobId,
    /// Which part of it.
    pub part: Part,
}

/// A part of a blob that is kept on its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Part {
    /// All of it.
    Whole,
    /// Its first byte at most: what matters is how long the blob is.
    Probe,
    /// Its first bytes, fetched to learn what a blob too large to hold is.
    Beginning,
    /// One aligned piece of a blob too large to hold.
    Slice(u32),
    /// One file of a quilt, by its columns.
    Patch {
        /// First column.
        start: u16,
        /// One past the last column.
        end: u16,
    },
}

impl Part {
    /// Where in a blob of `total` bytes it lies, when slices have `slice` bytes.
    pub fn range(self, total: u64, slice: u64) -> Range<u64> {
        match self {
            Self::Whole => 0..total,
            Self::Probe => 0..total.min(1),
            Self::Beginning => 0..total.min(SNIFFED as u64),
            Self::Slice(n) => {
                let start = u64::from(n).saturating_mul(slice).min(total);
                start..start.saturating_add(slice).min(total)
            }
            // Where a file lies, only the index of its quilt knows.
            Self::Patch { .. } => 0..0,
        }
    }
}

/// How far the bytes were checked against the id.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Level {
    /// Not verified. Viewers receive such bytes only if verification is off.
    Origin,
    /// Another node of the cluster checked them, and its attestation was checked here.
    Attested,
    /// The id was computed from these bytes, here.
    Full,
}

impl Level {
    /// Every level, in the order of their numbers.
    pub const ALL: [Self; 3] = [Self::Origin, Self::Attested, Self::Full];

    /// The word that operators and viewers see.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Origin => "origin",
            Self::Attested => "attested",
            Self::Full => "full",
        }
    }

    /// Whether a viewer may keep the bytes for ever.
    pub const fn is_verified(self) -> bool {
        !matches!(self, Self::Origin)
    }
}

/// The facts of an entry; they travel with the bytes to other tiers and nodes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record {
    /// Bytes of the body.
    pub length: u64,
    /// Bytes of the whole blob: `length`, unless this is a part of it.
    pub total: u64,
    /// What the bytes are, decided by us.
    pub media: MediaType,
    /// How far they were checked.
    pub level: Level,
    /// BLAKE3 of the body: what an attestation vouches for.
    pub digest: blake3::Hash,
    /// The position applied when the original fetch began; a removal at a later one ends the entry.
    pub token: Position,
    /// When the original fetch ended.
    pub inserted: SystemTime,
}

/// A record with its bytes, as the memory tier keeps it. Never changed once built.
#[derive(Debug)]
pub struct Entry {
    record: Record,
    etag: HeaderValue,
    /// What is told of it beyond its record, for a file of a quilt.
    owner_headers: Option<Arc<OwnerHeaders>>,
    slices: Box<[Bytes]>,
    /// The text encoding of all of `slices`.
    encoding: TextEncoding,
    /// The same in a file, for those that are sent often.
    sendfile: Option<Box<SendFile>>,
    held: Arc<Reservation>,
    /// Where it is counted how often it is sent.
    tally: EntryTrafficCounters,
    /// Compressed variants, each with its own reservation.
    variants: OnceLock<Box<Variants>>,
    is_memory_only: bool,
}

/// How long an unverified length is used to choose how to fetch a blob.
const UNVERIFIED_LENGTH_TTL: Duration = Duration::from_secs(60);

/// Bytes of one slice of a body, the last one excepted.
pub const SLICE: usize = 1 << 20;

/// Bytes an entry costs beyond its body: the structs here, what they allocate, and its place among
/// others. 10,000 entries of 10 KiB took some 600 each, besides what mimalloc loses at the end of pages; to count how often one is
/// sent takes 96 more.
pub const OVERHEAD: u64 = 704;

impl Entry {
    /// An entry over `slices`, each [`SLICE`] long but the last, charged to `held`.
    pub fn new(
        record: Record,
        etag: HeaderValue,
        slices: Vec<Bytes>,
        mut held: Reservation,
    ) -> Self {
        debug_assert_eq!(slices.iter().map(|slice| slice.len() as u64).sum::<u64>(), record.length);
        held.shrink_to(cost(record.length));
        let sendfile = SendFile::of(record.length);
        Self {
            record,
            etag,
            owner_headers: None,
            encoding: TextEncoding::of(slices.iter().map(|slice| &slice[..])),
            slices: slices.into(),
            sendfile,
            held: Arc::new(held),
            tally: EntryTrafficCounters::default(),
            variants: OnceLock::new(),
            is_memory_only: false,
        }
    }

    /// Marks decrypted bytes. Neither they nor their variants are written to disk or to a `sendfile` copy.
    pub(crate) fn memory_only(self) -> Self {
        Self { is_memory_only: true, sendfile: None, ..self }
    }

    /// Returns whether the bytes must stay in this process's memory.
    pub(crate) fn is_memory_only(&self) -> bool {
        self.is_memory_only
    }

    /// The same entry, of which this is told.
    pub fn with(mut self, owner_headers: OwnerHeaders) -> Self {
        self.owner_headers =
            (owner_headers != OwnerHeaders::default()).then(|| Arc::new(owner_headers));
        self
    }

    /// The same bytes, checked to this level in the meantime.
    pub fn verified(&self, level: Level) -> Self {
        Self {
            record: Record { level, ..self.record.clone() },
            etag: self.etag.clone(),
            owner_headers: self.owner_headers.clone(),
            slices: self.slices.clone(),
            encoding: self.encoding,
            sendfile: SendFile::of(self.record.length).filter(|_| !self.is_memory_only),
            held: Arc::clone(&self.held),
            tally: EntryTrafficCounters::default(),
            variants: OnceLock::new(),
            is_memory_only: self.is_memory_only,
        }
    }

    /// The same entry, with another validator.
    pub(crate) fn with_etag(self, etag: HeaderValue) -> Self {
        Self { etag, ..self }
    }

    /// The same entry, charged to `held` instead, and to nothing else: it never lies in a file.
    pub fn held_by(&self, mut held: Reservation) -> Self {
        held.shrink_to(pinned_cost(self.record.length));
        Self {
            record: self.record.clone(),
            etag: self.etag.clone(),
            owner_headers: self.owner_headers.clone(),
            slices: self.slices.clone(),
            encoding: self.encoding,
            sendfile: None,
            held: Arc::new(held),
            tally: EntryTrafficCounters::default(),
            variants: OnceLock::new(),
            is_memory_only: self.is_memory_only,
        }
    }

    /// These bytes and their charge, with the facts of another entry of the same bytes. It never lies in a file.
    pub fn known_as(&self, other: &Self) -> Self {
        Self {
            record: other.record.clone(),
            etag: other.etag.clone(),
            owner_headers: other.owner_headers.clone(),
            slices: self.slices.clone(),
            encoding: self.encoding,
            sendfile: None,
            held: Arc::clone(&self.held),
            tally: EntryTrafficCounters::default(),
            variants: OnceLock::new(),
            is_memory_only: self.is_memory_only,
        }
    }

    /// The facts.
    pub fn record(&self) -> &Record {
        &self.record
    }

    /// The strong validator of the body, quoted.
    pub fn etag(&self) -> &HeaderValue {
        &self.etag
    }

    /// What is told of it beyond its record, if it is a file of a quilt.
    pub fn owner_headers(&self) -> Option<&Arc<OwnerHeaders>> {
        self.owner_headers.as_ref()
    }

    /// Where it is counted how often it is sent.
    pub(crate) fn tally(&self) -> &EntryTrafficCounters {
        &self.tally
    }

    /// Returns the first slice of the body.
    pub(crate) fn beginning(&self) -> &[u8] {
        self.slices.first().map_or(&[], |slice| slice)
    }

    /// Whether `media` has the charset UTF-8, and the body is not that.
    pub(crate) fn contradicts(&self, media: &MediaType) -> bool {
        self.encoding == TextEncoding::Other && media.asserts_utf8()
    }

    /// Removes the charset from the entry's type if the body contradicts it, or is only a part of the blob.
    pub(crate) fn with_checked_charset(mut self) -> Self {
        if self.record.length < self.record.total || self.contradicts(&self.record.media) {
            self.record.media = self.record.media.without_charset();
        }
        self
    }

    /// The body, in order.
    pub fn slices(&self) -> &[Bytes] {
        &self.slices
    }

    /// Returns whether the entry may still be used by an edge that verifies content. Only an unverified length expires.
    pub fn is_fresh(&self) -> bool {
        self.record.level.is_verified() || self.age() < UNVERIFIED_LENGTH_TTL
    }

    /// How long ago the bytes left their origin. Wall-clock time, since entries travel between
    /// nodes; a clock that was set back makes an entry young, never an error.
    pub fn age(&self) -> Duration {
        self.age_at(SystemTime::now())
    }

    /// The same for whoever knows what time it is.
    pub fn age_at(&self, now: SystemTime) -> Duration {
        now.duration_since(self.record.inserted).unwrap_or_default()
    }

    /// Whether dropping it would give its bytes back now: nobody else has it, or others of the same bytes.
    pub(crate) fn is_idle(self: &Arc<Self>) -> bool {
        Arc::strong_count(self) == 1 && Arc::strong_count(&self.held) == 1
    }

    /// Returns whether the entry's memory is charged to `budget`.
    pub(crate) fn is_charged_to(&self, budget: &Budget) -> bool {
        self.held.is_from(budget)
    }

    /// Returns the entry's size in memory, excluding its file and its variants.
    pub fn weight(&self) -> u64 {
        self.held.bytes()
    }

    /// The next piece of `range`, without copying; `None` when it is empty.
    pub fn piece(&self, range: &Range<u64>) -> Option<Bytes> {
        piece(&self.slices, range)
    }

    /// A file with the byte at `offset`, if they are sent often and `charge` finds room for so many bytes there.
    pub(crate) fn file_charged(
        &self,
        offset: u64,
        charge: impl FnOnce(u64) -> Option<Charges>,
    ) -> Option<&File> {
        let sendfile = self.sendfile.as_deref()?;
        let n = usize::try_from(offset / SLICE as u64).ok()?;
        let slice = self.slices.get(n)?;
        sendfile.file(n, slice, || charge(slice.len() as u64))
    }

    /// Has the file written again from the bytes here, if there is one.
    pub(crate) fn renew_file(&self) {
        if let Some(sendfile) = &self.sendfile {
            sendfile.renew();
        }
    }
}

/// Returns the memory that a cached body of `length` bytes costs, including the allocator's rounding.
pub fn cost(length: u64) -> u64 {
    block_size(length).saturating_add(OVERHEAD)
}

/// Returns the part of `cache.pinned_memory` that a body uses. Operators plan pins by their length, so it is not rounded.
pub(crate) fn pinned_cost(length: u64) -> u64 {
    length.saturating_add(OVERHEAD)
}

/// The longest run of `range` that lies within one of `slices`, each [`SLICE`] long but the last.
pub(crate) fn piece(slices: &[Bytes], range: &Range<u64>) -> Option<Bytes> {
    if range.is_empty() {
        return None;
    }
    let index = usize::try_from(range.start / SLICE as u64).ok()?;
    let slice = slices.get(index)?;
    let base = index as u64 * SLICE as u64;
    let from = usize::try_from(range.start - base).ok()?;
    let to = usize::try_from((range.end - base).min(slice.len() as u64)).ok()?;
    (from < to).then(|| slice.slice(from..to))
}
