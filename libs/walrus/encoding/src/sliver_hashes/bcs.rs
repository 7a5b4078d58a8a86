//! The metadata of a blob as storage nodes send it (BCS):
//!
//! ```text
//! blob id (32) ‖ 0x00 (V1) ‖ 0x01 (RS2) ‖ length u64 LE ‖ ULEB128 n ‖ n × (primary ‖ secondary)
//! each hash: 0x01 ‖ 32 bytes
//! ```

use wcdn_types::BlobId;

use super::{RS2, SliverHashes};
use crate::Encoding;

/// Bytes that are no metadata of the blob.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum InvalidMetadata {
    /// They are not laid out as metadata is.
    #[error("the blob's metadata is malformed at byte {at}")]
    Malformed {
        /// Where they cease to make sense.
        at: usize,
    },
    /// They hold hashes for another number of shards.
    #[error(
        "the blob's metadata is for {found} shards, but the Walrus network has {expected} shards"
    )]
    Shards {
        /// How many they hold.
        found: u64,
        /// How many there should be.
        expected: u16,
    },
    /// They are well formed and give another id.
    #[error("the metadata belongs to a different blob, {actual}")]
    OtherBlob {
        /// The id that follows from them.
        actual: BlobId,
    },
}

impl SliverHashes {
    /// Bytes of the metadata of any blob.
    pub const fn bcs_len(encoding: Encoding) -> usize {
        let pairs = encoding.n_shards() as usize;
        let count = if pairs < 1 << 7 {
            1
        } else if pairs < 1 << 14 {
            2
        } else {
            3
        };
        42 + count + pairs * 66
    }

    /// The metadata as storage nodes send it.
    pub fn to_bcs(&self) -> Vec<u8> {
        let mut out = Vec::with_capacity(Self::bcs_len(self.encoding));
        out.extend_from_slice(self.blob_id().as_bytes());
        out.extend_from_slice(&[0, RS2]);
        out.extend_from_slice(&self.length.to_le_bytes());
        let mut count = self.primary.len();
        while count >= 0x80 {
            out.push(u8::try_from(count & 0x7f).expect("seven bits") | 0x80);
            count >>= 7;
        }
        out.push(u8::try_from(count).expect("seven bits"));
        for digest in self.primary.iter().zip(&self.secondary).flat_map(|(p, s)| [p, s]) {
            out.push(1);
            out.extend_from_slice(digest);
        }
        out
    }

    /// Reads metadata and proves that it is of blob `id`.
    ///
    /// # Errors
    /// [`InvalidMetadata`].
    pub fn from_bcs(
        encoding: Encoding,
        id: &BlobId,
        bytes: &[u8],
    ) -> Result<Self, InvalidMetadata> {
        let hashes = parse(encoding, bytes)?;
        let actual = hashes.blob_id();
        if actual == *id { Ok(hashes) } else { Err(InvalidMetadata::OtherBlob { actual }) }
    }
}

fn parse(encoding: Encoding, bytes: &[u8]) -> Result<SliverHashes, InvalidMetadata> {
    let mut rest = bytes;
    let total = bytes.len();
    let mut take = |count: usize| {
        let at = total - rest.len();
        let (taken, left) =
            rest.split_at_checked(count).ok_or(InvalidMetadata::Malformed { at })?;
        rest = left;
        Ok((taken, at))
    };
    take(32)?;
    let (kind, at) = take(2)?;
    if kind != [0, RS2] {
        return Err(InvalidMetadata::Malformed { at });
    }
    let (length, at) = take(8)?;
    let length = u64::from_le_bytes(length.try_into().expect("eight bytes were taken"));
    encoding.symbol_size(length).map_err(|_| InvalidMetadata::Malformed { at })?;
    let expected = encoding.n_shards();
    let mut found = 0_u64;
    for shift in [0, 7, 14] {
        let (byte, at) = take(1)?;
        found |= u64::from(byte[0] & 0x7f) << shift;
        if byte[0] < 0x80 {
            break;
        }
        if shift == 14 {
            return Err(InvalidMetadata::Malformed { at });
        }
    }
    if found != u64::from(expected) {
        return Err(InvalidMetadata::Shards { found, expected });
    }
    let mut digests = [(); 2].map(|()| Vec::with_capacity(expected.into()));
    for n in 0..2 * usize::from(expected) {
        let (node, at) = take(33)?;
        if node[0] != 1 {
            return Err(InvalidMetadata::Malformed { at });
        }
        digests[n % 2].push(node[1..].try_into().expect("32 bytes are left"));
    }
    if !rest.is_empty() {
        return Err(InvalidMetadata::Malformed { at: total - rest.len() });
    }
    let [primary, secondary] = digests;
    Ok(SliverHashes { encoding, length, primary, secondary })
}
