//! CIDs: what IPFS calls blocks, by the hashes of their bytes.

use std::{
    cmp::Ordering,
    fmt,
    hash::{Hash, Hasher},
    str::FromStr,
};

use aws_lc_rs::digest::{SHA256, digest};
use bytes::Bytes;

use crate::{base, varint};

/// Bytes of the largest block that programs of IPFS send each other.
pub const MAX_BLOCK: usize = 2 << 20;

/// What IPFS calls content.
///
/// One of version 0 is equal to that of version 1 with the same codec and hash. Its text is that of version 1 in
/// base32, so equal CIDs have equal text, and it is safe as a cache key.
#[derive(Clone)]
pub struct Cid {
    codec: Codec,
    hash: Multihash,
    /// Whether it was written as version 0. Folders and streams repeat it as it was: the hash of a folder depends on
    /// that, and some readers of streams look for the CID that they know from a link.
    is_version_0: bool,
}

/// How the bytes of a block are to be read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Codec {
    /// As they are.
    Raw,
    /// As a node of dag-pb: a part of a file or of a folder.
    DagPb,
    /// In another way, by its number in the table of multicodec.
    Other(u64),
}

/// A hash, or the bytes themselves.
#[derive(Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
enum Multihash {
    Identity(Box<[u8]>),
    Sha2([u8; 32]),
    Blake3([u8; 32]),
    Blake2b([u8; 32]),
    /// A function and digest that cannot be verified here. Only links have one.
    Unsupported(u64, Box<[u8]>),
}

/// Why a text or bytes are no [`Cid`], or none that is served.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidCid {
    /// It is not written as a CID is.
    #[error("invalid CID; an IPFS CID starts with Qm or with a multibase prefix, as in bafy…")]
    Text,
    /// It ends too early or too late.
    #[error(
        "the CID is truncated or has extra characters; check that you copied exactly the whole CID"
    )]
    Length,
    /// Its version is not known.
    #[error("unsupported CID version {0}; only versions 0 and 1 are supported")]
    Version(u64),
    /// Nothing can be verified by its hash here.
    #[error(
        "the CID uses the unsupported hash function {0:#x}; sha2-256, blake3 and blake2b-256 are supported"
    )]
    Function(u64),
    /// Its hash was cut short, or bytes that stand in it are too many.
    #[error(
        "the CID's digest is {bytes} bytes long; it must be 32 bytes, or at most {} bytes for inline content",
        MAX_INLINE
    )]
    Digest {
        /// Bytes of it.
        bytes: usize,
    },
}

/// Bytes that may stand in a CID instead of a hash.
const MAX_INLINE: usize = 128;

/// Characters of the longest CID, in the base that takes most.
const MAX_TEXT: usize = 1 + 2 * (4 * varint::MAX_BYTES + MAX_INLINE);

/// Characters of a blob id and of a quilt patch id.
const WALRUS_TEXTS: [usize; 2] = [43, 50];

/// Hash functions by their numbers in the table of multicodec.
const IDENTITY: u64 = 0;
const SHA2_256: u64 = 0x12;
const BLAKE3: u64 = 0x1e;
const BLAKE2B_256: u64 = 0xb220;

impl Cid {
    /// How its block is to be read.
    pub fn codec(&self) -> Codec {
        self.codec
    }

    /// Its bytes as version 1.
    pub fn to_bytes(&self) -> Vec<u8> {
        let (function, digest) = self.hash.parts();
        let mut bytes = Vec::with_capacity(8 + digest.len());
        for number in [1, u64::from(self.codec), function, digest.len() as u64] {
            varint::put(&mut bytes, number);
        }
        bytes.extend_from_slice(digest);
        bytes
    }

    /// Its bytes in the version that it was read in.
    pub(crate) fn as_written(&self) -> Vec<u8> {
        let mut bytes = self.to_bytes();
        // Version 0 is the hash alone, without version and codec.
        if self.is_version_0 { bytes.split_off(2) } else { bytes }
    }

    /// Whether these are the bytes of its block.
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

    /// The block, where it stands in the CID itself. Nobody is asked for such blocks, and streams leave them out.
    pub fn inline(&self) -> Option<Bytes> {
        match &self.hash {
            Multihash::Identity(inline) => Some(Bytes::copy_from_slice(inline)),
            _ => None,
        }
    }

