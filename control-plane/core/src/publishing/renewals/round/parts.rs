//! The renewal order of a split file's parts.

use std::collections::BTreeSet;

use wcdn_proto::BlobId;
use wcdn_store::publishing::{blob_key::BlobKey, expiry::Cohort};

use super::Round;
use crate::{
    jobs::RetryForever as _,
    publishing::renewals::{order::Tier, task::Task},
};

impl Round<'_> {
    /// Plans all due parts of a split file at once. In ID order, a short budget would leave every file incomplete.
    pub(super) async fn plan_parts(
        &self,
        cohort: Cohort,
        tier: Tier,
        file: BlobKey,
        visited: &mut BTreeSet<BlobId>,
    ) -> Vec<Task> {
        let store = self.leader.store();
        let page = store.retry_forever("list parts", || store.expiring_parts(cohort, file)).await;
        let mut parts = page.renewals(self.leader.shared.config.epochs);
        parts.retain(|part| self.tier(cohort, part) == tier && visited.insert(part.id));
        let due = parts.into_iter().filter_map(|part| self.if_due(cohort, part));
        Task::for_blobs(due.collect(), self.encrypts())
    }
}
