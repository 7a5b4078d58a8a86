//! Turns the due blobs of one cohort into tasks: decides which quilts may be repacked, and which of them may be merged.

use wcdn_proto::BlobId;
use wcdn_store::publishing::expiry::{Audience, Holder};

use super::task::{DueBlob, DueQuilt, Task};
use crate::{
    publishing::PublishingLeader,
    quilt_limits::QuiltLimits,
    renewal::{
        Budgets,
        packer::{Candidate, Packer},
        renewal_epochs,
    },
};

/// Plans the tasks of one sweep.
pub(super) struct TaskPlanner<'a> {
    leader: &'a PublishingLeader,
    budgets: &'a Budgets,
    packer: Packer<MergeKey, DueQuilt>,
}

/// What the quilts of one merge have in common.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct MergeKey {
    /// A patch ID opens its whole quilt, so vaults are never mixed.
    vault: String,
    epochs: u32,
    /// Previews must not share a quilt whose ID the viewers of the live site see.
    audience: Audience,
    /// The quilts of an earlier order stay together, so that they result in the same quilt.
    planned: Option<BlobId>,
}

impl<'a> TaskPlanner<'a> {
    pub(super) fn new(leader: &'a PublishingLeader, budgets: &'a Budgets) -> Self {
        let limits = QuiltLimits::new(&leader.shared.config, leader.shared.encoding);
        Self { leader, budgets, packer: Packer::new(limits) }
    }

    /// Returns the tasks that can start. A quilt is held back while later ones may be merged with it.
    pub(super) async fn add(&mut self, due: DueBlob) -> Vec<Task> {
        let store = self.leader.store();
        let encoding = self.leader.shared.encoding;
        let id = due.blob.id;
        let payer = match due.blob.holders.first() {
            Some(payer) if !due.blob.file_sizes.is_empty() => payer.clone(),
            _ => return vec![Task::Renew(due)],
        };
        let find_blocked = || store.has_blocked_deleted_file(&id);
        let is_forced = store.retry_forever("find blocked files", find_blocked).await;
        // An expired quilt keeps its ID if possible, because edges serve it from their caches.
        // The block of a whole quilt would cover the files that are merged with it.
        let is_wanted = payer.repacks && !due.cohort.is_expired() && !due.blob.is_blocked;
        if !is_forced && (!is_wanted || self.may_be_paid_for(&id, &payer).await) {
            return vec![Task::Renew(due)];
        }
        let end_epoch = due.cohort.end_epoch();
        let contents =
            store.retry_forever("read quilt", || store.quilt_contents(&id, end_epoch)).await;
        if contents.files.is_empty() {
            return Vec::new();
        }
        if !is_forced && !contents.is_repackable {
            return vec![Task::Renew(due)];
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
            return Task::for_quilts(encoding, vec![candidate]);
        }
        let unit_frost = self.leader.shared.price.lock().unit_frost(renewal_epochs(payer.epochs));
        let max_units = self.budgets.max_units(&payer.owner, unit_frost);
        let key = MergeKey { vault: payer.vault, epochs: payer.epochs, audience, planned };
        Task::for_quilts(encoding, self.packer.add(key, candidate, max_units).unwrap_or_default())
    }

    /// Returns the tasks for the quilts that were held back.
    pub(super) fn finish(mut self) -> Vec<Task> {
        let encoding = self.leader.shared.encoding;
        let sets = self.packer.drain().into_iter();
        sets.flat_map(|(_, quilts)| Task::for_quilts(encoding, quilts)).collect()
    }

    /// Checks whether an earlier attempt may have paid for a plain renewal, which a retry would complete at no cost.
    async fn may_be_paid_for(&self, quilt: &BlobId, payer: &Holder) -> bool {
        let store = self.leader.store();
        let list = || store.unconfirmed_purchases(quilt, &payer.vault);
        let purchases = store.retry_forever("list purchases", list).await;
        purchases.iter().any(|purchase| purchase.frost > 0)
    }
}
