//! Merging of batches that wait for a budget or a publisher. Each would otherwise pay the fixed cost of a quilt.

use std::collections::BTreeSet;

use wcdn_proto::BlobId;
use wcdn_store::publishing::{blob_key::BlobKey, pending::PendingBlob, unpaid::UnpaidBatch};
use wcdn_walrus::QuiltPart;

use super::to_quilt_part;
use crate::{
    jobs::RetryForever as _,
    publishing::{
        PublishingLeader,
        plan::{BatchingLimits, PublishJob},
    },
    quilt_limits::quilt_length,
};

/// Number of a vault's due batches for which partners are searched in one turn.
const MAX_SEARCHES: usize = 8;

/// The rules for a merged quilt.
struct MergeLimits<F> {
    batching: BatchingLimits,
    /// The smallest daily budget that applies, in FROST.
    budget: u64,
    /// Estimates the cost of a quilt from the sizes of its files and its term.
    cost: F,
}

impl<F: Fn(&[u64], u32) -> u64> MergeLimits<F> {
    /// Returns `first`, followed by the batches that can share its quilt.
    fn select(&self, first: &UnpaidBatch, batches: &[UnpaidBatch]) -> Vec<UnpaidBatch> {
        let mut selected = vec![first.clone()];
        let mut sizes = Vec::from_iter(first.files.values().copied());
        let mut contents = BTreeSet::from_iter(first.files.keys().map(|key| key.blob()));
        // A quilt that costs more than a day's budget is never stored. The rest is a margin for rising prices.
        let max_cost = (self.budget / 4 * 3).max((self.cost)(&sizes, first.epochs));
        for batch in batches.iter().filter(|batch| batch.epochs == first.epochs) {
            // Identifiers in a quilt must differ. This also skips `first`.
            if batch.files.keys().any(|key| contents.contains(&key.blob())) {
                continue;
            }
            let merged = Vec::from_iter(sizes.iter().chain(batch.files.values()).copied());
            let largest = merged.iter().copied().max().unwrap_or(0);
            if self.batching.fits_in_quilt(merged.len(), merged.iter().sum(), largest)
                && (self.cost)(&merged, first.epochs) <= max_cost
            {
                sizes = merged;
                contents.extend(batch.files.keys().map(|key| key.blob()));
                selected.push(batch.clone());
            }
        }
        selected
    }
}

impl PublishingLeader {
    /// Returns a job that stores a due batch together with other unpaid batches of its vault, whether those are due or not.
    pub(in crate::publishing) async fn plan_merge(
        &self,
        vault: &str,
        due: &[PendingBlob],
        in_flight: &BTreeSet<BlobKey>,
    ) -> Option<PublishJob> {
        let planned = due.iter().filter(|blob| blob.end_epoch.is_none());
        let due_quilts = BTreeSet::from_iter(planned.filter_map(|blob| blob.quilt));
        // Rows without a vault are from an older version, and may belong to several.
        if due_quilts.is_empty() || vault.is_empty() {
            return None;
        }
        let mut batches = self.unpaid_batches(vault).await;
        // Other files would share the fate of a batch that the publishers reject.
        batches.retain(|batch| {
            !batch.is_rejected
                && !in_flight.contains(&batch.quilt.into())
                && !batch.files.keys().any(|key| in_flight.contains(key))
        });
        if batches.len() < 2 {
            return None;
        }
        let budgets = [self.shared.config.max_frost_per_day, self.owner_budget(vault).await];
        let price = self.shared.price();
        let encoding = self.shared.encoding;
        let limits = MergeLimits {
            batching: self.shared.current_batching(),
            budget: budgets.into_iter().filter(|frost| *frost > 0).min().unwrap_or(u64::MAX),
            cost: |sizes: &[u64], epochs: u32| {
                let encoded = encoding.encoded_len(quilt_length(encoding, sizes));
                price.estimate(encoded.unwrap_or(u64::MAX), epochs)
            },
        };
        batches
            .iter()
            .filter(|batch| due_quilts.contains(&batch.quilt))
            .take(MAX_SEARCHES)
            .map(|first| limits.select(first, &batches))
            .find(|selected| selected.len() > 1)
            .map(|batches| PublishJob::MergedQuilt { vault: vault.to_owned(), batches })
    }

