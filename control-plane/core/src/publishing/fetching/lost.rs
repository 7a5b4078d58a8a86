//! Recovery of pending uploads whose spool entry is missing.
//!
//! A restored database lists uploads that were certified, and removed from the spool, after its backup. Their bytes are downloaded into
//! the spool again. Publishing then continues as usual, and the publisher reports the blob's term and that it is already certified.

use futures_util::future::join_all;
use tokio::time::{Instant, timeout};
use wcdn_proto::ContentId;
use wcdn_store::{now_ms, publishing::pending::PendingBlob};
use wcdn_walrus::{Aggregator, AggregatorError};

use super::{DOWNLOAD_IDLE_TIMEOUT, FetchError, copy_to_spool, request_blob};
use crate::{jobs::RetryForever as _, publishing::PublishingLeader, uploads::spool::Spool};

/// Number of a batch's files that are searched at once.
const CONCURRENT_SEARCHES: usize = 8;

/// Number of aggregators that must report content as missing, unless fewer are available.
const ABSENCE_QUORUM: usize = 2;

/// Delay after an inconclusive search, as a multiple of `storing.retry_after`.
const RETRY_FACTOR: u32 = 12;

/// Longest wait of a planned quilt for its lost members, as a multiple of `storing.retry_after`. One hour by default.
const HOLD_FACTOR: u32 = 720;

/// The problem of a file whose planned quilt waits for a lost member.
const HELD_MESSAGE: &str = "another file of this batch is missing from the spool; waiting for aggregators to report whether it is on Walrus";

/// The result of looking for an upload on Walrus.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Search {
    /// The verified bytes are in the spool entry with this name.
    Found(String),
    Absent,
    Inconclusive,
}

impl PublishingLeader {
    /// Returns whether an upload's spool entry is lost. An error is reported, and retried, when the entry is read.
    pub(in crate::publishing) async fn is_lost(&self, blob: &PendingBlob) -> bool {
        self.shared.spool.is_lost(&blob.spool, blob.length).await.unwrap_or(false)
    }

    /// Runs [`Self::recover_lost_uploads`] if the upload is lost, and returns whether it was. A later job stores a recovered upload.
    pub(in crate::publishing) async fn recover_if_lost(&self, blob: &PendingBlob) -> bool {
        let is_lost = self.is_lost(blob).await;
        if is_lost {
            Box::pin(self.recover_lost_uploads(vec![blob.clone()])).await;
        }
        is_lost
    }

    /// Looks on Walrus for those of these uploads that are lost, and returns all that are now in the spool. The others are marked as
    /// failed or, if the aggregators did not respond, postponed.
    pub(in crate::publishing) async fn recover_lost_uploads(
        &self,
        blobs: Vec<PendingBlob>,
    ) -> Vec<PendingBlob> {
        // An entry that may have been set aside must not be marked as lost.
        let mut can_search = self
            .shared
            .spool
            .bring_back_needed_entries()
            .await
            .inspect_err(|error| {
                tracing::warn!(
                    error = error as &dyn std::error::Error,
                    "cannot read the spool entries that were set aside"
                );
            })
            .is_ok();
        let mut available = Vec::new();
        let mut lost = Vec::new();
        for blob in blobs {
            match self.is_lost(&blob).await {
                true => lost.push(blob),
                false => available.push(blob),
            }
        }
        for blobs in lost.chunks(CONCURRENT_SEARCHES) {
            let mut results = vec![Search::Inconclusive; blobs.len()];
            if can_search {
                let searches = Vec::from_iter(blobs.iter().map(|blob| self.search_walrus(blob)));
                results = join_all(searches).await;
                // During an outage, the rest of the batch does not wait for one timeout after another.
                can_search = results.iter().any(|result| *result != Search::Inconclusive);
            }
            for (blob, result) in blobs.iter().zip(results) {
                available.extend(self.record_search(blob, result).await);
            }
        }
        available
    }

