//! The `blob::Blob` object, which records one purchase on the chain.

use serde::{Deserialize, Serialize};
use wcdn_proto::{BlobId, ObjectId};

use super::{
    WALRUS_PACKAGE,
    layout::BcsWriter,
    ledger::{ChainObject, Owner},
};
use crate::standin::store::Term;

/// The encoding type RS2.
const RS2: u8 = 1;

/// A `Blob` object. It is registered and certified in the first epoch of its term.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::standin) struct BlobObject {
    pub(in crate::standin) id: ObjectId,
    pub(in crate::standin) owner: ObjectId,
    pub(in crate::standin) blob: BlobId,
    /// Length of the blob before encoding, in bytes.
    pub(in crate::standin) size: u64,
    /// ID of the `Storage` object inside it.
    pub(in crate::standin) storage: ObjectId,
    /// Reserved space in bytes.
    pub(in crate::standin) storage_size: u64,
    pub(in crate::standin) term: Term,
    /// Whether it still waits for its certification.
    #[serde(default)]
    pub(in crate::standin) is_uncertified: bool,
    #[serde(default)]
    pub(in crate::standin) version: u64,
    /// The sender of the transaction that last changed it.
    #[serde(default = "publisher_wallet")]
    pub(in crate::standin) sender: ObjectId,
}

/// The Sui address of the publisher's paying wallet, which sends its transactions.
pub(in crate::standin) const fn publisher_wallet() -> ObjectId {
    ObjectId::from_bytes([0x50; 32])
}

/// Returns the Move type of `Blob` objects.
pub(in crate::standin) fn blob_type() -> String {
    format!("{WALRUS_PACKAGE}::blob::Blob")
}

impl BlobObject {
    /// Creates a certified object that its owner has stored.
    pub(in crate::standin) fn new(
        id: ObjectId,
        owner: ObjectId,
        blob: BlobId,
        size: u64,
        storage_size: u64,
        term: Term,
    ) -> Self {
        // The same hex digits in reverse order.
        let mut storage = id.as_bytes().map(|byte| byte.rotate_left(4));
        storage.reverse();
        Self {
            id,
            owner,
            blob,
            size,
            storage: ObjectId::from_bytes(storage),
            storage_size,
            term,
            is_uncertified: false,
            version: 1,
            sender: owner,
        }
    }

    pub(in crate::standin) fn encode(&self) -> ChainObject {
        let Term { start_epoch, end_epoch, is_permanent } = self.term;
        let mut out = BcsWriter::default();
        out.put(self.id.as_bytes()).u32(start_epoch).put(self.blob.as_bytes());
        out.u64(self.size).u8(RS2).u8((!self.is_uncertified).into());
        if !self.is_uncertified {
            out.u32(start_epoch);
        }
        out.put(self.storage.as_bytes()).u32(start_epoch).u32(end_epoch).u64(self.storage_size);
        out.u8((!is_permanent).into());
        let object = ChainObject::new(self.id, blob_type(), Owner::Address(self.owner), out.0);
        ChainObject { version: self.version, ..object }
    }
}
