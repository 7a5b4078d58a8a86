//! Fetching whole quilts before their files are requested.

use std::time::Duration;

use futures_util::future::join_all;
use wcdn_types::BlobId;

use super::{Quilts, whole};
use crate::{
    cache::{Lookup, disk::Object, fill::Want, length},
    clients::Account,
    entry::budget::{Budget, Reservation},
};

/// Maximum size of a quilt that is prefetched. Files of a larger one are fetched individually.
const MAX_QUILT_BYTES: u64 = 32 << 20;

/// Maximum total size of the quilts of one prefetch.
const MAX_TOTAL_BYTES: u64 = 64 << 20;

impl Quilts {
    /// Fetches the quilts that are not cached, in the background. Each counts as a miss of `account`, and is skipped
    /// unless the client has at least half of its miss budget left and the edge has spare memory.
    pub(crate) fn prefetch(&self, ids: Vec<BlobId>, account: &Account, timeout: Duration) {
        let (quilts, account) = (self.clone(), account.clone());
        self.fills().spawn(async move {
            let budget = Budget::new(MAX_TOTAL_BYTES.min(quilts.fills().whole()));
            let fetch = |id| quilts.prefetch_one(id, &budget, &account, timeout);
            join_all(ids.into_iter().map(fetch)).await;
        });
    }

    /// Returns the share of `budget` that the quilt used.
    async fn prefetch_one(
        &self,
        id: BlobId,
        budget: &Budget,
        account: &Account,
        timeout: Duration,
    ) -> Option<Reservation> {
        let (cache, fills) = (self.cache(), self.fills());
        let is_on_disk = cache.disk().is_some_and(|disk| disk.contains_any(Object::blob(id)));
        let is_missing = !is_on_disk && matches!(cache.lookup(&whole(id)), Lookup::Miss);
        // The files of a warm quilt come from its keepers, without a request to storage nodes.
        if !is_missing || cache.log().warm.contains(&id) || !fills.may_fetch_ahead(account) {
            return None;
        }
        let length = match self.column_layout(id, account, timeout).await.ok()? {
            Some(layout) => layout.length,
            None => length::cached(cache, id)?.0,
        };
        if length > MAX_QUILT_BYTES || !fills.may_fetch_ahead(account) {
            return None;
        }
        let share = budget.reserve(length)?;
        // The other quilts of this prefetch count too, because their fills may not have reserved memory yet.
        if !fills.has_spare_memory(budget.used()) {
            return None;
        }
        let _fetched = fills.obtain(whole(id), None, account, Want::Whole, timeout).await;
        Some(share)
    }
}
