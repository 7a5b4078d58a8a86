//! Streaming reader and writer for CAR version 1 archives.
//!
//! ```text
//! length ‖ header    DAG-CBOR: {"roots": [CID, …], "version": 1}
//! length ‖ CID ‖ block
//! …
//! ```
//!
//! A stream may end after any block, so the caller must know which blocks it needs. Roots are not exposed: they are
//! only the sender's claim, and the caller knows what it requested.

use std::collections::VecDeque;

use bytes::{Buf as _, Bytes};

use crate::{Cid, InvalidCid, MAX_BLOCK, varint};

/// An incremental CAR parser that accepts input split at any position.
///
/// Nothing can be read after an error. It buffers one block in addition to the unread input.
#[derive(Debug, Default)]
pub struct Reader {
    input: VecDeque<Bytes>,
    /// The bytes of a length prefix received so far.
    length_prefix: Vec<u8>,
    section: Option<PartialSection>,
    has_header: bool,
}

/// A partly received, length-prefixed section.
#[derive(Debug)]
struct PartialSection {
    length: usize,
    bytes: Vec<u8>,
}

/// An error for a malformed or corrupt CAR stream.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidCar {
    /// The stream does not start with a CAR version 1 header.
    #[error("the response does not start with the header of an IPFS archive (CAR version 1)")]
    Header,
    /// A section is empty or exceeds the block size limit.
    #[error(
        "the IPFS archive (CAR file) declares a block that is empty or larger than {} bytes",
        MAX_BLOCK
    )]
    Length,
    /// A block's CID is malformed or cannot be verified.
    #[error("a block in the IPFS archive (CAR file) has no verifiable CID")]
    Cid(#[from] InvalidCid),
    /// A block does not match its CID.
    #[error("the content of block {0} in the IPFS archive (CAR file) does not match its CID")]
    OtherBlock(Cid),
}

/// Maximum header size in bytes. Enough for hundreds of roots; gateways send one.
const MAX_HEADER_BYTES: usize = 16 << 10;

/// Maximum size in bytes of a CID and its block.
const MAX_SECTION_BYTES: usize = 256 + MAX_BLOCK;

/// DAG-CBOR prefix of a two-entry map whose first entry is a list of one link.
const HEADER_ROOTS_PREFIX: &[u8] = b"\xa2\x65roots\x81\xd8\x2a";

/// DAG-CBOR of the version entry, which follows the roots.
const HEADER_VERSION_ENTRY: &[u8] = b"\x67version\x01";

impl Reader {
    /// Creates a reader at the start of a stream.
    pub fn new() -> Self {
        Self::default()
    }

    /// Appends received bytes.
    pub fn push(&mut self, bytes: Bytes) {
        self.input.push_back(bytes);
    }

    /// Returns the next block, verified against its CID, or `None` if more input is needed. The block has its own
    /// allocation.
    ///
    /// # Errors
    /// [`InvalidCar`] if the sender is faulty or malicious.
    #[allow(clippy::should_implement_trait, reason = "None is not the end, so this is no iterator")]
    pub fn next(&mut self) -> Result<Option<(Cid, Bytes)>, InvalidCar> {
        while let Some(section) = self.next_section()? {
            if self.has_header {
                return parse_block(&section).map(Some);
            }
            if !section.windows(HEADER_VERSION_ENTRY.len()).any(|part| part == HEADER_VERSION_ENTRY)
            {
                return Err(InvalidCar::Header);
            }
            self.has_header = true;
        }
        Ok(None)
    }

    /// Returns whether the stream may end here: the header has been read and no block is incomplete.
    pub fn is_at_boundary(&self) -> bool {
        let is_between = self.section.is_none() && self.length_prefix.is_empty();
        self.has_header && is_between && self.input.iter().all(Bytes::is_empty)
    }

    /// Returns the next section once it is complete.
    fn next_section(&mut self) -> Result<Option<Bytes>, InvalidCar> {
        while let Some(piece) = self.input.front_mut() {
            if piece.is_empty() {
                self.input.pop_front();
                continue;
            }
            let Some(PartialSection { length, bytes }) = &mut self.section else {
                self.length_prefix.push(piece.get_u8());
                self.section = self.begin_section()?;
                continue;
            };
            let taken = piece.split_to(piece.len().min(*length - bytes.len()));
            bytes.extend_from_slice(&taken);
            if bytes.len() == *length {
                return Ok(self.section.take().map(|section| section.bytes.into()));
            }
        }
        Ok(None)
    }

    /// Allocates a section once its length prefix is complete. Rejects an invalid length before buffering any data.
    fn begin_section(&mut self) -> Result<Option<PartialSection>, InvalidCar> {
        let is_complete = self.length_prefix.last().is_some_and(|byte| *byte < 0x80);
        if !is_complete && self.length_prefix.len() < varint::MAX_BYTES {
            return Ok(None);
        }
        let (error, max_length) = if self.has_header {
            (InvalidCar::Length, MAX_SECTION_BYTES)
        } else {
            (InvalidCar::Header, MAX_HEADER_BYTES)
        };
        let length = varint::read_varint(&mut &self.length_prefix[..]);
        let length = length.and_then(|length| usize::try_from(length).ok());
        let length = length.filter(|length| (1..=max_length).contains(length)).ok_or(error)?;
        self.length_prefix.clear();
        Ok(Some(PartialSection { length, bytes: Vec::with_capacity(length) }))
    }
}

fn parse_block(section: &Bytes) -> Result<(Cid, Bytes), InvalidCar> {
    let mut rest = &section[..];
    let cid = Cid::consume_supported_cid(&mut rest)?;
    if rest.len() > MAX_BLOCK {
        return Err(InvalidCar::Length);
    }
    if !cid.verifies(rest) {
        return Err(InvalidCar::OtherBlock(cid));
    }
    Ok((cid, section.slice_ref(rest)))
}

/// Encodes a CAR header with one root.
pub fn header(root: &Cid) -> Vec<u8> {
    let cid = root.to_original_bytes();
    // A link is a byte string: a zero byte, then the CID.
    let length = u8::try_from(cid.len() + 1).expect("a CID is shorter than 256 bytes");
    let (short, long) = ([0x40 | length], [0x58, length]);
    let string = if length < 24 { &short[..] } else { &long[..] };
    length_prefixed(&[HEADER_ROOTS_PREFIX, string, &[0], &cid, HEADER_VERSION_ENTRY])
}

/// Encodes one block of a stream. Pass the CID from the link to the block, because readers expect exactly that CID. It
/// is written in the version in which it was parsed.
pub fn section(cid: &Cid, block: &[u8]) -> Vec<u8> {
    length_prefixed(&[&cid.to_original_bytes(), block])
}

fn length_prefixed(parts: &[&[u8]]) -> Vec<u8> {
    let length: usize = parts.iter().map(|part| part.len()).sum();
    let mut bytes = Vec::with_capacity(varint::MAX_BYTES + length);
    varint::write_varint(&mut bytes, length as u64);
    parts.iter().for_each(|part| bytes.extend_from_slice(part));
    bytes
}

#[cfg(test)]
mod tests;
