//! How long each blob is paid for. A blob expires at the start of its end epoch.

use std::{collections::HashMap, io, path::PathBuf, sync::Arc};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use wcdn_walrus::BlobId;

use crate::standin::{
    chain::{Chain, FIRST_EPOCH, MAX_EPOCHS_AHEAD, blob_object::BlobObject},
    saved,
};

/// The lifetimes of all blobs. With a data directory, each is also saved as `ID.json` next to its blob.
#[derive(Debug)]
pub(in crate::standin) struct Lifetimes {
    chain: Arc<Chain>,
    dir: Option<PathBuf>,
    by_blob: Mutex<HashMap<BlobId, Lifetime>>,
}

/// The latest end epoch of each kind of purchase for one blob.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::standin) struct Lifetime {
    /// End of the certified permanent purchases.
    pub(in crate::standin) permanent_until: Option<u32>,
    /// End of the certified deletable purchases.
    pub(in crate::standin) deletable_until: Option<u32>,
    /// End of the permanent purchases, whether or not they were certified.
    pub(in crate::standin) bought_until: Option<u32>,
    /// The epoch since which the blob has been certified without a gap.
    pub(in crate::standin) certified_epoch: Option<u32>,
    /// The blob's object that changed last, which is the only one that survives a restart.
    pub(in crate::standin) object: Option<BlobObject>,
}

/// The storage period of one purchase.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::standin) struct Term {
    pub(in crate::standin) start_epoch: u32,
    pub(in crate::standin) end_epoch: u32,
    pub(in crate::standin) is_permanent: bool,
}

/// The lifetime of a blob file without a saved one, such as a file that an earlier version wrote.
const DEFAULT_LIFETIME: Lifetime = Lifetime {
    permanent_until: None,
    deletable_until: Some(FIRST_EPOCH + MAX_EPOCHS_AHEAD),
    bought_until: None,
    certified_epoch: Some(FIRST_EPOCH),
    object: None,
};

impl Lifetimes {
    pub(super) fn new(chain: Arc<Chain>, dir: Option<PathBuf>) -> Self {
        Self { chain, dir, by_blob: Mutex::default() }
    }

    /// Reads the lifetime of a blob in the data directory.
    pub(super) fn load(&self, id: BlobId) -> io::Result<()> {
        let Some(path) = self.path(&id) else { return Ok(()) };
        let lifetime = saved::load(&path)?.unwrap_or(DEFAULT_LIFETIME);
        self.by_blob.lock().insert(id, lifetime);
        Ok(())
    }

    /// Returns the purchases of a blob that have not expired.
    pub(in crate::standin) fn get(&self, id: &BlobId) -> Lifetime {
        let epoch = self.chain.epoch();
        self.by_blob.lock().get(id).copied().unwrap_or_default().at(epoch)
    }

    /// Returns the lifetimes of all blobs that are stored in `epoch`.
    pub(in crate::standin) fn stored_in(&self, epoch: u32) -> Vec<Lifetime> {
        let by_blob = self.by_blob.lock();
        let current = by_blob.values().map(|lifetime| lifetime.at(epoch));
        current.filter(|lifetime| lifetime.end_epoch().is_some()).collect()
    }

    /// Records a payment, which storage nodes see before they have the blob.
    pub(in crate::standin) fn register(&self, id: BlobId, term: Term) {
        if term.is_permanent {
            self.update(id, |it| it.bought_until = it.bought_until.max(Some(term.end_epoch)));
        }
    }

    /// Records that storage nodes have the blob for `term`.
    pub(in crate::standin) fn certify(&self, id: BlobId, term: Term) {
        self.update(id, |lifetime| {
            let until = match term.is_permanent {
                true => &mut lifetime.permanent_until,
                false => &mut lifetime.deletable_until,
            };
            *until = Some(term.end_epoch).max(*until);
            lifetime.certified_epoch.get_or_insert(term.start_epoch);
        });
    }

    /// Sets the object that is saved with a blob.
    pub(in crate::standin) fn set_object(&self, id: BlobId, object: Option<BlobObject>) {
        self.update(id, |lifetime| lifetime.object = object);
    }

    /// Moves the end of a blob's deletable purchases, if it has any.
    pub(in crate::standin) fn set_deletable_end(&self, id: BlobId, end_epoch: u32) {
        self.update(id, |lifetime| {
            if let Some(until) = &mut lifetime.deletable_until {
                *until = end_epoch;
            }
        });
    }

    pub(super) fn remove(&self, id: &BlobId) {
        self.by_blob.lock().remove(id);
        if let Some(path) = self.path(id) {
            // A file that remains is ignored without its blob.
            std::fs::remove_file(path).ok();
        }
    }

    fn update(&self, id: BlobId, change: impl FnOnce(&mut Lifetime)) {
        let epoch = self.chain.epoch();
        let mut by_blob = self.by_blob.lock();
        let lifetime = by_blob.entry(id).or_default();
        *lifetime = lifetime.at(epoch);
        change(lifetime);
        if let Some(path) = self.path(&id) {
            saved::save(&path, &*lifetime);
        }
    }

    fn path(&self, id: &BlobId) -> Option<PathBuf> {
        Some(self.dir.as_ref()?.join(format!("{id}.json")))
    }
}

impl Lifetime {
    /// Returns the epoch at whose start the blob expires, or `None` if it is not stored.
    pub(in crate::standin) fn end_epoch(self) -> Option<u32> {
        self.permanent_until.max(self.deletable_until)
    }

    /// Drops the purchases that have expired by `epoch`.
    fn at(self, epoch: u32) -> Self {
        let unexpired = |until: Option<u32>| until.filter(|until| *until > epoch);
        Self {
            permanent_until: unexpired(self.permanent_until),
            deletable_until: unexpired(self.deletable_until),
            bought_until: unexpired(self.bought_until),
            certified_epoch: unexpired(self.end_epoch()).and(self.certified_epoch),
            object: self.object,
        }
    }
}
