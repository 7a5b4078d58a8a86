//! The on-disk format, version 1. Integers are little-endian.
//!
//! ```text
//! file        superblock | superblock | segment | segment | ...
//! segment     record | record | ... zeroes ... | table page 1 | table page 0
//!
//! superblock  magic 8 | version 4 | checksum 32 | file size 8 | key 32 | checkpoint 16
//!             | head 8 | tail 8 | zeroed 8
//! record      tag 16 | marker 8 | metadata length 4 | body length 4 | ID 32 | object 4
//!             | offset 8 | token 16 | digest 32 per 64 KiB of body | metadata | body
//! table page  tag 16 | pages in table 4 | entries in page 4 | index entry 20 | ...
//! ```
//!
//! Superblocks, table pages and write batches are aligned to 4 KiB, and records to 64 bytes.
//!
//! Each use of a segment has a generation number, and generation `g` occupies segment
//! `g % segments`. Generations `tail..=head` are live. The head receives new records and has no
//! table yet.
//!
//! A tag is a keyed BLAKE3 hash of the generation, the file offset, and the rest of the header or
//! page. It rejects damaged, stale and misplaced data, and record headers forged inside a body. The
//! marker is a keyed hash of the generation alone, which lets a scan find headers cheaply.

use std::ops::Range;

use bytes::{Buf, BufMut};
use wcdn_types::{BlobId, Position};

use crate::{Key, MAX_METADATA, MAX_RECORD, MIN_SIZE};

/// Alignment of all I/O.
pub(crate) const BLOCK: u64 = 4096;
pub(crate) const RECORD_ALIGN: u64 = 64;
/// Number of body bytes covered by one digest.
pub(crate) const DIGEST_SPAN: usize = 64 << 10;
pub(crate) const TAG: usize = 16;
/// Size of the largest record on disk.
pub(crate) const MAX_EXTENT: u64 = extent(MAX_RECORD, MAX_METADATA);
/// Largest file that the 40-bit locations in the index can address.
pub(crate) const MAX_SIZE: u64 = RECORD_ALIGN << 40;
pub(crate) const SUPERBLOCKS: [u64; 2] = [0, BLOCK];

const MAGIC: &[u8; 8] = b"WCDNDISK";
const VERSION: u32 = 1;
const FIXED_HEADER: usize = 92;
const FIRST_SEGMENT: u64 = 2 * BLOCK;

/// Returns the size of a record's header, including its digests and metadata.
pub(crate) const fn header_len(body: usize, metadata: usize) -> usize {
    FIXED_HEADER + body.div_ceil(DIGEST_SPAN) * blake3::OUT_LEN + metadata
}

/// Returns the space that a record occupies.
pub(crate) const fn extent(body: usize, metadata: usize) -> u64 {
    ((header_len(body, metadata) + body) as u64).next_multiple_of(RECORD_ALIGN)
}

/// Widens a range of the file to whole blocks.
pub(crate) const fn blocks(range: Range<u64>) -> Range<u64> {
    range.start / BLOCK * BLOCK..range.end.next_multiple_of(BLOCK)
}

/// The division of the file into segments, which depends only on the file's size.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Geometry {
    pub(crate) segments: u64,
    pub(crate) segment_size: u64,
}

impl Geometry {
    /// Chooses segments of up to about 64 MiB that hold a whole number of full records. There are
    /// at least 16, or 14 in the smallest files, because each must hold the largest record.
    pub(crate) fn new(size: u64) -> Self {
        const PER_RECORD: u64 = MAX_RECORD as u64 + 2 * BLOCK;
        const SLACK: u64 = MAX_METADATA as u64 + 4 * BLOCK;
        let usable = size.clamp(MIN_SIZE, MAX_SIZE) - FIRST_SEGMENT;
        let records = ((usable / 16 - SLACK) / PER_RECORD).clamp(1, 63);
        let segments = usable / (records * PER_RECORD + SLACK);
        Self { segments, segment_size: usable / segments / BLOCK * BLOCK }
    }

    /// Returns the range of the file that a generation occupies.
    pub(crate) fn segment(self, generation: u64) -> Range<u64> {
        let start = FIRST_SEGMENT + generation % self.segments * self.segment_size;
        start..start + self.segment_size
    }

    /// Returns the live generation that contains a file offset.
    pub(crate) fn generation(self, location: u64, head: u64) -> u64 {
        let segment = (location - FIRST_SEGMENT) / self.segment_size;
        head.saturating_sub((head + self.segments - segment) % self.segments)
    }
}

/// The random key of a file's tags.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct TagKey([u8; 32]);

impl TagKey {
    pub(crate) fn tag(&self, generation: u64, location: u64, bytes: &[u8]) -> [u8; TAG] {
        let mut hasher = blake3::Hasher::new_keyed(&self.0);
        hasher.update(&generation.to_le_bytes()).update(&location.to_le_bytes()).update(bytes);
        take(&mut hasher.finalize().as_bytes().as_slice())
    }

    pub(crate) fn marker(&self, generation: u64) -> [u8; 8] {
        take(&mut self.tag(generation, 0, &[]).as_slice())
    }
}

/// The root of the file's state.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Superblock {
    pub(crate) size: u64,
    pub(crate) key: TagKey,
    pub(crate) checkpoint: Position,
    /// The generation that receives new records.
    pub(crate) head: u64,
    /// The oldest live generation.
    pub(crate) tail: u64,
    /// The oldest generation that may still have content on disk.
    pub(crate) zeroed: u64,
}