    /// Postpones the `available` members of a planned quilt of `count` files while the others may still be found, and returns whether
    /// it did. The quilt may be paid for already, and one with fewer files would be a new purchase.
    pub(in crate::publishing) async fn hold_planned_quilt(
        &self,
        available: &[PendingBlob],
        count: usize,
    ) -> bool {
        let Some(quilt) = available.first().and_then(|file| file.quilt) else { return false };
        let store = self.store();
        let members = || store.pending_blobs_in_quilt(&quilt);
        // A member that is absent from Walrus has failed, so the quilt changes in any case.
        if available.len() == count
            || store.retry_forever("pending blobs in quilt", members).await.len() < count
        {
            return false;
        }
        let since = *self.held_quilts.lock().entry(quilt).or_insert_with(Instant::now);
        if since.elapsed() >= self.shared.config.retry_after.duration().saturating_mul(HOLD_FACTOR)
        {
            tracing::warn!(%quilt, "the search for a quilt's lost files has no result yet; storing its other files in a new quilt");
            return false;
        }
        let ids = Vec::from_iter(available.iter().map(|file| file.id));
        let next_at_ms = self.next_search_at_ms();
        let postpone = || store.postpone_blobs(self.fence, &ids, HELD_MESSAGE, false, next_at_ms);
        store.retry_forever("postpone planned quilt", postpone).await;
        true
    }

    fn next_search_at_ms(&self) -> u64 {
        let delay = self.shared.config.retry_after.duration().saturating_mul(RETRY_FACTOR);
        now_ms().saturating_add(u64::try_from(delay.as_millis()).unwrap_or(u64::MAX))
    }

    /// Updates an upload's row. Returns the upload if it has a spool entry again.
    async fn record_search(&self, blob: &PendingBlob, result: Search) -> Option<PendingBlob> {
        let store = self.store();
        match result {
            Search::Found(spool) => {
                let attach = || store.attach_recovered_entry(self.fence, &blob.spool, &spool);
                if store.retry_forever("attach recovered upload", attach).await {
                    tracing::info!(blob = %blob.id, "an upload that was missing from the spool was found on Walrus");
                    return Some(PendingBlob { spool, ..blob.clone() });
                }
                self.remove_from_spool(&spool).await;
            }
            Search::Absent => {
                tracing::warn!(blob = %blob.id, "an upload is neither in the spool nor on Walrus; skipping it");
                let fail = || store.fail_lost_upload(self.fence, blob);
                store.retry_forever("fail lost upload", fail).await;
            }
            Search::Inconclusive => {
                let next_at_ms = self.next_search_at_ms();
                let postpone = || store.postpone_lost_upload(self.fence, &blob.spool, next_at_ms);
                store.retry_forever("postpone lost upload", postpone).await;
            }
        }
        None
    }

    async fn search_walrus(&self, blob: &PendingBlob) -> Search {
        let store = self.store();
        let locations = || store.possible_locations(&blob.spool);
        let locations = store.retry_forever("locate lost upload", locations).await;
        // Edges are not asked: their 404 may be cached, or mean that they do not serve the content by its ID.
        let (_, aggregators) = self.shared.publishers.recovery_sources(&self.shared.nodes);
        let mut result = Search::Absent;
        for content in locations {
            let mut absences = 0;
            for source in &aggregators {
                let name = Spool::new_entry_name();
                match Box::pin(self.download_upload(source, content, blob, &name)).await {
                    Ok(()) => return Search::Found(name),
                    Err(FetchError::Request(
                        AggregatorError::BlobNotFound | AggregatorError::PatchNotFound,
                    )) => absences += 1,
                    Err(error) => {
                        tracing::debug!(%content, error = &error as &dyn std::error::Error, "cannot fetch a lost upload from this source");
                        self.remove_from_spool(&name).await;
                    }
                }
            }
            if absences < aggregators.len().clamp(1, ABSENCE_QUORUM) {
                result = Search::Inconclusive;
            }
        }
        result
    }

    /// Downloads an upload into the durable spool entry `name`, and verifies it against its digest.
    async fn download_upload(
        &self,
        source: &Aggregator,
        content: ContentId,
        blob: &PendingBlob,
        name: &str,
    ) -> Result<(), FetchError> {
        let response = match content {
            ContentId::Blob(id) => request_blob(source, &id).await?,
            ContentId::Patch(id) => {
                let response =
                    timeout(DOWNLOAD_IDLE_TIMEOUT, source.bypassing_cached_404().file(&id)).await;
                response.map_err(|_| FetchError::Stalled)??
            }
        };
        // The spool admitted these bytes when they were uploaded.
        let spool = self.shared.spool.without_limit();
        if response.total() != blob.length
            || copy_to_spool(response, &spool, name).await? != (blob.length, blob.digest)
        {
            return Err(FetchError::Mismatch);
        }
        Ok(spool.sync(name).await?)
    }
}