    /// Whether a part of a path that may name something on Walrus, too, is a CID.
    ///
    /// Some blob ids read as CIDs that hold a few bytes instead of a hash. No CID with a hash is as long as an id of
    /// Walrus, so a text of that length is none here; where only CIDs may stand, parse it instead.
    pub fn is_text(text: &str) -> bool {
        !WALRUS_TEXTS.contains(&text.len()) && text.parse::<Self>().is_ok()
    }

    /// What a block is called here.
    pub(crate) fn of(codec: Codec, block: &[u8]) -> Self {
        Self::with_sha2(codec, digest(&SHA256, block).as_ref())
    }

    /// That of a block with this SHA2-256.
    pub(crate) fn with_sha2(codec: Codec, digest: &[u8]) -> Self {
        let hash = Multihash::Sha2(digest.try_into().expect("SHA2-256 has 32 bytes"));
        Self { codec, hash, is_version_0: false }
    }

    /// Takes a CID off the front of bytes.
    pub(crate) fn take(bytes: &mut &[u8]) -> Result<Self, InvalidCid> {
        let cid = Self::take_any(bytes)?;
        cid.verifiable().map(|()| cid)
    }

    /// Reads the CID of a link. An unsupported hash is an error only when the link is followed.
    pub(crate) fn of_link(mut bytes: &[u8]) -> Result<Self, InvalidCid> {
        let cid = Self::take_any(&mut bytes)?;
        if bytes.is_empty() { Ok(cid) } else { Err(InvalidCid::Length) }
    }

    fn take_any(bytes: &mut &[u8]) -> Result<Self, InvalidCid> {
        let all = *bytes;
        if let [0x12, 0x20, rest @ ..] = all {
            let (digest, rest) = rest.split_first_chunk::<32>().ok_or(InvalidCid::Length)?;
            *bytes = rest;
            let hash = Multihash::Sha2(*digest);
            return Ok(Self { codec: Codec::DagPb, hash, is_version_0: true });
        }
        let mut number = || varint::take(bytes).ok_or(InvalidCid::Length);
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

    /// What makes two of them equal.
    fn content(&self) -> (Codec, &Multihash) {
        (self.codec, &self.hash)
    }
}

impl Multihash {
    fn new(function: u64, digest: &[u8]) -> Result<Self, InvalidCid> {
        let wrong = InvalidCid::Digest { bytes: digest.len() };
        let whole = || <[u8; 32]>::try_from(digest).map_err(|_| wrong.clone());
        match function {
            IDENTITY if digest.len() > MAX_INLINE => Err(wrong),
            IDENTITY => Ok(Self::Identity(digest.into())),
            SHA2_256 => whole().map(Self::Sha2),
            BLAKE3 => whole().map(Self::Blake3),
            BLAKE2B_256 => whole().map(Self::Blake2b),
            _ => Err(InvalidCid::Function(function)),
        }
    }

    fn parts(&self) -> (u64, &[u8]) {
        match self {
            Self::Identity(inline) => (IDENTITY, inline),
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
        let cid = Self::take(&mut bytes)?;
        if bytes.is_empty() { Ok(cid) } else { Err(InvalidCid::Length) }
    }
}

impl FromStr for Cid {
    type Err = InvalidCid;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if text.len() > MAX_TEXT {
            return Err(InvalidCid::Text);
        }
        // Version 0 has no letter for its base, which is always that of "z". Version 1 always has one.
        let is_version_0 = text.starts_with('Q');
        let (prefix, digits) = match text.as_bytes() {
            digits if is_version_0 => (b'z', digits),
            [prefix, digits @ ..] => (*prefix, digits),
            [] => return Err(InvalidCid::Text),
        };
        let bytes = base::decode(prefix, digits).ok_or(InvalidCid::Text)?;
        let cid = Self::try_from(&bytes[..])?;
        if cid.is_version_0 == is_version_0 { Ok(cid) } else { Err(InvalidCid::Text) }
    }
}

impl fmt::Display for Cid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&format!("b{}", base::base32(&self.to_bytes())))
    }
}

impl fmt::Debug for Cid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Cid({self})")
    }
}

impl PartialEq for Cid {
    fn eq(&self, other: &Self) -> bool {
        self.content() == other.content()
    }
}

impl Eq for Cid {}

impl Hash for Cid {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.content().hash(state);
    }
}

impl PartialOrd for Cid {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Cid {
    fn cmp(&self, other: &Self) -> Ordering {
        self.content().cmp(&other.content())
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
