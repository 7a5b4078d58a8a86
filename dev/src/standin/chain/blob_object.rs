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

/// A `Blob` object that was registered and certified in the first epoch of its term.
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
}

impl BlobObject {
    /// Encodes the object with version 1.
    pub(in crate::standin) fn encode(&self) -> ChainObject {
        let Term { start_epoch, end_epoch, is_permanent } = self.term;
        let mut out = BcsWriter::default();
        out.put(self.id.as_bytes()).u32(start_epoch).put(self.blob.as_bytes());
        out.u64(self.size).u8(RS2).u8(1).u32(start_epoch);
        out.put(self.storage.as_bytes()).u32(start_epoch).u32(end_epoch).u64(self.storage_size);
        out.u8((!is_permanent).into());
        let object_type = format!("{WALRUS_PACKAGE}::blob::Blob");
        let object = ChainObject::new(self.id, object_type, Owner::Address(self.owner), out.0);
        ChainObject { version: 1, ..object }
    }
}
