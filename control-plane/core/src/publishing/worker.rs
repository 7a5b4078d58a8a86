//! The publishing worker: takes uploads from the spool, stores them on Walrus and notifies the edges.

use std::{future::pending, time::Duration};

use futures_util::FutureExt as _;
use wcdn_proto::{
    Backoff, BlobId, CertifiedBlob, ContentId, Jitter, chunks::CHUNK_BYTES,
    pb::edge::v1::PendingLease,
};
use wcdn_store::{
    audit::author::Author,
    base32,
    files::log_change::{Certification, CertificationEntry},
    log::{
        LogRequestRefused,
        model::{Action, Request},
    },
    now_ms,
    publishing::{
        blob_key::BlobKey,
        pending::{BackendKind, PendingBlob},
    },
};

use super::{
    AUDIT_AUTHOR, BLOB_TIME_LIMIT, PublishingLeader,
    fetching::reserved::ReservedBlob,
    plan::PublishJob,
    publish::{PublishFailure, RetrySchedule},
    request::{PublishConfirmation, PublishContent, PublishRequest},
};
use crate::{
    jobs::{Retries, RetryForever as _, expect_within, record_item},
    log::LogError,
    uploads::spool::RELEASE_GRACE_MS,
};

/// A guard that gives exclusive access to a set of blobs until it is dropped.
pub(super) struct BlobClaim<'a> {
    leader: &'a PublishingLeader,
    keys: Vec<BlobKey>,
}

/// The item under which attempts count for the job's status. Any success ends the failure, so one bad file is no outage.
const LATEST_UPLOAD: &str = "latest upload";

/// Maximum delay between retries.
const MAX_BACKOFF: Duration = Duration::from_secs(30 * 60);

/// Backoff multiplier for retries that may cost money, or that cannot succeed until an operator intervenes.
const COSTLY_RETRY_BACKOFF_FACTOR: u32 = 12;

/// Minimum attempts before giving up, regardless of age. An upload may have waited for others, or for a control plane.
pub(super) const MIN_PUBLISH_ATTEMPTS: u32 = 3;

impl Drop for BlobClaim<'_> {
    fn drop(&mut self) {
        let mut in_flight = self.leader.in_flight.lock();
        for key in &self.keys {
            in_flight.remove(key);
        }
    }
}

impl PublishingLeader {
    /// Waits for a job for one kind of backend, and runs it.
    pub(super) async fn run_next_job(&self, kind: BackendKind) {
        let (job, slot, _claim) = self.next_job(kind).await;
        let work = match job {
            // Its duration depends on the number of parts.
            PublishJob::Single(blob) if blob.is_split() => {
                return Box::pin(self.store_split_file(blob, slot)).await;
            }
            PublishJob::Single(blob) => self.store_single_blob(blob).boxed(),
            PublishJob::NewQuilt(files) => self.build_and_store_quilt(files).boxed(),
            PublishJob::PlannedQuilt(quilt) => self.store_planned_quilt(quilt).boxed(),
            PublishJob::MergedQuilt { vault, batches } => {
                self.store_merged_quilt(vault, batches).boxed()
            }
            PublishJob::Empty(blob) => self.certify_empty_file(blob).boxed(),
            PublishJob::Encrypt(blob) => self.encrypt_unsent(blob).boxed(),
            PublishJob::Tusky(blob) => self.store_at_tusky(blob).boxed(),
        };
        expect_within(BLOB_TIME_LIMIT, "an upload", work).await;
    }

