//! The renewal of one blob: download it, send it to a publisher, and record the new end.

use std::fmt::Display;

use wcdn_proto::BlobId;
use wcdn_store::{
    now_ms,
    publishing::expiry::{Cohort, Holder, StoredBlob, StoredLength},
};
use wcdn_walrus::BlobStatus;

use crate::{
    jobs::{RetryForever as _, record_item},
    publishing::{
        PublishingLeader,
        fetching::{reserved::ReservedBlob, search::NotRecovered},
        publish::{PublishFailure, RetrySchedule},
        request::PublishRequest,
    },
    renewal::{NO_SOURCE_PROBLEM, renewal_epochs},
    uploads::spool::ReserveFailure,
};

/// The reason why a renewal failed. Users see the message on the file.
#[derive(Debug, thiserror::Error)]
pub(super) enum RenewalError {
    #[error("{NO_SOURCE_PROBLEM}")]
    NoSource(BlobId),
    /// A source has the blob, but the control plane could not hold it.
    #[error("{1}")]
    Local(BlobId, ReserveFailure),
    #[error("the data has expired, and no edge has a copy; upload the file again")]
    NotCached,
    /// No edge returned the whole blob, but one may have a part of it.
    #[error("the data has expired, and no edge returned all of it; upload the file again")]
    PartlyCached,
    /// The old quilt is gone, but a repack whose response was lost has stored its files.
    #[error("the data has expired, and is being restored from a repacked copy")]
    AlreadyRepacked,
    /// The files cannot form a new quilt. Nothing was ordered.
    #[error("the files cannot be repacked: {0}")]
    Unrepackable(String),
    /// Private plain text could not be encrypted.
    #[error("the file cannot be encrypted: {0}")]
    Unencryptable(String),
    /// The files were deleted or extended after the round had found them.
    #[error("the files no longer need a renewal")]
    Obsolete,
    /// The blob costs more than was claimed, and the budget does not cover the rest.
    #[error("the daily storage budget is used up")]
    Budget,
    /// Every publisher rejects this blob.
    #[error("{0}")]
    Rejected(String),
    #[error("{0}")]
    Publishers(String),
    /// A publisher failed after it may have paid.
    #[error("{0}")]
    MaybePaid(String),
}

pub(super) fn unencryptable(cause: impl Display) -> RenewalError {
    RenewalError::Unencryptable(cause.to_string())
}

/// Time before the end of an epoch at which a blob is stored although storage nodes have not reported its end.
const UNKNOWN_EXPIRY_RENEWAL_LEAD_MS: u64 = 6 * 3_600_000;

impl From<PublishFailure> for RenewalError {
    fn from(failure: PublishFailure) -> Self {
        match failure.retry {
            RetrySchedule::WithinBudget | RetrySchedule::WithinOwnerBudget { .. } => Self::Budget,
            RetrySchedule::Refused | RetrySchedule::Never => Self::Rejected(failure.problem),
            RetrySchedule::ShortBackoff | RetrySchedule::Replan => {
                Self::Publishers(failure.problem)
            }
            RetrySchedule::LongBackoff => Self::MaybePaid(failure.problem),
        }
    }
}

impl PublishingLeader {
    /// Renews a blob whose cost has been claimed from the budget of `payer`.
    pub(super) async fn renew_blob(
        &self,
        blob: &StoredBlob,
        cohort: Cohort,
        payer: &Holder,
    ) -> Result<(), RenewalError> {
        let store = self.store();
        let id = &blob.id;
        let digest = store.retry_forever("digest of", || store.blob_blake3_digest(id)).await;
        let ReservedBlob { fetched, entry } = Box::pin(self.download(id, digest, cohort)).await?;
        let (info, content) = self.prepare_for_publisher(fetched, digest).await;
        if blob.length != StoredLength::Exact(info.length) {
            // If this attempt fails, the next one claims the right amount before it downloads.
            let record = || store.set_walrus_length(self.fence, id, info.length);
            store.retry_forever("record blob length", record).await;
        }
        let upload = PublishRequest {
            blob: *id,
            length: info.length,
            epochs: renewal_epochs(payer.epochs),
            content,
            uploads: Vec::new(),
            payer: payer.vault.clone(),
            attempts: 1,
            last_publisher: String::new(),
        };
        let published = self.publish(&upload).await;
        if let Some(spool_name) = upload.content.spool_name() {
            self.remove_from_spool(&spool_name).await;
        }
        drop(entry);
        let certificate = published?;
        let files = store.retry_forever("certified in", || store.uploads_in_blob(id)).await;
        // A renewal is not preloaded: it would replace cached content with files that nobody may be requesting.
        let certification =
            self.certification(info, files, &upload.payer, upload.epochs, certificate);
        self.append_certification(certification).await;
        Ok(())
    }

