//! Renewal: stores blobs again before they expire, reading their data from any available source.

use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use tokio::time::timeout;
use wcdn_proto::BlobId;
use wcdn_store::{
    now_ms,
    publishing::{
        budget::OWNER_BUDGET_PROBLEM,
        expiry::{DueRenewal, ExpiryPage, PAGE_ROWS},
    },
};

use super::{PublishingLeader, request::PublishRequest};

/// Interval between scans, unless a new epoch begins first. A failed renewal is retried until the blob expires.
const SCAN_INTERVAL: Duration = Duration::from_secs(1_800);

/// Minimum number of epochs to buy. The blob already lasts until the next epoch, so fewer would not extend it.
const MIN_RENEWAL_EPOCHS: u32 = 2;

/// Time before the end of an epoch at which a blob is stored although storage nodes have not reported its end.
const UNKNOWN_EXPIRY_RENEWAL_LEAD_MS: u64 = 6 * 3_600_000;

impl PublishingLeader {
    /// Renews blobs that expire after the current epoch, if their vault enables renewal. Runs while the lease is held.
    pub(super) async fn run_renewal_loop(&self) {
        let mut epochs = self.shared.committees.watch_committee();
        loop {
            epochs.mark_unchanged();
            if let Some(current_epoch) = self.shared.committees.epoch() {
                let next_epoch = current_epoch.saturating_add(1);
                self.renew_expiring_blobs(next_epoch, next_epoch).await;
                self.renew_expiring_blobs(0, next_epoch).await;
            }
            drop(timeout(SCAN_INTERVAL, epochs.changed()).await);
        }
    }

    /// Renews the blobs that end at `end_epoch`; 0 stands for links whose end is unknown.
    async fn renew_expiring_blobs(&self, end_epoch: u32, next_epoch: u32) {
        let mut last = None;
        loop {
            let read_page = || self.store().expiry_page(end_epoch, last.as_ref(), PAGE_ROWS);
            let page = self.store().retry_forever("list renewals", read_page).await;
            let renewals = page.renewals(self.shared.config.epochs);
            // Renew concurrently, so that one slow blob cannot delay the others until they expire.
            let renewing =
                |renewal| Box::pin(self.renew_blob(&page, renewal, end_epoch > 0, next_epoch));
            stream::iter(renewals).for_each_concurrent(self.shared.config.at_once, renewing).await;
            last = page.last;
            if last.is_none() {
                return;
            }
        }
    }

    async fn renew_blob(
        &self,
        page: &ExpiryPage,
        renewal: DueRenewal,
        has_end: bool,
        next_epoch: u32,
    ) {
        let DueRenewal { blob, .. } = &renewal;
        if !has_end && *blob == self.shared.empty_blob {
            return;
        }
        // A concurrent upload of the same content stores it for at least as long.
        let Some(_claim) = self.try_claim_blobs(vec![*blob]) else { return };
        if !has_end && !self.is_linked_blob_renewal_due(blob, next_epoch).await {
            return;
        }
        let digest =
            self.store().retry_forever("digest of", || self.store().blob_blake3_digest(blob)).await;
        let Some((info, content)) = self.fetch_for_renewal(blob, digest).await else {
            tracing::warn!(%blob, "cannot renew a blob because no source returned its data");
            return;
        };
        let spool_name = content.spool_name();
        let mut upload = PublishRequest {
            blob: *blob,
            length: info.length,
            epochs: renewal_epochs(renewal.epochs),
            content,
            uploads: Vec::new(),
            payer: renewal.payer.clone(),
            attempts: 1,
            last_publisher: String::new(),
        };
        let mut other_payers = page.other_payers(&renewal, self.shared.config.epochs);
        let published = loop {
            // One owner's budget must not let another owner's file with the same bytes expire.
            match (self.publish(&upload).await, other_payers.pop_last()) {
                (Err(failure), Some((epochs, payer)))
                    if failure.problem == OWNER_BUDGET_PROBLEM =>
                {
                    (upload.epochs, upload.payer) = (renewal_epochs(epochs), payer);
                }
                (result, _) => break result,
            }
        };
        match published {
            Ok(certificate) => {
                let files = self
                    .store()
                    .retry_forever("certified in", || self.store().uploads_in_blob(blob))
                    .await;
                // A renewal is not preloaded: it would replace cached content with files that nobody may be requesting.
                self.append_certification_to_log(
                    info,
                    files,
                    &upload.payer,
                    upload.epochs,
                    certificate,
                )
                .await;
            }
            Err(failure) => {
                tracing::warn!(%blob, problem = failure.problem, "blob renewal failed; will retry");
            }
        }
        if let Some(spool_name) = spool_name {
            self.remove_from_spool(&spool_name).await;
        }
    }

    /// Decides whether to store a linked blob whose end is unknown, and records the end if storage nodes report one.
    async fn is_linked_blob_renewal_due(&self, blob: &BlobId, next_epoch: u32) -> bool {
        let committees = &self.shared.committees;
        let Some(status) = committees.blob_status(blob).await else {
            // No blob expires before the present epoch ends, so there is time to query again.
            let expires_at_ms = committees.epoch_start_ms(next_epoch).unwrap_or(0);
            let can_wait = committees.has_storage_nodes()
                && now_ms().saturating_add(UNKNOWN_EXPIRY_RENEWAL_LEAD_MS) < expires_at_ms;
            if can_wait {
                tracing::warn!(%blob, "storage nodes did not report the expiry epoch of a linked blob; retrying in 30 minutes");
            }
            return !can_wait;
        };
        let Some(end) = committees.guaranteed_end_epoch(status) else { return true };
        self.store()
            .retry_forever("record expiry", || self.store().set_end_epoch(self.fence, blob, end))
            .await;
        end <= next_epoch
    }
}

/// Returns the number of epochs that a renewal buys for a file with a term of `requested` epochs.
pub fn renewal_epochs(requested: u32) -> u32 {
    requested.max(MIN_RENEWAL_EPOCHS)
}
