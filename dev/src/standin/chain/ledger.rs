//! The objects and SuiNS names that transactions write. Sites, their fields and their `Blob` objects are stored here.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Bound,
    sync::Arc,
};

use bytes::Bytes;
use wcdn_proto::ObjectId;

use super::State;

/// The state after a number of transactions.
#[derive(Debug, Clone)]
pub(in crate::standin) struct Ledger {
    /// The state of the Walrus contract. Its objects are encoded on demand.
    pub(in crate::standin) walrus: Arc<State>,
    objects: BTreeMap<ObjectId, Arc<ChainObject>>,
    /// Pairs of an owning address or parent object, and an object ID.
    by_owner: BTreeSet<(ObjectId, ObjectId)>,
    /// SuiNS records by full name.
    pub(in crate::standin) names: BTreeMap<String, NameRecord>,
    /// Number of transactions so far, including the one in progress.
    pub(super) transactions: u64,
}

/// An object on the chain.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::standin) struct ChainObject {
    pub(in crate::standin) id: ObjectId,
    pub(in crate::standin) version: u64,
    /// The number of the transaction that last changed it. 0 stands for one that every full node has pruned.
    pub(in crate::standin) last_transaction: usize,
    pub(in crate::standin) object_type: String,
    pub(in crate::standin) owner: Owner,
    /// The Move value in BCS.
    pub(in crate::standin) contents: Bytes,
    /// The rendered Display of the object. Empty if its type has none.
    pub(in crate::standin) display: BTreeMap<String, String>,
    /// The key and the value, if the object is a dynamic field.
    pub(in crate::standin) field: Option<(MoveValue, MoveValue)>,
}

/// The owner of an object.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::standin) enum Owner {
    Address(ObjectId),
    /// The parent of a dynamic field.
    Object(ObjectId),
    Shared,
}

/// A Move value in BCS, with the name of its type.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::standin) struct MoveValue {
    pub(in crate::standin) type_name: String,
    pub(in crate::standin) bcs: Bytes,
}

/// The registration of a SuiNS name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::standin) struct NameRecord {
    /// The ID of the registry's dynamic field that holds this record.
    pub(in crate::standin) id: ObjectId,
    pub(in crate::standin) nft: ObjectId,
    pub(in crate::standin) expires_at_ms: u64,
    pub(in crate::standin) site: Option<ObjectId>,
}

/// The version increase for each transaction. On Sui, too, the versions of an object are not consecutive.
const VERSION_STEP: u64 = 10;

impl Ledger {
    pub(super) fn new(walrus: State) -> Self {
        let (objects, by_owner, names) = Default::default();
        Self { walrus: Arc::new(walrus), objects, by_owner, names, transactions: 0 }
    }

    /// Returns the version that the latest transaction gives to the objects that it writes.
    pub(in crate::standin) fn version(&self) -> u64 {
        self.transactions * VERSION_STEP
    }

    pub(in crate::standin) fn get(&self, id: &ObjectId) -> Option<&ChainObject> {
        self.objects.get(id).map(Arc::as_ref)
    }

    /// Returns the objects of `owner` in ID order, starting at `start`.
    pub(in crate::standin) fn owned_by(
        &self,
        owner: Owner,
        start: ObjectId,
    ) -> impl Iterator<Item = &ChainObject> {
        let entries = owner.id().into_iter().flat_map(move |owner| {
            let rest = self.by_owner.range((Bound::Included((owner, start)), Bound::Unbounded));
            rest.take_while(move |(other, _)| *other == owner)
        });
        entries.filter_map(|(_, id)| self.get(id)).filter(move |object| object.owner == owner)
    }

    /// Creates or replaces an object, and sets its version.
    pub(in crate::standin) fn put(&mut self, object: ChainObject) {
        self.delete(&object.id);
        self.by_owner.extend(object.owner.id().map(|owner| (owner, object.id)));
        self.objects.insert(object.id, Arc::new(ChainObject { version: self.version(), ..object }));
    }

    /// Raises the version of an object, if it exists.
    pub(in crate::standin) fn touch(&mut self, id: &ObjectId) {
        if let Some(object) = self.get(id).cloned() {
            self.put(object);
        }
    }

    /// Deletes an object, but not its dynamic fields.
    pub(in crate::standin) fn delete(&mut self, id: &ObjectId) {
        if let Some(owner) = self.objects.remove(id).and_then(|object| object.owner.id()) {
            self.by_owner.remove(&(owner, *id));
        }
    }
}

impl ChainObject {
    /// Creates an object without a Display. [`Ledger::put`] sets its version.
    pub(in crate::standin) fn new(
        id: ObjectId,
        object_type: String,
        owner: Owner,
        contents: Vec<u8>,
    ) -> Self {
        let (contents, display) = (contents.into(), BTreeMap::new());
        Self {
            id,
            version: 0,
            last_transaction: 0,
            object_type,
            owner,
            contents,
            display,
            field: None,
        }
    }
}

impl Owner {
    pub(in crate::standin) fn id(self) -> Option<ObjectId> {
        match self {
            Self::Address(id) | Self::Object(id) => Some(id),
            Self::Shared => None,
        }
    }
}
