//! The `Blob` objects that the publisher and wallets have bought, with their attributes and transactions.
//!
//! They are not in the ledger, whose history would need a copy for each purchase. Lagging replicas therefore serve their current state.

use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
};

use parking_lot::Mutex;
use wcdn_walrus::{BlobId, ObjectId, quilt::Tags};

use crate::standin::chain::{
    Chain, WALRUS_PACKAGE, blob_object::BlobObject, field::FieldKey, layout::BcsWriter,
    ledger::ChainObject,
};

/// The objects of all owners.
#[derive(Debug)]
pub(in crate::standin) struct BlobObjects {
    chain: Arc<Chain>,
    state: Mutex<State>,
}

/// A transaction that changed one object.
#[derive(Debug, Clone, Copy)]
pub(in crate::standin) struct Transaction {
    /// The position among all transactions, starting at 1.
    pub(in crate::standin) number: usize,
    pub(in crate::standin) checkpoint: u64,
    pub(in crate::standin) sender: ObjectId,
    pub(in crate::standin) object: ObjectId,
    pub(in crate::standin) owner_before: Option<ObjectId>,
    pub(in crate::standin) owner_after: Option<ObjectId>,
}

#[derive(Debug, Default)]
struct State {
    /// Each object with the number of its last transaction.
    objects: HashMap<ObjectId, (BlobObject, usize)>,
    /// Pairs of an owner and an object ID.
    by_owner: BTreeSet<(ObjectId, ObjectId)>,
    /// An object's ID and attributes, by the ID of the dynamic field that holds them. They are not saved.
    attributes: HashMap<ObjectId, (ObjectId, Tags)>,
    transactions: Vec<Transaction>,
}

impl BlobObjects {
    pub(super) fn new(chain: Arc<Chain>) -> Self {
        Self { chain, state: Mutex::default() }
    }

    pub(in crate::standin) fn get(&self, id: &ObjectId) -> Option<BlobObject> {
        self.state.lock().objects.get(id).map(|(object, _)| *object)
    }

    /// Returns all objects of a blob, in any order.
    pub(in crate::standin) fn of_blob(&self, blob: &BlobId) -> Vec<BlobObject> {
        let state = self.state.lock();
        state.objects.values().map(|(object, _)| *object).filter(|it| it.blob == *blob).collect()
    }

    /// Creates or replaces an object, in a transaction of its `sender`.
    pub(in crate::standin) fn put(&self, object: BlobObject) {
        self.transact(object.sender, object.id, Some(object));
    }

    /// Deletes an object and its attributes, in a transaction of its owner.
    pub(in crate::standin) fn delete(&self, object: &BlobObject) {
        self.transact(object.owner, object.id, None);
        self.state.lock().attributes.remove(&attributes_key(object.id).id());
    }

    pub(in crate::standin) fn attributes(&self, id: ObjectId) -> Tags {
        let state = self.state.lock();
        let found = state.attributes.get(&attributes_key(id).id());
        found.map(|(_, attributes)| attributes.clone()).unwrap_or_default()
    }

    /// Replaces an object's attributes. The caller writes the object afterwards, because that is part of the transaction.
    pub(in crate::standin) fn set_attributes(&self, id: ObjectId, attributes: Tags) {
        self.state.lock().attributes.insert(attributes_key(id).id(), (id, attributes));
    }

    /// Encodes a `Blob` object, or the dynamic field with the attributes of one.
    pub(in crate::standin) fn encode(&self, id: &ObjectId) -> Option<ChainObject> {
        let state = self.state.lock();
        state.encode_object(id).or_else(|| {
            let (parent, attributes) = state.attributes.get(id)?;
            let mut value = BcsWriter::default();
            value.string_map(&Vec::from_iter(attributes.clone()));
            let value_type = format!("{WALRUS_PACKAGE}::metadata::Metadata");
            Some(attributes_key(*parent).into_field(value_type, value))
        })
    }

    /// Encodes up to `limit` objects of `owner` in ID order, starting at `start`.
    pub(in crate::standin) fn encode_owned(
        &self,
        owner: ObjectId,
        start: ObjectId,
        limit: usize,
    ) -> Vec<ChainObject> {
        let state = self.state.lock();
        let owned = state.by_owner.range((owner, start)..).take_while(|(other, _)| *other == owner);
        owned.take(limit).filter_map(|(_, id)| state.encode_object(id)).collect()
    }

    pub(in crate::standin) fn transaction(&self, number: usize) -> Option<Transaction> {
        self.state.lock().transactions.get(number.checked_sub(1)?).copied()
    }

    /// Returns up to `limit` matching transactions, from `start_checkpoint` on and after the one with the number `after`.
    pub(in crate::standin) fn find_transactions(
        &self,
        start_checkpoint: u64,
        after: usize,
        limit: usize,
        is_match: impl Fn(&Transaction) -> bool,
    ) -> Vec<Transaction> {
        let state = self.state.lock();
        let start = state.transactions.partition_point(|it| it.checkpoint < start_checkpoint);
        let later = state.transactions.get(start.max(after)..).unwrap_or_default();
        later.iter().copied().filter(is_match).take(limit).collect()
    }

    fn transact(&self, sender: ObjectId, id: ObjectId, after: Option<BlobObject>) {
        let mut state = self.state.lock();
        // Under the lock, so that no transaction enters a checkpoint that a reader has seen completely.
        let checkpoint = self.chain.snapshot().checkpoint;
        let number = state.transactions.len() + 1;
        let owner_before = state.objects.remove(&id).map(|(object, _)| object.owner);
        if let Some(owner) = owner_before {
            state.by_owner.remove(&(owner, id));
        }
        if let Some(object) = after {
            state.by_owner.insert((object.owner, id));
            state.objects.insert(id, (object, number));
        }
        state.transactions.push(Transaction {
            number,
            checkpoint,
            sender,
            object: id,
            owner_before,
            owner_after: after.map(|object| object.owner),
        });
    }
}

impl State {
    fn encode_object(&self, id: &ObjectId) -> Option<ChainObject> {
        let (object, number) = self.objects.get(id)?;
        Some(ChainObject { last_transaction: *number, ..object.encode() })
    }
}

fn attributes_key(object: ObjectId) -> FieldKey {
    FieldKey::of_bytes(object, "metadata")
}