impl Superblock {
    pub(crate) fn new(size: u64) -> Self {
        let key = TagKey(rand::random());
        Self { size, key, checkpoint: Position::ORIGIN, head: 0, tail: 0, zeroed: 0 }
    }

    pub(crate) fn encode(&self, block: &mut [u8]) {
        block.fill(0);
        let (mut prefix, fields) = block.split_at_mut(44);
        let mut out = &mut *fields;
        out.put_u64_le(self.size);
        out.put_slice(&self.key.0);
        for n in [self.checkpoint.epoch, self.checkpoint.seq, self.head, self.tail, self.zeroed] {
            out.put_u64_le(n);
        }
        prefix.put_slice(MAGIC);
        prefix.put_u32_le(VERSION);
        prefix.put_slice(blake3::hash(fields).as_bytes());
    }

    /// Parses one copy. The error is a reason for the log.
    pub(crate) fn decode(mut block: &[u8]) -> Result<Self, String> {
        if take(&mut block) != *MAGIC {
            return Err("the file has no superblock".into());
        }
        let version = block.get_u32_le();
        if version != VERSION {
            return Err(format!("format version {version} is not supported"));
        }
        if take(&mut block) != *blake3::hash(block).as_bytes() {
            return Err("the superblock is damaged".into());
        }
        Ok(Self {
            size: block.get_u64_le(),
            key: TagKey(take(&mut block)),
            checkpoint: Position { epoch: block.get_u64_le(), seq: block.get_u64_le() },
            head: block.get_u64_le(),
            tail: block.get_u64_le(),
            zeroed: block.get_u64_le(),
        })
    }
}

/// The fields of a record other than its body.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Record<'a> {
    pub(crate) key: Key,
    pub(crate) offset: u64,
    pub(crate) token: Position,
    pub(crate) metadata: &'a [u8],
}

impl Record<'_> {
    /// Encodes the record into `out`, which has the size of its [`extent`].
    pub(crate) fn encode(
        &self,
        body: &[u8],
        key: &TagKey,
        generation: u64,
        location: u64,
        out: &mut [u8],
    ) {
        let mut rest = &mut out[TAG..];
        rest.put_slice(&key.marker(generation));
        rest.put_u32_le(self.metadata.len() as u32);
        rest.put_u32_le(body.len() as u32);
        rest.put_slice(self.key.id.as_bytes());
        rest.put_u32_le(self.key.object);
        for n in [self.offset, self.token.epoch, self.token.seq] {
            rest.put_u64_le(n);
        }
        for span in body.chunks(DIGEST_SPAN) {
            rest.put_slice(blake3::hash(span).as_bytes());
        }
        rest.put_slice(self.metadata);
        rest.put_slice(body);
        rest.fill(0);
        let header = &out[TAG..header_len(body.len(), self.metadata.len())];
        let tag = key.tag(generation, location, header);
        out[..TAG].copy_from_slice(&tag);
    }
}

/// A record header whose tag is valid.
#[derive(Debug)]
pub(crate) struct Header<'a> {
    pub(crate) record: Record<'a>,
    /// Size of the header, and so the position of the body in the record.
    pub(crate) len: usize,
    pub(crate) body_len: usize,
    digests: &'a [u8],
}

impl<'a> Header<'a> {
    /// Returns the unverified sizes of the header and the body, if they are within the limits.
    pub(crate) fn lengths(bytes: &[u8]) -> Option<(usize, usize)> {
        let mut fields = bytes.get(TAG + 8..FIXED_HEADER)?;
        let (metadata, body) = (fields.get_u32_le() as usize, fields.get_u32_le() as usize);
        (metadata <= MAX_METADATA && body <= MAX_RECORD).then(|| (header_len(body, metadata), body))
    }

    /// Parses and verifies the header at the start of `bytes`.
    pub(crate) fn decode(
        bytes: &'a [u8],
        key: &TagKey,
        generation: u64,
        location: u64,
    ) -> Option<Self> {
        let (len, body_len) = Self::lengths(bytes)?;
        let (tag, header) = bytes.get(..len)?.split_at(TAG);
        if tag != key.tag(generation, location, header) {
            return None;
        }
        let mut fields = &header[16..];
        let key = Key { id: BlobId::from_bytes(take(&mut fields)), object: fields.get_u32_le() };
        let offset = fields.get_u64_le();
        let token = Position { epoch: fields.get_u64_le(), seq: fields.get_u64_le() };
        let (digests, metadata) = fields.split_at(header_len(body_len, 0) - FIXED_HEADER);
        Some(Self { record: Record { key, offset, token, metadata }, len, body_len, digests })
    }

    /// Verifies whole digest spans of the body, the first of which starts at body offset `start`.
    pub(crate) fn verify(&self, start: usize, spans: &[u8]) -> bool {
        let digests = self.digests.chunks(blake3::OUT_LEN).skip(start / DIGEST_SPAN);
        spans.chunks(DIGEST_SPAN).zip(digests).all(|(span, digest)| blake3::hash(span) == *digest)
    }

    /// Returns the body from `bytes`, which start with this header, if it is complete and intact.
    pub(crate) fn body<'b>(&self, bytes: &'b [u8]) -> Option<&'b [u8]> {
        bytes.get(self.len..self.len + self.body_len).filter(|body| self.verify(0, body))
    }

    pub(crate) fn extent(&self) -> u64 {
        extent(self.body_len, self.record.metadata.len())
    }
}

fn take<const N: usize>(bytes: &mut &[u8]) -> [u8; N] {
    let mut array = [0; N];
    bytes.copy_to_slice(&mut array);
    array
}