    /// Claims exclusive access to these blobs. Returns `None` if any of them is already claimed.
    pub(super) fn try_claim_blobs(&self, keys: Vec<impl Into<BlobKey>>) -> Option<BlobClaim<'_>> {
        let keys: Vec<BlobKey> = keys.into_iter().map(Into::into).collect();
        let mut in_flight = self.in_flight.lock();
        if keys.iter().any(|key| in_flight.contains(key)) {
            return None;
        }
        in_flight.extend(&keys);
        Some(BlobClaim { leader: self, keys })
    }

    /// Stores an upload as its own blob or, if it is already in a quilt, stores that quilt again.
    async fn store_single_blob(&self, blob: PendingBlob) {
        let epochs = blob.epochs.longest_with_default(self.shared.config.epochs);
        if self.is_covered(&blob) {
            self.keep_existing_copy(&blob).await;
            return self.keep_other_members(&blob).await;
        }
        if Box::pin(self.store_in_repacked_quilt(&blob, epochs)).await {
            return;
        }
        let info = CertifiedBlob { id: blob.id.blob(), length: blob.length, digest: blob.digest };
        let (info, content, reserved) = match &blob.quilt {
            None if self.recover_if_lost(&blob).await => return,
            None => (info, PublishContent::Spooled(blob.spool.clone()), None),
            // A patch ID contains the quilt ID. Extend the whole quilt, so that the file keeps its ID.
            Some(quilt) => match self.fetch_reserved(quilt, None).await {
                Ok(Some(ReservedBlob { fetched, entry })) => {
                    let (info, content) = self.prepare_for_publisher(fetched, None).await;
                    (info, content, Some(entry))
                }
                Ok(None) => return self.postpone_without_quilt(quilt, &blob).await,
                Err(cause) => return self.postpone_for_local_cause(quilt, &blob, &cause).await,
            },
        };
        let upload = PublishRequest {
            blob: info.id,
            length: info.length,
            epochs,
            content,
            uploads: vec![blob.id],
            payer: blob.vault.clone(),
            attempts: blob.attempts,
            last_publisher: blob.last_publisher.clone(),
        };
        let result = self.publish(&upload).await;
        if let Some(entry) = reserved {
            self.remove_from_spool(entry.name()).await;
        }
        match result {
            Ok(certificate) => {
                let blobs = match &blob.quilt {
                    None => {
                        vec![CertificationEntry { id: blob.id, content: ContentId::Blob(info.id) }]
                    }
                    Some(quilt) => {
                        self.store()
                            .retry_forever("certified in", || self.store().uploads_in_blob(quilt))
                            .await
                    }
                };
                self.mark_certified(info, blobs, &blob.vault, epochs, certificate).await;
            }
            Err(failure) => self.retry_or_give_up(&upload.blob, &[&blob], &failure).await,
        }
        // Also after a failure: the file may have been deleted during the attempt.
        self.release_spooled_uploads(&[&blob]).await;
    }

    /// Records that Walrus has stored an upload, and submits it for preloading.
    pub(super) async fn mark_certified(
        &self,
        announced: CertifiedBlob,
        blobs: Vec<CertificationEntry>,
        payer: &str,
        epochs: u32,
        certificate: PublishConfirmation,
    ) {
        let certification = self.certification(announced, blobs, payer, epochs, certificate);
        self.append_certification(certification).await;
        record_item(LATEST_UPLOAD, Ok::<_, &str>(()));
        self.preloads.submit(announced.id);
    }

    /// Describes a purchase that moves no file out of another quilt.
    pub(super) fn certification(
        &self,
        announced: CertifiedBlob,
        blobs: Vec<CertificationEntry>,
        payer: &str,
        epochs: u32,
        certificate: PublishConfirmation,
    ) -> Certification {
        let PublishConfirmation { publisher, object, end_epoch, cost_frost, estimated_cost_frost } =
            certificate;
        Certification {
            blobs,
            moves: Vec::new(),
            encrypted: Vec::new(),
            announced,
            publisher: publisher.to_string(),
            object,
            epochs,
            configured_epochs: self.shared.config.epochs,
            end_epoch,
            payer: payer.to_owned(),
            cost_frost,
            estimated_cost_frost,
            fence: self.fence,
        }
    }

    /// Appends a certification to the log, which notifies the edges. Retries are idempotent.
    pub(super) async fn append_certification(&self, certification: Certification) {
        let Certification { announced, end_epoch, cost_frost, .. } = certification;
        let publisher = certification.publisher.clone();
        let request = Request {
            action: Action::Certify(certification.into()),
            by: Author::internal(AUDIT_AUTHOR),
            token: Some(base32::encode(&rand::random::<[u8; 15]>())),
        };
        let mut retries = Retries::new("record a certified blob");
        loop {
            let error = match self.shared.records.log.append(request.clone()).await {
                Ok(_) => break,
                Err(LogError::Refused(LogRequestRefused::Superseded)) => {
                    // The new lease holder will retry and learn that the blob is already stored.
                    pending().await
                }
                Err(error) => error,
            };
            retries.wait_after(error.into()).await;
        }
        tracing::debug!(blob = %announced.id, %publisher, end_epoch, cost_frost, "blob certified");
    }

    /// Keeps the existing copy on Walrus, and preloads it because a region may have evicted it.
    pub(super) async fn keep_existing_copy(&self, blob: &PendingBlob) {
        self.store()
            .retry_forever("keep existing copy", || {
                self.store().finish_already_stored_upload(self.fence, blob)
            })
            .await;
        self.preloads.submit(blob.quilt.unwrap_or(blob.id.blob()));
        self.release_spooled_uploads(&[blob]).await;
    }

    /// Keeps the existing copies of the other files in a blob's quilt that were uploaded again. Each would otherwise need its own
    /// planning round.
    async fn keep_other_members(&self, blob: &PendingBlob) {
        let Some(quilt) = &blob.quilt else { return };
        let members = || self.store().pending_members(quilt);
        for member in self.store().retry_forever("pending blobs in quilt", members).await {
            if member.backend.is_empty() && self.is_covered(&member) {
                self.keep_existing_copy(&member).await;
            }
        }
    }

    /// Schedules a retry of the uploads, or gives up on them. `blob` is their blob ID on Walrus.
    pub(super) async fn retry_or_give_up(
        &self,
        blob: &BlobId,
        blobs: &[&PendingBlob],
        failure: &PublishFailure,
    ) {
        let PublishFailure { problem, retry, needs_operator, attempts_made } = failure;
        let unreplaced = || self.store().omit_replaced_blobs(blobs);
        let blobs = &self.store().retry_forever("replaced blobs", unreplaced).await;
        if blobs.is_empty() {
            return;
        }
        let (config, now) = (&self.shared.config, now_ms());
        let attempts = blobs.iter().map(|blob| blob.attempts).max().unwrap_or(0);
        // The files of a merged batch differ in age, and each gets the whole retry window.
        let newest = blobs.iter().map(|blob| blob.received_at_ms).max().unwrap_or(now);
        let age = Duration::from_millis(now.saturating_sub(newest));
        let is_exhausted = age >= config.give_up_after.duration()
            && attempts.saturating_add(*attempts_made)
                >= min_attempts(config.give_up_after.duration());
        let is_waiting = matches!(
            retry,
            RetrySchedule::WithinBudget
                | RetrySchedule::WithinOwnerBudget { .. }
                | RetrySchedule::Replan
        );
        if *retry == RetrySchedule::Never || (is_exhausted && !is_waiting) {
            tracing::warn!(%blob, problem, "upload failed permanently");
            return self.give_up_uploads(blob, blobs, problem).await;
        }
        if !is_waiting {
            record_item(LATEST_UPLOAD, Err::<(), _>(problem.as_str()));
        }
        let pause = match retry {
            RetrySchedule::Replan => Duration::ZERO,
            RetrySchedule::WithinBudget | RetrySchedule::WithinOwnerBudget { .. } => {
                MAX_BACKOFF / 3
            }
            RetrySchedule::Refused | RetrySchedule::LongBackoff => {
                backoff_delay(config.retry_after.duration() * COSTLY_RETRY_BACKOFF_FACTOR, attempts)
            }
            RetrySchedule::ShortBackoff | RetrySchedule::Never => {
                backoff_delay(config.retry_after.duration(), attempts)
            }
        };
        tracing::info!(%blob, problem, ?pause, "upload not stored yet; will retry");
        let next_at_ms = now.saturating_add(u64::try_from(pause.as_millis()).unwrap_or(u64::MAX));
        let ids: Vec<BlobKey> = blobs.iter().map(|blob| blob.id).collect();
        if *retry == RetrySchedule::Refused {
            let refusing = || {
                self.store().postpone_rejected_blobs(self.fence, blob, &ids, problem, next_at_ms)
            };
            return self.store().retry_forever("postpone", refusing).await;
        }
        let postponing =
            |at_ms| self.store().postpone_blobs(self.fence, &ids, problem, *needs_operator, at_ms);
        self.store().retry_forever("postpone", || postponing(next_at_ms)).await;
        // A new budget wakes only the uploads that were already postponed.
        if let RetrySchedule::WithinOwnerBudget { checked_frost } = *retry
            && self.owner_budget(&blobs[0].vault).await != checked_frost
        {
            self.store().retry_forever("postpone", || postponing(now)).await;
        }
    }

    /// Gives up on the uploads. Their data is retained for a retry.
    async fn give_up_uploads(&self, blob: &BlobId, blobs: &[&PendingBlob], problem: &str) {
        let ids: Vec<BlobKey> = blobs.iter().map(|blob| blob.id).collect();
        let payer = blobs.first().map_or("", |blob| &blob.vault);
        let giving_up = || self.store().give_up_blobs(self.fence, blob, payer, &ids, problem);
        self.store().retry_forever("give up", giving_up).await;
    }

    /// Removes the S3 versions that were kept only until these uploads were certified or abandoned.
    pub(super) async fn prune_s3_versions(&self, ids: &[BlobKey]) {
        let author = Author::internal(AUDIT_AUTHOR);
        let prune = || self.store().prune_s3_versions(ids, &author);
        let names = self.store().retry_forever("prune versions", prune).await;
        self.release_entries(&names).await;
    }

    /// Releases the uploads from the spool, unless they are still pending or are retained for a retry.
    pub(super) async fn release_spooled_uploads(&self, blobs: &[&PendingBlob]) {
        self.lease_for_new_downloads(blobs).await;
        self.prune_s3_versions(&Vec::from_iter(blobs.iter().map(|blob| blob.id))).await;
        let mut names: Vec<String> = blobs.iter().map(|blob| blob.spool.clone()).collect();
        let needed = self
            .store()
            .retry_forever("needed in spool", || self.store().filter_needed_spool_names(&names))
            .await;
        names.retain(|name| !needed.contains(name));
        self.release_entries(&names).await;
    }

    /// Leases uploads briefly, for downloads that began too recently to have their own lease. Such a download cannot continue from
    /// Walrus if its version is overwritten.
    async fn lease_for_new_downloads(&self, blobs: &[&PendingBlob]) {
        let leases: Vec<PendingLease> = blobs
            .iter()
            .filter(|blob| blob.length > CHUNK_BYTES)
            .map(|blob| PendingLease { entry: blob.spool.clone(), size: blob.length, owner_key: 0 })
            .collect();
        let lease = || self.store().lease_spool_entries(&leases, now_ms() + RELEASE_GRACE_MS);
        self.store().retry_forever("lease uploads", lease).await;
    }

    async fn release_entries(&self, names: &[String]) {
        if let Err(error) = Box::pin(self.shared.spool.release(names)).await {
            // The cleanup of orphaned spool files will remove it.
            tracing::warn!(
                error = &error as &dyn std::error::Error,
                "cannot delete a stored upload from the spool"
            );
        }
    }
}

