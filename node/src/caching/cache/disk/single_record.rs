//! Reads of objects that are stored in one record.

use super::{DiskTier, Object, Stored};
use crate::entry::{Entry, budget::Reservation};

impl DiskTier {
    /// Returns the length of the object's record, if it has only one and that starts at offset 0. Does no I/O.
    pub(crate) fn single_record_length(&self, object: Object) -> Option<u64> {
        self.store.single_record_length(object.key()).filter(|_| self.is_readable())
    }

    /// Reads a record of `length` bytes into an entry. Returns `None` unless the record is the whole object.
    pub(crate) async fn load_single_record(
        &self,
        object: Object,
        length: u64,
        memory: Reservation,
    ) -> Option<Entry> {
        let chunk = self.check(object, self.store.read(object.key(), 0..length).await)?;
        let Stored { range, record, etag, owner_headers } = Stored::decode(&chunk)?;
        if range != (0..length) || record.total != length {
            return None;
        }
        Some(Entry::new(record, etag, vec![chunk.bytes], memory).with(owner_headers))
    }
}
