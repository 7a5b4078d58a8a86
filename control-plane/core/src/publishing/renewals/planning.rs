//! Turns the due blobs of one cohort into tasks: decides which quilts may be repacked, and which of them may be merged.

use wcdn_proto::BlobId;
use wcdn_store::publishing::expiry::{Audience, Holder};

use super::task::{DueBlob, DueQuilt, Task};
use crate::{
    jobs::RetryForever as _,
    price::storage_units,
    publishing::PublishingLeader,
    quilt_limits::QuiltLimits,
    renewal::{
        Plan, Urgency,
        packer::{Candidate, Extension, Packer, repacked_length},
        renewal_epochs,
    },
};

/// Plans the tasks of one sweep.
pub(super) struct TaskPlanner<'a> {
    leader: &'a PublishingLeader,
    plan: &'a Plan,
    packer: Packer<MergeKey, DueQuilt>,
    /// Whether private plain text is stored as ciphertext.
    encrypts: bool,
}

/// The properties that all quilts of one merge share.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct MergeKey {
    /// A patch ID opens its whole quilt, so vaults are never mixed.
    vault: String,
    owner: String,
    epochs: u32,
    /// Previews must not share a quilt whose ID the viewers of the live site see.
    audience: Audience,
    /// The quilts of an earlier order stay together, so that they result in the same quilt.
    planned: Option<BlobId>,
}

/// A set of due quilts that may have room for later ones.
struct OpenSet {
    key: MergeKey,
    end_epoch: u32,
    /// The limit on the storage units of the merged quilt.
    max_units: Option<u64>,
}

/// The most that later quilts may add to the cost of a renewal that is at risk. Other such renewals may need the money.
const MAX_LATE_SURCHARGE_PERCENT: u64 = 20;

/// How a blob is renewed.
enum Route {
    Alone(Vec<Task>),
    Merge(MergeKey, Box<Candidate<DueQuilt>>),
}

impl<'a> TaskPlanner<'a> {
    pub(super) fn new(leader: &'a PublishingLeader, plan: &'a Plan, encrypts: bool) -> Self {
        let limits = QuiltLimits::new(&leader.shared.config, leader.shared.encoding);
        Self { leader, plan, packer: Packer::new(limits), encrypts }
    }

    /// Returns the tasks that can start. A quilt is held back while later ones may be merged with it.
    pub(super) async fn add(&mut self, due: DueBlob) -> Vec<Task> {
        match self.route(due).await {
            Route::Alone(tasks) => tasks,
            Route::Merge(key, quilt) => {
                let max_units = self.max_units(&key);
                let complete = self.packer.add(key, *quilt, max_units).unwrap_or_default();
                Task::for_quilts(self.leader.shared.encoding, complete)
            }
        }
    }

    async fn route(&self, due: DueBlob) -> Route {
        let store = self.leader.store();
        let encoding = self.leader.shared.encoding;
        let id = due.blob.id;
        let payer = match due.blob.holders.first() {
            Some(payer) if !due.blob.file_sizes.is_empty() => payer.clone(),
            _ => return Route::Alone(Task::for_blobs(vec![due], self.encrypts)),
        };
        let is_forced = self.leader.must_repack(&id, self.encrypts).await;
        // An expired quilt keeps its ID if possible, because edges serve it from their caches.
        // The block of a whole quilt would cover the files that are merged with it.
        let is_wanted = payer.repacks && !due.cohort.is_expired() && !due.blob.is_blocked;
        if !is_forced && (!is_wanted || self.leader.may_be_paid_for(&id, &payer.vault).await) {
            return Route::Alone(vec![Task::Renew(due)]);
        }
        let end_epoch = due.cohort.end_epoch();
        let contents =
            store.retry_forever("read quilt", || store.quilt_contents(&id, end_epoch)).await;
        if contents.files.is_empty() {
            return Route::Alone(Vec::new());
        }
        if !is_forced && !contents.is_repackable {
            return Route::Alone(vec![Task::Renew(due)]);
        }
        let planned = contents.planned_quilt;
        let audience = due.blob.audience;
        let candidate = Candidate {
            length: due.blob.length.bytes(encoding.columns()),
            file_sizes: contents.file_sizes(),
            quilt: DueQuilt { due, is_forced, planned },
        };
        // Merged quilts would share one pin, and unpinning either would unpin both.
        let can_merge = is_wanted
            && contents.is_repackable
            && contents.vaults.len() == 1
            && !contents.is_pinned;
        if !can_merge {
            return Route::Alone(Task::for_quilts(encoding, vec![candidate]));
        }
        let Holder { vault, owner, epochs, .. } = payer;
        Route::Merge(MergeKey { vault, owner, epochs, audience, planned }, Box::new(candidate))
    }

    /// Returns the tasks for the quilts that were held back.
    pub(super) async fn finish(mut self) -> Vec<Task> {
        for set in self.open_sets() {
            Box::pin(self.add_later_quilts(set)).await;
        }
        let encoding = self.leader.shared.encoding;
        let sets = self.packer.drain().into_iter();
        sets.flat_map(|(_, quilts)| Task::for_quilts(encoding, quilts)).collect()
    }

    fn open_sets(&self) -> Vec<OpenSet> {
        let encoding = self.leader.shared.encoding;
        let mut sets = Vec::new();
        for (key, quilts) in self.packer.open_sets() {
            let due = &quilts[0].quilt.due;
            let mut max_units = self.max_units(key);
            if due.urgency == Urgency::Late {
                let units = storage_units(encoding, repacked_length(encoding, quilts));
                let limit = units + units * MAX_LATE_SURCHARGE_PERCENT / 100;
                max_units = Some(max_units.map_or(limit, |budget| budget.min(limit)));
            }
            sets.push(OpenSet { key: key.clone(), end_epoch: due.cohort.end_epoch(), max_units });
        }
        sets
    }

    /// Fills an open set with quilts that end later. A vault would otherwise pay the fixed cost of a quilt for every epoch in which
    /// it had an upload.
    async fn add_later_quilts(&mut self, OpenSet { key, end_epoch, max_units }: OpenSet) {
        let store = self.leader.store();
        let default_epochs = self.leader.shared.config.epochs;
        let term = renewal_epochs(key.epochs);
        let new_end_epoch = self.plan.epoch().saturating_add(term);
        let list = || store.later_quilts(&key.vault, end_epoch);
        for (cohort, id) in store.retry_forever("list later quilts", list).await {
            if cohort.end_epoch() >= new_end_epoch {
                break;
            }
            let read = || store.stored_quilt(cohort, &id, default_epochs);
            let Some(blob) = store.retry_forever("read later quilt", read).await else { continue };
            let urgency = self.plan.urgency(&key.owner, cohort.end_epoch(), term);
            let route = self.route(DueBlob { blob, cohort, urgency }).await;
            if let Route::Merge(its_key, quilt) = route
                && its_key == key
            {
                let extension = Extension { epochs: new_end_epoch - cohort.end_epoch(), term };
                self.packer.add_early(&key, *quilt, max_units, extension);
            }
        }
    }

    fn max_units(&self, key: &MergeKey) -> Option<u64> {
        let unit_frost = self.leader.shared.price().unit_frost(renewal_epochs(key.epochs));
        self.plan.inputs.budgets.max_units(&key.owner, unit_frost)
    }
}
