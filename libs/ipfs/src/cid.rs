//! CIDs: the content hashes that identify IPFS blocks.

use std::{
    cmp::Ordering,
    fmt,
    hash::{Hash, Hasher},
    str::FromStr,
};

use aws_lc_rs::digest::{SHA256, digest};
use bytes::Bytes;

use crate::{base, varint};

/// Maximum size in bytes of a block that IPFS implementations exchange.
pub const MAX_BLOCK: usize = 2 << 20;

/// An IPFS content identifier.
///
/// A version 0 CID equals the version 1 CID with the same codec and hash. CIDs are displayed as version 1 in base32, so
/// equal CIDs have equal text, which is safe as a cache key.
#[derive(Clone)]
pub struct Cid {
    codec: Codec,
    hash: Multihash,
    /// Whether it was parsed as version 0. Folders and CAR streams preserve the version, because a folder's hash
    /// depends on it and some CAR readers look for the exact CID from a link.
    is_version_0: bool,
}

/// The format of a block.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Codec {
    /// Raw bytes.
    Raw,
    /// A dag-pb node: part of a file or folder.
    DagPb,
    /// Another format, identified by its multicodec code.
    Other(u64),
}

/// A digest, or the inlined content itself.
#[derive(Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
enum Multihash {
    Identity(Box<[u8]>),
    Sha2([u8; 32]),
    Blake3([u8; 32]),
    Blake2b([u8; 32]),
    /// A function and digest that cannot be verified here. Only links have one.
    Unsupported(u64, Box<[u8]>),
}

/// An error for a malformed or unsupported [`Cid`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidCid {
    /// The text is not a valid CID encoding.
    #[error("invalid CID; an IPFS CID starts with Qm or with a multibase prefix, as in bafy…")]
    Text,
    /// The CID is truncated or has trailing data.
    #[error(
        "the CID is truncated or has extra characters; check that you copied exactly the whole CID"
    )]
    Length,
    /// The CID version is unsupported.
    #[error("unsupported CID version {0}; only versions 0 and 1 are supported")]
    Version(u64),
    /// The hash function is unsupported.
    #[error(
        "the CID uses the unsupported hash function {0:#x}; sha2-256, blake3 and blake2b-256 are supported"
    )]
    Function(u64),
    /// The digest is truncated, or the inline content is too long.
    #[error(
        "the CID's digest is {bytes} bytes long; it must be 32 bytes, or at most {} bytes for inline content",
        MAX_INLINE_BYTES
    )]
    Digest {
        /// Digest length in bytes.
        bytes: usize,
    },
}

/// Maximum size in bytes of content inlined in a CID.
const MAX_INLINE_BYTES: usize = 128;

/// Maximum length of a CID's text, in the least compact base.
const MAX_TEXT_LEN: usize = 1 + 2 * (4 * varint::MAX_BYTES + MAX_INLINE_BYTES);

/// Text lengths of a blob ID and a quilt patch ID.
const WALRUS_ID_LENGTHS: [usize; 2] = [43, 50];

/// Multicodec codes of the hash functions.
const IDENTITY_HASH_CODE: u64 = 0;
const SHA2_256: u64 = 0x12;
const BLAKE3: u64 = 0x1e;
const BLAKE2B_256: u64 = 0xb220;

impl Cid {
    /// Returns the format of the block.
    pub fn codec(&self) -> Codec {
        self.codec
    }

    /// Returns the binary encoding as version 1.
    pub fn to_bytes(&self) -> Vec<u8> {
        let (function, digest) = self.hash.code_and_digest();
        let mut bytes = Vec::with_capacity(8 + digest.len());
        for number in [1, u64::from(self.codec), function, digest.len() as u64] {
            varint::write_varint(&mut bytes, number);
        }
        bytes.extend_from_slice(digest);
        bytes
    }

    /// Returns the binary encoding in the version in which the CID was parsed.
    pub(crate) fn to_original_bytes(&self) -> Vec<u8> {
        let mut bytes = self.to_bytes();
        // Version 0 is the hash alone, without version and codec.
        if self.is_version_0 { bytes.split_off(2) } else { bytes }
    }