    /// Downloads a blob. Once its storage may have ended, any one edge can have the last copy, so all of them are tried.
    pub(super) async fn download(
        &self,
        id: &BlobId,
        digest: Option<[u8; 32]>,
        cohort: Cohort,
    ) -> Result<ReservedBlob, RenewalError> {
        if cohort.is_expired() {
            let store = self.store();
            let result = match self.fetch_for_recovery(id, digest).await {
                Ok(reserved) => Ok(reserved),
                Err(reason) => {
                    Err(Box::pin(self.explain_failed_recovery(id, cohort, reason)).await)
                }
            };
            let is_missing = matches!(result, Err(RenewalError::NotCached));
            let record = || store.set_blob_missing(self.fence, id, is_missing);
            store.retry_forever("record search result", record).await;
            return result;
        }
        let epoch = self.shared.committees.epoch().unwrap_or(0);
        let fetched = if (1..=epoch).contains(&cohort.end_epoch()) {
            match self.fetch_for_recovery(id, digest).await {
                Err(NotRecovered::Local(failure)) => Err(failure),
                result => Ok(result.ok()),
            }
        } else {
            self.fetch_reserved(id, digest).await
        };
        fetched
            .map_err(|failure| RenewalError::Local(*id, failure))?
            .ok_or(RenewalError::NoSource(*id))
    }

    /// Returns the error for an expired blob that the search did not return.
    async fn explain_failed_recovery(
        &self,
        id: &BlobId,
        cohort: Cohort,
        reason: NotRecovered,
    ) -> RenewalError {
        match (self.has_repacked_copy(id, cohort).await, reason) {
            (Ok(true), _) => RenewalError::AlreadyRepacked,
            (Err(failure), _) | (_, NotRecovered::Local(failure)) => {
                RenewalError::Local(*id, failure)
            }
            (Ok(false), NotRecovered::Missing) => RenewalError::NotCached,
            (Ok(false), NotRecovered::Inconclusive) => RenewalError::PartlyCached,
        }
    }

    /// Returns the budget that was claimed for a blob, unless a request to a publisher has taken it over.
    pub(super) async fn release_budget(&self, blob: &BlobId) {
        let release = || self.store().release_renewal_budget(self.fence, blob);
        self.store().retry_forever("release renewal budget", release).await;
    }

    /// Decides whether to store a linked blob whose end is unknown, and records the end if storage nodes report one.
    pub(super) async fn is_link_due(&self, blob: &BlobId, epoch: u32) -> bool {
        let committees = &self.shared.committees;
        let next_epoch = epoch.saturating_add(1);
        let Some(status) = committees.blob_status(blob).await else {
            // No blob expires before the present epoch ends, so there is time to query again.
            let expires_at_ms = committees.epoch_start_ms(next_epoch).unwrap_or(0);
            let can_wait = committees.has_storage_nodes()
                && now_ms().saturating_add(UNKNOWN_EXPIRY_RENEWAL_LEAD_MS) < expires_at_ms;
            if can_wait {
                tracing::warn!(%blob, "storage nodes did not report the expiry epoch of a linked blob; will retry");
            }
            return !can_wait;
        };
        // With an end, a blob that is gone expires like any other: it raises the alert, and purges spare its cached copies.
        let ended = (status == BlobStatus::Nonexistent).then_some(epoch);
        let Some(end) = committees.guaranteed_end_epoch(status).or(ended) else { return true };
        self.store()
            .retry_forever("record expiry", || self.store().set_end_epoch(self.fence, blob, end))
            .await;
        if let Some(confirmed) = committees.confirmed_epoch().filter(|confirmed| end <= *confirmed)
        {
            // This starts another round, which searches the edges.
            // The expiry job repeats this.
            record_item("marking blobs as expired", self.mark_expired_blobs(confirmed).await);
            return false;
        }
        end <= next_epoch
    }
}
