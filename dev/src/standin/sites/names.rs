//! SuiNS names. Every change raises the version of the name's record object.

use wcdn_proto::ObjectId;

use super::{Sites, layout};
use crate::standin::chain::{
    field::{FieldKey, hash_id},
    ledger::NameRecord,
    now_ms,
};

const REGISTRATION_MS: u64 = 365 * 86_400_000;

impl Sites {
    /// Registers a name such as `docs.sui` for one year from now, or repoints it. With `None`, it points to no site.
    /// A subname of a registered name becomes a leaf: it has its parent's NFT and the expiry 0.
    pub fn register_name(&self, name: &str, site: Option<ObjectId>) {
        self.chain.transact(|ledger| {
            let parent = name.split_once('.').and_then(|(_, parent)| ledger.names.get(parent));
            let (nft, expires_at_ms) = match parent {
                Some(parent) => (parent.nft, 0),
                None => (hash_id(&[b"registration", name.as_bytes()]), now_ms() + REGISTRATION_MS),
            };
            let record =
                NameRecord { id: FieldKey::suins_name(name).id(), nft, expires_at_ms, site };
            ledger.put(layout::name_record(name, &record));
            ledger.names.insert(name.to_owned(), record);
        });
    }

    /// Sets the expiry of a registered name, in milliseconds since the Unix epoch.
    pub fn set_name_expiry(&self, name: &str, expires_at_ms: u64) {
        self.chain.transact(|ledger| {
            let Some(record) = ledger.names.get_mut(name) else { return };
            record.expires_at_ms = expires_at_ms;
            let object = layout::name_record(name, record);
            ledger.put(object);
        });
    }

    /// Moves the expiry of a registered name into the past.
    pub fn expire_name(&self, name: &str) {
        self.set_name_expiry(name, now_ms().saturating_sub(REGISTRATION_MS));
    }

    /// Deletes a name and its record object.
    pub fn delete_name(&self, name: &str) {
        self.chain.transact(|ledger| {
            if let Some(record) = ledger.names.remove(name) {
                ledger.delete(&record.id);
            }
        });
    }
}