    /// Returns whether `block` matches this CID.
    pub fn verifies(&self, block: &[u8]) -> bool {
        match &self.hash {
            Multihash::Identity(inline) => **inline == *block,
            Multihash::Sha2(hash) => digest(&SHA256, block).as_ref() == hash,
            Multihash::Blake3(hash) => blake3::hash(block).as_bytes() == hash,
            Multihash::Blake2b(hash) => {
                blake2b_simd::Params::new().hash_length(32).hash(block).as_bytes() == hash
            }
            Multihash::Unsupported(..) => false,
        }
    }

    /// Checks that its hash is supported. That can fail only for a link in a block: parsing rejects other such CIDs.
    ///
    /// # Errors
    /// [`InvalidCid::Function`], [`InvalidCid::Digest`].
    pub fn verifiable(&self) -> Result<(), InvalidCid> {
        match &self.hash {
            Multihash::Unsupported(function, digest) => Multihash::new(*function, digest).map(drop),
            _ => Ok(()),
        }
    }

    /// Returns the block if it is inlined in the CID. Such blocks are never fetched, and CAR streams omit them.
    pub fn inline(&self) -> Option<Bytes> {
        match &self.hash {
            Multihash::Identity(inline) => Some(Bytes::copy_from_slice(inline)),
            _ => None,
        }
    }

    /// Returns whether a path segment, which could also be a Walrus ID, is a CID.
    ///
    /// Some blob IDs parse as CIDs with inline content. No hashed CID has the length of a Walrus ID, so text of that
    /// length is rejected. Where only CIDs are allowed, parse the text instead.
    pub fn is_cid_path_segment(text: &str) -> bool {
        !WALRUS_ID_LENGTHS.contains(&text.len()) && text.parse::<Self>().is_ok()
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `is_cid_path_segment`")]
    pub fn is_text(text: &str) -> bool {
        Self::is_cid_path_segment(text)
    }

    /// Computes the SHA2-256 CID of a block.
    pub(crate) fn from_block(codec: Codec, block: &[u8]) -> Self {
        Self::from_sha2_digest(codec, digest(&SHA256, block).as_ref())
    }

    /// Creates a CID from a SHA2-256 digest.
    pub(crate) fn from_sha2_digest(codec: Codec, digest: &[u8]) -> Self {
        let hash = Multihash::Sha2(digest.try_into().expect("SHA2-256 has 32 bytes"));
        Self { codec, hash, is_version_0: false }
    }

    /// Consumes a CID from the front of `bytes`.
    pub(crate) fn consume_supported_cid(bytes: &mut &[u8]) -> Result<Self, InvalidCid> {
        let cid = Self::consume_cid_with_any_hash(bytes)?;
        cid.verifiable().map(|()| cid)
    }

    /// Reads the CID of a link. An unsupported hash is an error only when the link is followed.
    pub(crate) fn from_link(mut bytes: &[u8]) -> Result<Self, InvalidCid> {
        let cid = Self::consume_cid_with_any_hash(&mut bytes)?;
        if bytes.is_empty() { Ok(cid) } else { Err(InvalidCid::Length) }
    }

    fn consume_cid_with_any_hash(bytes: &mut &[u8]) -> Result<Self, InvalidCid> {
        let all = *bytes;
        if let [0x12, 0x20, rest @ ..] = all {
            let (digest, rest) = rest.split_first_chunk::<32>().ok_or(InvalidCid::Length)?;
            *bytes = rest;
            let hash = Multihash::Sha2(*digest);
            return Ok(Self { codec: Codec::DagPb, hash, is_version_0: true });
        }
        let mut number = || varint::read_varint(bytes).ok_or(InvalidCid::Length);
        let version = number()?;
        if version != 1 {
            return Err(InvalidCid::Version(version));
        }
        let (codec, function, length) = (number()?, number()?, number()?);
        let length = usize::try_from(length).map_err(|_| InvalidCid::Length)?;
        let (digest, rest) = bytes.split_at_checked(length).ok_or(InvalidCid::Length)?;
        let hash = Multihash::new(function, digest)
            .unwrap_or_else(|_| Multihash::Unsupported(function, digest.into()));
        *bytes = rest;
        Ok(Self { codec: codec.into(), hash, is_version_0: false })
    }

    /// Returns the fields that determine equality.
    fn equality_key(&self) -> (Codec, &Multihash) {
        (self.codec, &self.hash)
    }
}

impl Multihash {
    fn new(function: u64, digest: &[u8]) -> Result<Self, InvalidCid> {
        let error = InvalidCid::Digest { bytes: digest.len() };
        let full_digest = || <[u8; 32]>::try_from(digest).map_err(|_| error.clone());
        match function {
            IDENTITY_HASH_CODE if digest.len() > MAX_INLINE_BYTES => Err(error),
            IDENTITY_HASH_CODE => Ok(Self::Identity(digest.into())),
            SHA2_256 => full_digest().map(Self::Sha2),
            BLAKE3 => full_digest().map(Self::Blake3),
            BLAKE2B_256 => full_digest().map(Self::Blake2b),
            _ => Err(InvalidCid::Function(function)),
        }
    }

