//! The keys and values of the index file.
//!
//! ```text
//! "b" | vault ID | 0 | blob ID   Record with `blob`
//! "n" | name key                 Record with `name`
//! "p"                            Record with `progress`
//! ```
//!
//! Each value ends with a checksum, because the database verifies its own only when it is opened.

use std::sync::Arc;

use bytes::Bytes;
use prost::Message;
use wcdn_types::{
    BlobId, Position,
    pb::{edge::v1 as edge, event::v1 as event},
};

/// The key of the progress record. It sorts after all others.
pub(super) const PROGRESS_KEY: &[u8] = b"p";

const CHECKSUM_BYTES: usize = 8;

/// A blob that one vault keeps warm.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct WarmBlob {
    pub(crate) id: BlobId,
    pub(crate) vault: Arc<str>,
    /// An estimate for a quilt of unknown length.
    pub(crate) size: u64,
    pub(crate) owner_key: u64,
    pub(crate) is_quilt: bool,
}

#[derive(Clone, Message)]
pub(super) struct Record {
    /// The value of [`Progress::listing`] when the record was written.
    #[prost(uint64, tag = "1")]
    pub(super) listing: u64,
    #[prost(message, optional, tag = "2")]
    pub(super) name: Option<event::Name>,
    #[prost(message, optional, tag = "3")]
    pub(super) blob: Option<edge::WarmBlob>,
    #[prost(message, optional, tag = "4")]
    pub(super) progress: Option<Progress>,
}

/// The index's place in the feed. It is committed together with each page.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Progress {
    #[prost(bytes = "bytes", tag = "1")]
    pub(super) cursor: Bytes,
    /// Every stored name reflects at least the events up to this position.
    #[prost(message, optional, tag = "2")]
    pub(super) position: Option<event::Position>,
    /// The number of the latest listing of the whole set.
    #[prost(uint64, tag = "3")]
    pub(super) listing: u64,
    /// Whether that listing has finished, and the records of earlier ones are deleted.
    #[prost(bool, tag = "4")]
    pub(super) is_complete: bool,
}

impl WarmBlob {
    pub(super) fn from_wire(wire: &edge::WarmBlob) -> Option<Self> {
        Some(Self {
            id: BlobId::try_from(&wire.id[..]).ok()?,
            vault: wire.vault.as_str().into(),
            size: wire.size,
            owner_key: wire.owner_key,
            is_quilt: wire.quilt,
        })
    }
}

impl Progress {
    pub(super) fn valid_at(&self) -> Position {
        self.position.into()
    }
}

impl Record {
    pub(super) fn to_value(&self, key: &[u8]) -> Vec<u8> {
        let mut value = self.encode_to_vec();
        let hash = checksum(key, &value);
        value.extend_from_slice(&hash.as_bytes()[..CHECKSUM_BYTES]);
        value
    }

    /// Returns `None` if the key or the value is damaged.
    pub(super) fn from_value(key: &[u8], value: &[u8]) -> Option<Self> {
        let (message, expected) = value.split_last_chunk::<CHECKSUM_BYTES>()?;
        let is_intact = checksum(key, message).as_bytes().starts_with(expected);
        Self::decode(message).ok().filter(|_| is_intact)
    }

    pub(super) fn warm_blob(&self) -> Option<WarmBlob> {
        WarmBlob::from_wire(self.blob.as_ref()?)
    }
}

pub(super) fn name_key(key: &[u8]) -> Vec<u8> {
    [b"n".as_slice(), key].concat()
}

/// Returns the key of a blob. With an empty `id`, it sorts just before the vault's blobs.
pub(super) fn blob_key(vault: &str, id: &[u8]) -> Vec<u8> {
    [b"b".as_slice(), vault.as_bytes(), b"\0".as_slice(), id].concat()
}

/// Returns a key that sorts just after a vault's blobs.
pub(super) fn end_of_vault(vault: &str) -> Vec<u8> {
    [b"b".as_slice(), vault.as_bytes(), b"\x01".as_slice()].concat()
}

fn checksum(key: &[u8], message: &[u8]) -> blake3::Hash {
    blake3::Hasher::new().update(key).update(message).finalize()
}