    /// Stores the files of several batches in one new quilt. If that is not safe, it stores only the first batch, which is due.
    pub(in crate::publishing) async fn store_merged_quilt(
        &self,
        vault: String,
        batches: Vec<UnpaidBatch>,
    ) {
        let Some(first) = batches.first() else { return };
        let Some((mut files, parts)) = self.load_mergeable_files(&vault, &batches).await else {
            return Box::pin(self.store_planned_quilt(first.quilt)).await;
        };
        // A recent file must not inherit the long backoff of an old one.
        let attempts = files.iter().map(|file| file.attempts).min().unwrap_or(0);
        for file in &mut files {
            file.attempts = attempts;
        }
        let Some((parts, quilt)) = self.build_from_parts(&files, parts).await else { return };
        // If a file has been deleted or moved meanwhile, the batches stay as they are, and the next turn merges them.
        if self.record_members(&vault, &quilt).await {
            Box::pin(self.publish_quilt(&files, parts, quilt)).await;
        }
    }

    /// Checks whether an unpaid quilt exceeds the batch limits, which an operator lowers after a publisher has rejected it.
    pub(super) async fn must_be_divided(&self, quilt: &BlobId, files: &[PendingBlob]) -> bool {
        let bytes = files.iter().map(|file| file.length).sum();
        let largest = files.iter().map(|file| file.length).max().unwrap_or(0);
        files.len() > 1
            && !self.shared.current_batching().fits_in_quilt(files.len(), bytes, largest)
            && self.unpaid_batches(&files[0].vault).await.iter().any(|it| it.quilt == *quilt)
    }

    /// Returns the files of these batches and their contents, unless a batch has changed or has a file that cannot be read.
    ///
    /// After a restore, a missing spool entry can mean that the quilt is on Walrus. Only its planned ID finds it there.
    async fn load_mergeable_files(
        &self,
        vault: &str,
        batches: &[UnpaidBatch],
    ) -> Option<(Vec<PendingBlob>, Vec<QuiltPart>)> {
        let store = self.store();
        let unpaid: BTreeSet<BlobId> =
            self.unpaid_batches(vault).await.iter().map(|batch| batch.quilt).collect();
        let mut files = Vec::new();
        for batch in batches {
            let members = || store.pending_blobs_in_quilt(&batch.quilt);
            let members = store.retry_forever("pending blobs in quilt", members).await;
            let is_unchanged = unpaid.contains(&batch.quilt)
                && members.len() == batch.files.len()
                && members.iter().all(|it| it.vault == vault && batch.files.contains_key(&it.id));
            if !is_unchanged {
                return None;
            }
            files.extend(members);
        }
        self.drop_unwanted_files(&mut files).await;
        let mut parts = Vec::with_capacity(files.len());
        for file in &files {
            // The error is reported when the file's own batch is stored.
            let content = self.shared.spool.read_range(&file.spool, 0..file.length).await.ok()?;
            parts.push(to_quilt_part(file.id, &file.media_type, content));
        }
        Some((files, parts))
    }

    async fn unpaid_batches(&self, vault: &str) -> Vec<UnpaidBatch> {
        let list = || self.store().unpaid_batches(vault, self.shared.config.epochs);
        self.store().retry_forever("unpaid batches", list).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::publishing::plan::tests::{BATCHING, blob};

    fn batch(quilt: u8, file: u32, size: u64, epochs: u32) -> UnpaidBatch {
        UnpaidBatch {
            quilt: BlobId::from_bytes([quilt; 32]),
            epochs,
            files: [(blob(file, size, true).id, size)].into(),
            problem: String::new(),
            is_rejected: false,
        }
    }

    #[test]
    fn a_merge_keeps_to_one_term_one_quilt_and_the_daily_budget() {
        let batches = [
            batch(1, 1, 100, 5),
            batch(2, 2, 100, 6),
            batch(3, 3, 901, 5),
            batch(4, 1, 100, 5),
            batch(5, 5, 300, 5),
            batch(6, 6, 100, 5),
        ];
        for (budget, expected) in [(u64::MAX, &[1_u8, 5, 6][..]), (400, &[1, 6]), (1, &[1])] {
            let cost = |sizes: &[u64], _: u32| sizes.iter().sum::<u64>();
            let limits = MergeLimits { batching: BATCHING, budget, cost };
            let selected = limits.select(&batches[0], &batches);
            let quilts = Vec::from_iter(selected.iter().map(|batch| batch.quilt.as_bytes()[0]));
            assert_eq!(quilts, expected, "{budget}");
        }
    }
}