    fn code_and_digest(&self) -> (u64, &[u8]) {
        match self {
            Self::Identity(inline) => (IDENTITY_HASH_CODE, inline),
            Self::Sha2(hash) => (SHA2_256, hash),
            Self::Blake3(hash) => (BLAKE3, hash),
            Self::Blake2b(hash) => (BLAKE2B_256, hash),
            Self::Unsupported(function, digest) => (*function, digest),
        }
    }
}

impl TryFrom<&[u8]> for Cid {
    type Error = InvalidCid;

    fn try_from(mut bytes: &[u8]) -> Result<Self, Self::Error> {
        let cid = Self::consume_supported_cid(&mut bytes)?;
        if bytes.is_empty() { Ok(cid) } else { Err(InvalidCid::Length) }
    }
}

impl FromStr for Cid {
    type Err = InvalidCid;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if text.len() > MAX_TEXT_LEN {
            return Err(InvalidCid::Text);
        }
        // Version 0 has no letter for its base, which is always that of "z". Version 1 always has one.
        let is_version_0 = text.starts_with('Q');
        let (prefix, digits) = match text.as_bytes() {
            digits if is_version_0 => (b'z', digits),
            [prefix, digits @ ..] => (*prefix, digits),
            [] => return Err(InvalidCid::Text),
        };
        let bytes = base::decode_multibase(prefix, digits).ok_or(InvalidCid::Text)?;
        let cid = Self::try_from(&bytes[..])?;
        if cid.is_version_0 == is_version_0 { Ok(cid) } else { Err(InvalidCid::Text) }
    }
}

impl fmt::Display for Cid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&format!("b{}", base::encode_base32(&self.to_bytes())))
    }
}

impl fmt::Debug for Cid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Cid({self})")
    }
}

impl PartialEq for Cid {
    fn eq(&self, other: &Self) -> bool {
        self.equality_key() == other.equality_key()
    }
}

impl Eq for Cid {}

impl Hash for Cid {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.equality_key().hash(state);
    }
}

impl PartialOrd for Cid {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Cid {
    fn cmp(&self, other: &Self) -> Ordering {
        self.equality_key().cmp(&other.equality_key())
    }
}

impl From<u64> for Codec {
    fn from(number: u64) -> Self {
        match number {
            0x55 => Self::Raw,
            0x70 => Self::DagPb,
            _ => Self::Other(number),
        }
    }
}

impl From<Codec> for u64 {
    fn from(codec: Codec) -> Self {
        match codec {
            Codec::Raw => 0x55,
            Codec::DagPb => 0x70,
            Codec::Other(number) => number,
        }
    }
}

#[cfg(test)]
mod tests;
