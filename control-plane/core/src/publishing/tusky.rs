//! Uploads through Tusky: each file is sent once, then polled until it is on Walrus.
//!
//! ```text
//! created, ID saved ── sent, resuming if interrupted ──▶ received ── polled: 1, 2, 5, 15 s … ──▶ verified, certified
//! ```
//!
//! No worker waits for a received file; its next poll is scheduled like a retry. Pending files therefore block no
//! others, and polling resumes after a crash. Walrus publishers have separate workers, so a slow or dead Tusky endpoint
//! does not delay their uploads.

mod backoff;
mod lookup_cache;
mod upload;
mod verify;

use std::{collections::HashMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use tokio::time::{Instant, sleep};
use wcdn_proto::{BlobId, CertifiedBlob, ContentId, OriginName};
use wcdn_store::{
    files::log_change::CertificationEntry,
    now_ms,
    publishing::{blob_key::BlobKey, pending::PendingBlob, remote_upload::RemoteUpload},
};
use wcdn_tusky::{Dialect, RemoteFile, RemoteId, Status, TuskyError, with_timeout};

use self::{
    backoff::EndpointBackoffs,
    lookup_cache::LookupCache,
    verify::{QuiltPatchVerdict, VerifiedQuilt},
};
use super::{
    PublishingLeader,
    classify::{ClassifiedFailure, REASON_SPOOL_READ},
    endpoints::TuskyAccount,
    publish::{PublishFailure, RetrySchedule},
    request::PublishConfirmation,
    worker::MIN_PUBLISH_ATTEMPTS,
};
use crate::{
    jobs::{RetryForever as _, record_item},
    uploads::spool::{ReserveFailure, SpoolError},
};

/// Cached state of the Tusky endpoints, kept for one lease term.
#[derive(Debug, Default)]
pub(super) struct TuskyEndpointState {
    /// Remote vault IDs by endpoint and vault name.
    vaults: LookupCache<(OriginName, String), RemoteId>,
    quilts: LookupCache<BlobId, Arc<VerifiedQuilt>>,
    backoffs: EndpointBackoffs,
    /// Number of unsuccessful status polls per file.
    poll_counts: Mutex<HashMap<BlobKey, u32>>,
}

/// The stage that an upload to Tusky has reached.
enum TuskyUploadStage {
    /// The endpoint has the data, but it is not confirmed on Walrus yet.
    Received(&'static str),
    /// The endpoint reports the file as stored, but the control plane could not hold its quilt to verify that.
    Unverified(ReserveFailure),
    /// Another upload is running a lookup that this one also needs.
    Busy(&'static str),
    OnWalrus {
        content: ContentId,
        info: CertifiedBlob,
        end_epoch: u32,
    },
}

/// An error that stopped an upload to Tusky from progressing.
#[derive(Debug, thiserror::Error)]
enum TuskyUploadError {
    #[error(transparent)]
    Tusky(#[from] TuskyError),
    #[error(transparent)]
    Spool(#[from] SpoolError),
    #[error("the copy in the Tusky storage service differs from the uploaded file")]
    Mismatch(ClassifiedFailure),
    #[error("the file is no longer in a vault that uploads to this Tusky storage service")]
    NoDestination,
    #[error("the file must be encrypted before it is sent")]
    NeedsEncryption,
}

/// Timeout for requests that transfer no file data.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

/// Seconds between successive status polls. Tusky briefly batches small files. API v2 meters requests, and its smallest
/// plan allows 1,000 a month.
const POLL_DELAYS_V1: [u64; 9] = [1, 2, 5, 15, 30, 60, 120, 240, 300];
const POLL_DELAYS_V2: [u64; 5] = [10, 30, 300, 1_800, 3_600];

/// Delay before retrying an upload that is waiting for another upload's lookup.
const LOOKUP_RETRY_DELAY: Duration = Duration::from_secs(1);

const NOT_STORED_MESSAGE: &str = "received the file but has not stored it on Walrus yet";
const NOT_VERIFIED_MESSAGE: &str =
    "stored the file, but its quilt cannot be fetched for verification yet";

impl PublishingLeader {
    /// Uploads a blob to its Tusky endpoint or, if it is already there, polls whether it is on Walrus.
    pub(super) async fn store_at_tusky(&self, blob: PendingBlob) {
        if let Some(end) = blob.end_epoch
            && is_blob_unexpired(end, self.shared.end_epochs.current_epoch().await)
        {
            // Clients may hold the existing ID, so the blob is not stored elsewhere before it expires.
            return self.keep_existing_copy(&blob).await;
        }
        let Some(account) = self.shared.tusky.get(&blob.backend) else {
            let backend = &blob.backend;
            let problem = format!("the Tusky endpoint {backend:?} is not in the configuration");
            let (retry, attempts_made) = (RetrySchedule::LongBackoff, MIN_PUBLISH_ATTEMPTS);
            let failure = PublishFailure { problem, retry, needs_operator: true, attempts_made };
            return self.retry_or_give_up(&blob.id.blob(), &[&blob], &failure).await;
        };
        let progress = match self.advance_tusky_upload(account, &blob).await {
            Ok(progress) => progress,
            Err(error) => return self.handle_tusky_error(account.name, &blob, error).await,
        };
        if !matches!(progress, TuskyUploadStage::Busy(_)) {
            self.tusky_state.backoffs.record_success(account.name);
        }
        match progress {
            TuskyUploadStage::Received(reason) => self.schedule_poll(account, &blob, reason).await,
            TuskyUploadStage::Unverified(cause) => {
                let reason = format!("stored the file, but it cannot be verified yet: {cause}");
                record_item("Tusky verification", Err::<(), _>(reason.as_str()));
                self.schedule_poll(account, &blob, &reason).await;
            }
            TuskyUploadStage::Busy(reason) => {
                // Thousands of files may be in this state; sleeping here limits the rate of database writes.
                sleep(LOOKUP_RETRY_DELAY).await;
                self.postpone_tusky_upload(&blob, &format!("{} {reason}", account.name), 0).await;
            }
            TuskyUploadStage::OnWalrus { content, info, end_epoch } => {
                self.tusky_state.poll_counts.lock().remove(&blob.id);
                let elapsed = Duration::from_millis(now_ms().saturating_sub(blob.received_at_ms));
                self.shared.publishers.record_success(account.name, &self.shared.metrics);
                self.shared.metrics.record_success(account.name, elapsed, 0);
                let certificate = PublishConfirmation {
                    publisher: account.name.clone(),
                    object: String::new(),
                    end_epoch,
                    // The Tusky account paid.
                    cost_frost: 0,
                    estimated_cost_frost: 0,
                };
                let epochs = blob.epochs.longest_with_default(self.shared.config.epochs);
                let blobs = vec![CertificationEntry { id: blob.id, content }];
                self.mark_certified(info, blobs, &blob.vault, epochs, certificate).await;
                self.release_spooled_uploads(&[&blob]).await;
            }
        }
    }

    /// Advances an upload as far as possible without waiting for Walrus.
    async fn advance_tusky_upload(
        &self,
        account: TuskyAccount<'_>,
        blob: &PendingBlob,
    ) -> Result<TuskyUploadStage, TuskyUploadError> {
        let remote_id = remote_id_for_endpoint(&blob.remote, account.name);
        let file = match &remote_id {
            Some(id) => match with_timeout(REQUEST_TIMEOUT, account.tusky.file(id)).await {
                // An upload becomes a file only once it is complete.
                Err(TuskyError::NotFound) => None,
                file => Some(file?),
            },
            None => None,
        };
        let is_lost =
            |file: &RemoteFile| file.status == Status::Trashed && file.content_id().is_none();
        let remote_id = remote_id.filter(|_| !file.as_ref().is_some_and(is_lost));
        match file.filter(|file| !is_lost(file)) {
            Some(file) => self.verify_tusky_file(blob, &file).await,
            None => {
                let progress = self.send_to_tusky(account, blob, remote_id).await?;
                self.tusky_state.poll_counts.lock().remove(&blob.id);
                Ok(progress)
            }
        }
    }

    /// Checks whether a file is on Walrus and matches the uploaded data, and determines its content ID.
    async fn verify_tusky_file(
        &self,
        blob: &PendingBlob,
        file: &RemoteFile,
    ) -> Result<TuskyUploadStage, TuskyUploadError> {
        // For a file in a quilt, some endpoints report the quilt's blob ID.
        let file_blob_id =
            file.blob.filter(|id| file.patch.is_none_or(|patch| patch.quilt() != *id));
        if let Some(other) = file_blob_id.filter(|id| *id != blob.id.blob()) {
            return Err(TuskyUploadError::Mismatch(ClassifiedFailure::blob_id_mismatch(
                &other,
                &blob.id.blob(),
            )));
        }
        let Some(content) = file.content_id() else {
            return Ok(TuskyUploadStage::Received(NOT_STORED_MESSAGE));
        };
        let info = match content {
            ContentId::Blob(id) => CertifiedBlob { id, length: blob.length, digest: blob.digest },
            ContentId::Patch(patch) => match self.verify_patch(&patch, &blob.digest).await {
                QuiltPatchVerdict::Unavailable => {
                    return Ok(TuskyUploadStage::Received(NOT_VERIFIED_MESSAGE));
                }
                QuiltPatchVerdict::Local(cause) => return Ok(TuskyUploadStage::Unverified(cause)),
                QuiltPatchVerdict::InFlight => {
                    return Ok(TuskyUploadStage::Busy(NOT_VERIFIED_MESSAGE));
                }
                QuiltPatchVerdict::Mismatch => {
                    return Err(TuskyUploadError::Mismatch(
                        ClassifiedFailure::quilt_patch_mismatch(&patch, &blob.id.blob()),
                    ));
                }
                QuiltPatchVerdict::Verified(quilt) => quilt,
            },
        };
        let (epoch, at_ms) = (file.end_epoch.unwrap_or(0), file.expires_ms.unwrap_or(0));
        let end_epoch = self.shared.end_epochs.end_epoch(epoch, at_ms).await;
        Ok(TuskyUploadStage::OnWalrus { content, info, end_epoch })
    }

    /// Schedules the next status poll, or gives up on the file.
    async fn schedule_poll(&self, account: TuskyAccount<'_>, blob: &PendingBlob, reason: &str) {
        let (problem, count) =
            (format!("{} {reason}", account.name), self.increment_poll_count(&blob.id));
        let age = Duration::from_millis(now_ms().saturating_sub(blob.received_at_ms));
        if age >= self.shared.config.give_up_after.duration() && count > MIN_PUBLISH_ATTEMPTS {
            self.tusky_state.poll_counts.lock().remove(&blob.id);
            let failure = PublishFailure {
                problem,
                retry: RetrySchedule::Never,
                needs_operator: false,
                attempts_made: 0,
            };
            return self.retry_or_give_up(&blob.id.blob(), &[blob], &failure).await;
        }
        self.postpone_tusky_upload(
            blob,
            &problem,
            poll_delay_ms(account.tusky.endpoint().dialect, count),
        )
        .await;
    }

    async fn postpone_tusky_upload(&self, blob: &PendingBlob, problem: &str, delay_ms: u64) {
        let next_at_ms = now_ms().saturating_add(delay_ms);
        let schedule =
            || self.store().schedule_remote_check(self.fence, &blob.id, problem, next_at_ms);
        self.store().retry_forever("schedule Tusky poll", schedule).await;
    }

    /// Increments a file's poll count and returns it, starting at 1.
    fn increment_poll_count(&self, blob: &BlobKey) -> u32 {
        let mut poll_counts = self.tusky_state.poll_counts.lock();
        let count = poll_counts.entry(*blob).or_default();
        *count = count.saturating_add(1);
        *count
    }

    async fn handle_tusky_error(
        &self,
        name: &OriginName,
        blob: &PendingBlob,
        error: TuskyUploadError,
    ) {
        let classified = match error {
            TuskyUploadError::Tusky(error) => ClassifiedFailure::from_tusky_error(&error),
            TuskyUploadError::Spool(_) if self.recover_if_lost(blob).await => return,
            TuskyUploadError::Spool(error) => {
                tracing::error!(blob = %blob.id, error = &error as &dyn std::error::Error, "cannot read an upload from the spool");
                ClassifiedFailure::spool_read_failed()
            }
            TuskyUploadError::Mismatch(classified) => {
                let clear = || self.store().clear_remote_file(self.fence, &blob.id);
                self.store().retry_forever("clear Tusky file", clear).await;
                classified
            }
            TuskyUploadError::NeedsEncryption => {
                // The upload is still due. Without its remote file, the next turn encrypts it.
                let clear = || self.store().clear_remote_file(self.fence, &blob.id);
                return self.store().retry_forever("clear Tusky file", clear).await;
            }
            TuskyUploadError::NoDestination => {
                // Any vault that still has the file uses another backend, which the next scan will find.
                let problem =
                    "the file is no longer in a vault that uploads to this Tusky storage service"
                        .to_owned();
                let failure = PublishFailure {
                    problem,
                    retry: RetrySchedule::ShortBackoff,
                    needs_operator: false,
                    attempts_made: 0,
                };
                return self.retry_or_give_up(&blob.id.blob(), &[blob], &failure).await;
            }
        };
        let shared = &*self.shared;
        shared.metrics.record_failure(name, classified.reason);
        self.tusky_state.backoffs.record_failure(name, &classified, Instant::now());
        if classified.is_retryable && classified.reason != REASON_SPOOL_READ {
            shared.publishers.record_failure(
                name,
                classified.reason,
                &shared.records,
                &shared.metrics,
            );
        }
        let failure = PublishFailure::from_errors([(name, &classified)]);
        // Polls of a started upload do not count as attempts, so without this count they would never stop.
        let attempts_made =
            if blob.remote.is_empty() { 1 } else { self.increment_poll_count(&blob.id) };
        self.retry_or_give_up(
            &blob.id.blob(),
            &[blob],
            &PublishFailure { attempts_made, ..failure },
        )
        .await;
    }
}

/// Returns whether a blob with this end epoch is still on Walrus. A blob whose end is unknown (0) may have expired.
fn is_blob_unexpired(end_epoch: u32, current_epoch: Option<u32>) -> bool {
    end_epoch > 0 && current_epoch.is_none_or(|current_epoch| end_epoch > current_epoch)
}

/// Returns the remote ID of the upload, if it was started at this endpoint.
fn remote_id_for_endpoint(remote: &str, name: &OriginName) -> Option<RemoteId> {
    let upload = RemoteUpload::from_db_value(remote)?;
    if upload.endpoint == name.as_str() { upload.file_id.parse().ok() } else { None }
}

/// Returns the delay until the next poll, after `count` polls.
fn poll_delay_ms(dialect: Dialect, count: u32) -> u64 {
    let delays: &[u64] = match dialect {
        Dialect::V1 => &POLL_DELAYS_V1,
        Dialect::V2 => &POLL_DELAYS_V2,
    };
    let index = usize::try_from(count.saturating_sub(1)).unwrap_or(usize::MAX);
    delays.get(index).or(delays.last()).copied().unwrap_or_default() * 1_000
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn polling_backs_off_and_slows_where_requests_are_metered() {
        let pauses =
            |dialect| [1, 2, 3, 9, u32::MAX].map(|count| poll_delay_ms(dialect, count) / 1_000);
        assert_eq!(pauses(Dialect::V1), [1, 2, 5, 300, 300]);
        assert_eq!(pauses(Dialect::V2), [10, 30, 300, 3_600, 3_600]);
    }

    #[test]
    fn possibly_expired_blob_is_uploaded_again() {
        assert!(is_blob_unexpired(41, Some(40)) && is_blob_unexpired(41, None));
        assert!(
            !is_blob_unexpired(40, Some(40))
                && !is_blob_unexpired(0, Some(40))
                && !is_blob_unexpired(0, None)
        );
    }

    #[test]
    fn upload_is_not_looked_up_at_a_different_endpoint() {
        let [one, other] = ["one", "other"].map(|name| name.parse::<OriginName>().unwrap());
        let id: RemoteId = "991f70ab-1".parse().unwrap();
        assert_eq!(remote_id_for_endpoint("one 991f70ab-1", &one), Some(id));
        assert_eq!(remote_id_for_endpoint("one 991f70ab-1", &other), None);
        assert_eq!(remote_id_for_endpoint("", &one), None);
    }
}