/// Returns the attempts that an upload gets regardless of its age: as many as fit into `window` at the longest backoff.
///
/// Waiting for a budget is not an attempt, so it does not use up the retries.
fn min_attempts(window: Duration) -> u32 {
    let attempts = window.as_secs() / MAX_BACKOFF.as_secs();
    u32::try_from(attempts).unwrap_or(u32::MAX).max(MIN_PUBLISH_ATTEMPTS)
}

/// Returns the exponential backoff after `rounds` failed rounds, with 10% jitter.
fn backoff_delay(initial: Duration, rounds: u32) -> Duration {
    Backoff::new(initial, MAX_BACKOFF).with_jitter(Jitter::Tenth).delay(rounds)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_upload_that_waited_for_a_budget_keeps_most_of_its_retry_window() {
        let window = Duration::from_secs(86_400);
        let delay = |round| backoff_delay(Duration::from_secs(5), round);
        let retried: Duration = (0..min_attempts(window) - 1).map(delay).sum();
        assert!((window * 2 / 3..window).contains(&retried), "{retried:?}");
        assert_eq!(min_attempts(Duration::from_secs(1)), MIN_PUBLISH_ATTEMPTS);
    }

    #[test]
    fn backoff_grows_to_half_an_hour() {
        for (rounds, seconds) in [(0, 5.0), (1, 10.0), (5, 160.0), (9, 1_800.0), (999, 1_800.0)] {
            let found = backoff_delay(Duration::from_secs(5), rounds).as_secs_f64() / seconds;
            assert!((0.9..1.1).contains(&found), "{rounds}");
        }
    }
}
