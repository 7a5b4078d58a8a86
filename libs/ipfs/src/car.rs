//! Blocks in a stream: CAR files of version 1.
//!
//! ```text
//! length ‖ header    DAG-CBOR: {"roots": [CID, …], "version": 1}
//! length ‖ CID ‖ block
//! …
//! ```
//!
//! A stream may end behind any block, so whoever reads one must know which blocks it needs. Nothing is said of roots:
//! they are what the sender says, and a reader knows what it asked for.

use std::collections::VecDeque;

use bytes::{Buf as _, Bytes};

use crate::{Cid, InvalidCid, MAX_BLOCK, varint};

/// Reads blocks as the bytes of a stream come, however they are cut.
///
/// After an error, nothing behind it can be read. Beside what was pushed and not read yet, it holds one block.
#[derive(Debug, Default)]
pub struct Reader {
    waiting: VecDeque<Bytes>,
    /// As much of a length as has come.
    length: Vec<u8>,
    section: Option<Section>,
    has_header: bool,
}

/// What stands behind a length, as much as has come.
#[derive(Debug)]
struct Section {
    length: usize,
    bytes: Vec<u8>,
}

/// Why bytes are no stream of blocks, or one that lies.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidCar {
    /// It begins with something else.
    #[error("the response does not start with the header of an IPFS archive (CAR version 1)")]
    Header,
    /// A block is larger than blocks are, or there is none where one should be.
    #[error(
        "the IPFS archive (CAR file) declares a block that is empty or larger than {} bytes",
        MAX_BLOCK
    )]
    Length,
    /// A block has no name, or one by which it cannot be verified.
    #[error("a block in the IPFS archive (CAR file) has no verifiable CID")]
    Cid(#[from] InvalidCid),
    /// A block is another than it is called.
    #[error("the content of block {0} in the IPFS archive (CAR file) does not match its CID")]
    OtherBlock(Cid),
}

/// Bytes of the longest header that is read: it has room for hundreds of roots, and gateways send one.
const MAX_HEADER: usize = 16 << 10;

/// Bytes of the longest CID with its block.
const MAX_SECTION: usize = 256 + MAX_BLOCK;

/// DAG-CBOR of a map of two, the first of which is a list of one link.
const ROOT: &[u8] = b"\xa2\x65roots\x81\xd8\x2a";

/// DAG-CBOR of what follows the roots.
const VERSION: &[u8] = b"\x67version\x01";

impl Reader {
    /// Of a stream that has not begun.
    pub fn new() -> Self {
        Self::default()
    }

    /// Takes what came.
    pub fn push(&mut self, bytes: Bytes) {
        self.waiting.push_back(bytes);
    }

    /// The next block, proved by its CID; `None` until more comes. It has memory of its own.
    ///
    /// # Errors
    /// [`InvalidCar`]: whoever sends this is broken, or lies.
    #[allow(clippy::should_implement_trait, reason = "None is not the end, so this is no iterator")]
    pub fn next(&mut self) -> Result<Option<(Cid, Bytes)>, InvalidCar> {
        while let Some(section) = self.section()? {
            if self.has_header {
                return block(&section).map(Some);
            }
            if !section.windows(VERSION.len()).any(|part| part == VERSION) {
                return Err(InvalidCar::Header);
            }
            self.has_header = true;
        }
        Ok(None)
    }

    /// Whether the stream may end here: its header was there, and no block was begun.
    pub fn is_at_boundary(&self) -> bool {
        let is_between = self.section.is_none() && self.length.is_empty();
        self.has_header && is_between && self.waiting.iter().all(Bytes::is_empty)
    }

    /// What stands behind the next length, once all of it is there.
    fn section(&mut self) -> Result<Option<Bytes>, InvalidCar> {
        while let Some(piece) = self.waiting.front_mut() {
            if piece.is_empty() {
                self.waiting.pop_front();
                continue;
            }
            let Some(Section { length, bytes }) = &mut self.section else {
                self.length.push(piece.get_u8());
                self.section = self.announced()?;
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

    /// Room for what a length announces, once that is whole. It is refused before anything of it is kept.
    fn announced(&mut self) -> Result<Option<Section>, InvalidCar> {
        let is_whole = self.length.last().is_some_and(|byte| *byte < 0x80);
        if !is_whole && self.length.len() < varint::MAX_BYTES {
            return Ok(None);
        }
        let (wrong, most) = if self.has_header {
            (InvalidCar::Length, MAX_SECTION)
        } else {
            (InvalidCar::Header, MAX_HEADER)
        };
        let length = varint::take(&mut &self.length[..]);
        let length = length.and_then(|length| usize::try_from(length).ok());
        let length = length.filter(|length| (1..=most).contains(length)).ok_or(wrong)?;
        self.length.clear();
        Ok(Some(Section { length, bytes: Vec::with_capacity(length) }))
    }
}

fn block(section: &Bytes) -> Result<(Cid, Bytes), InvalidCar> {
    let mut rest = &section[..];
    let cid = Cid::take(&mut rest)?;
    if rest.len() > MAX_BLOCK {
        return Err(InvalidCar::Length);
    }
    if !cid.verifies(rest) {
        return Err(InvalidCar::OtherBlock(cid));
    }
    Ok((cid, section.slice_ref(rest)))
}

/// The beginning of a stream, which names what was asked for.
pub fn header(root: &Cid) -> Vec<u8> {
    let cid = root.as_written();
    // A link is a byte string: a zero, then the CID.
    let length = u8::try_from(cid.len() + 1).expect("a CID is shorter than 256 bytes");
    let (short, long) = ([0x40 | length], [0x58, length]);
    let string = if length < 24 { &short[..] } else { &long[..] };
    behind_length(&[ROOT, string, &[0], &cid, VERSION])
}

/// A block of a stream. Readers that follow links expect the very CID of the link that led to it, so that is the one
/// to give: it is written in the version that it was read in.
pub fn section(cid: &Cid, block: &[u8]) -> Vec<u8> {
    behind_length(&[&cid.as_written(), block])
}

fn behind_length(parts: &[&[u8]]) -> Vec<u8> {
    let length: usize = parts.iter().map(|part| part.len()).sum();
    let mut bytes = Vec::with_capacity(varint::MAX_BYTES + length);
    varint::put(&mut bytes, length as u64);
    parts.iter().for_each(|part| bytes.extend_from_slice(part));
    bytes
}

#[cfg(test)]
mod tests;
