//! Uploads through Tusky: each file is sent once, then polled until it is on Walrus.
//!
//! ```text
//! created, ID saved ── sent, resuming if interrupted ──▶ received ── polled: 1, 2, 5, 15 s … ──▶ verified, certified
//! ```
//!
//! No worker waits for a received file; its next poll is scheduled like a retry. Pending files therefore block no
//! others, and polling resumes after a crash. Walrus publishers have separate workers, so a slow or dead Tusky endpoint
//! does not delay their uploads.
//!
//! - `upload`: transfers the data
//! - `verify`: verifies that Walrus has the data that was sent
//! - `backoff`: backs off from failing endpoints
//! - `lookup_cache`: caches lookups that many files share

mod backoff;
mod lookup_cache;
mod upload;
mod verify;

use std::{collections::HashMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use tokio::time::{Instant, sleep};
use wcdn_proto::{BlobId, CertifiedBlob, ContentId, OriginName};
use wcdn_tusky::{Dialect, RemoteFile, RemoteId, Status, TuskyError, in_time};

use self::{
    backoff::EndpointBackoffs,
    lookup_cache::LookupCache,
    verify::{PatchCheck, VerifiedQuilt},
};
use super::{
    StoringLeader,
    classify::{ClassifiedFailure, REASON_SPOOL_READ},
    endpoints::TuskyAccount,
    publish::{Certificate, PublishFailure, RetrySchedule},
    worker::MIN_ATTEMPTS,
};
use crate::{
    model::{blob_key::BlobKey, file_change::Certified},
    spool::SpoolError,
    store::{now_ms, uploaded::pending::PendingBlob},
};

/// Cached state of the Tusky endpoints, kept for one lease term.
#[derive(Debug, Default)]
pub(super) struct TuskyState {
    /// Remote vault IDs by endpoint and vault name.
    vaults: LookupCache<(OriginName, String), RemoteId>,
    quilts: LookupCache<BlobId, Arc<VerifiedQuilt>>,
    rests: EndpointBackoffs,
    /// Number of unsuccessful status polls per file.
    asked: Mutex<HashMap<BlobKey, u32>>,
}

/// The stage that an upload to Tusky has reached.
enum TuskyProgress {
    /// The endpoint has the data, but it is not confirmed on Walrus yet.
    There(&'static str),
    /// Another upload is running a lookup that this one also needs.
    Busy(&'static str),
    OnWalrus {
        content: ContentId,
        told: CertifiedBlob,
        end_epoch: u32,
    },
}

/// An error that stopped an upload to Tusky from progressing.
#[derive(Debug, thiserror::Error)]
enum RemoteError {
    #[error(transparent)]
    Tusky(#[from] TuskyError),
    #[error(transparent)]
    Spool(#[from] SpoolError),
    #[error("the copy in the Tusky storage service differs from the uploaded file")]
    Other(ClassifiedFailure),
    #[error("the file is no longer in a vault that uploads to this Tusky storage service")]
    Unwanted,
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

impl StoringLeader {
    /// Uploads a blob to its Tusky endpoint or, if it is already there, polls whether it is on Walrus.
    pub(super) async fn store_at_tusky(&self, blob: PendingBlob) {
        if let Some(end) = blob.end_epoch
            && is_unexpired(end, self.shared.ends.current_epoch().await)
        {
            // Clients may hold the existing ID, so the blob is not stored elsewhere before it expires.
            return self.keep_existing_copy(&blob).await;
        }
        let Some(account) = self.shared.tusky.get(&blob.backend) else {
            let backend = &blob.backend;
            let problem = format!("the Tusky endpoint {backend:?} is not in the configuration");
            let (next, asked) = (RetrySchedule::Late, MIN_ATTEMPTS);
            let failure = PublishFailure { problem, next, needs_operator: true, asked };
            return self.retry_or_give_up(&blob.id.blob(), &[&blob], &failure).await;
        };
        let progress = match self.advance_tusky_upload(account, &blob).await {
            Ok(progress) => progress,
            Err(error) => return self.handle_tusky_error(account.name, &blob, error).await,
        };
        if !matches!(progress, TuskyProgress::Busy(_)) {
            self.remotes.rests.record_success(account.name);
        }
        match progress {
            TuskyProgress::There(why) => self.schedule_poll(account, &blob, why).await,
            TuskyProgress::Busy(why) => {
                // Thousands of files may be in this state; sleeping here limits the rate of database writes.
                sleep(LOOKUP_RETRY_DELAY).await;
                self.postpone_tusky_upload(&blob, &format!("{} {why}", account.name), 0).await;
            }
            TuskyProgress::OnWalrus { content, told, end_epoch } => {
                self.remotes.asked.lock().remove(&blob.id);
                let took = Duration::from_millis(now_ms().saturating_sub(blob.received_at_ms));
                self.shared.publishers.record_success(account.name, &self.shared.metrics);
                self.shared.metrics.record_success(account.name, took, 0);
                let certificate = Certificate {
                    publisher: account.name.clone(),
                    object: String::new(),
                    end_epoch,
                    // The Tusky account paid.
                    cost_frost: 0,
                    estimated_cost_frost: 0,
                };
                let epochs = blob.epochs.or(self.shared.config.epochs);
                let blobs = vec![Certified { id: blob.id, content }];
                self.certify(told, blobs, &blob.vault, epochs, certificate).await;
                self.release_spooled(&[&blob]).await;
            }
        }
    }

    /// Advances an upload as far as possible without waiting for Walrus.
    async fn advance_tusky_upload(
        &self,
        account: TuskyAccount<'_>,
        blob: &PendingBlob,
    ) -> Result<TuskyProgress, RemoteError> {
        let begun = remote_id_at(&blob.remote, account.name);
        let file = match &begun {
            Some(id) => match in_time(REQUEST_TIMEOUT, account.tusky.file(id)).await {
                // An upload becomes a file only once it is complete.
                Err(TuskyError::NotFound) => None,
                file => Some(file?),
            },
            None => None,
        };
        let is_lost =
            |file: &RemoteFile| file.status == Status::Trashed && file.content_id().is_none();
        let begun = begun.filter(|_| !file.as_ref().is_some_and(is_lost));
        match file.filter(|file| !is_lost(file)) {
            Some(file) => self.verify_tusky_file(blob, &file).await,
            None => {
                let progress = self.send_to_tusky(account, blob, begun).await?;
                self.remotes.asked.lock().remove(&blob.id);
                Ok(progress)
            }
        }
    }

    /// Checks whether a file is on Walrus and matches the uploaded data, and determines its content ID.
    async fn verify_tusky_file(
        &self,
        blob: &PendingBlob,
        file: &RemoteFile,
    ) -> Result<TuskyProgress, RemoteError> {
        // For a file in a quilt, some endpoints report the quilt's blob ID.
        let own = file.blob.filter(|id| file.patch.is_none_or(|patch| patch.quilt() != *id));
        if let Some(other) = own.filter(|id| *id != blob.id.blob()) {
            return Err(RemoteError::Other(ClassifiedFailure::blob_id_mismatch(
                &other,
                &blob.id.blob(),
            )));
        }
        let Some(content) = file.content_id() else {
            return Ok(TuskyProgress::There(NOT_STORED_MESSAGE));
        };
        let told = match content {
            ContentId::Blob(id) => CertifiedBlob { id, length: blob.length, digest: blob.digest },
            ContentId::Patch(patch) => match self.verify_patch(&patch, &blob.digest).await {
                PatchCheck::Nobody => return Ok(TuskyProgress::There(NOT_VERIFIED_MESSAGE)),
                PatchCheck::Sought => return Ok(TuskyProgress::Busy(NOT_VERIFIED_MESSAGE)),
                PatchCheck::Other => {
                    return Err(RemoteError::Other(ClassifiedFailure::patch_mismatch(
                        &patch,
                        &blob.id.blob(),
                    )));
                }
                PatchCheck::Same(quilt) => quilt,
            },
        };
        let (epoch, at_ms) = (file.end_epoch.unwrap_or(0), file.expires_ms.unwrap_or(0));
        let end_epoch = self.shared.ends.end_epoch(epoch, at_ms).await;
        Ok(TuskyProgress::OnWalrus { content, told, end_epoch })
    }

    /// Schedules the next status poll, or gives up on the file.
    async fn schedule_poll(&self, account: TuskyAccount<'_>, blob: &PendingBlob, why: &str) {
        let (problem, count) =
            (format!("{} {why}", account.name), self.increment_poll_count(&blob.id));
        let age = Duration::from_millis(now_ms().saturating_sub(blob.received_at_ms));
        if age >= self.shared.config.give_up_after.duration() && count > MIN_ATTEMPTS {
            self.remotes.asked.lock().remove(&blob.id);
            let failure = PublishFailure {
                problem,
                next: RetrySchedule::Never,
                needs_operator: false,
                asked: 0,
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

    async fn postpone_tusky_upload(&self, blob: &PendingBlob, problem: &str, pause_ms: u64) {
        let at = now_ms().saturating_add(pause_ms);
        let waiting = || self.store().schedule_remote_check(self.fence, &blob.id, problem, at);
        self.retry_forever("wait", waiting).await;
    }

    /// Increments a file's poll count and returns it, starting at 1.
    fn increment_poll_count(&self, blob: &BlobKey) -> u32 {
        let mut asked = self.remotes.asked.lock();
        let count = asked.entry(*blob).or_default();
        *count = count.saturating_add(1);
        *count
    }

    async fn handle_tusky_error(&self, name: &OriginName, blob: &PendingBlob, error: RemoteError) {
        let verdict = match error {
            RemoteError::Tusky(error) => ClassifiedFailure::from_tusky_error(&error),
            RemoteError::Spool(error) => {
                tracing::error!(blob = %blob.id, error = &error as &dyn std::error::Error, "cannot read an upload from the spool");
                ClassifiedFailure::spool_read_failed()
            }
            RemoteError::Other(verdict) => {
                let forgetting = || self.store().clear_remote_file(self.fence, &blob.id);
                self.retry_forever("forget", forgetting).await;
                verdict
            }
            RemoteError::Unwanted => {
                // Any vault that still has the file uses another backend, which the next scan will find.
                let problem =
                    "the file is no longer in a vault that uploads to this Tusky storage service"
                        .to_owned();
                let failure = PublishFailure {
                    problem,
                    next: RetrySchedule::Soon,
                    needs_operator: false,
                    asked: 0,
                };
                return self.retry_or_give_up(&blob.id.blob(), &[blob], &failure).await;
            }
        };
        let shared = &*self.shared;
        shared.metrics.record_failure(name, verdict.reason);
        self.remotes.rests.record_failure(name, &verdict, Instant::now());
        if verdict.may_pass && verdict.reason != REASON_SPOOL_READ {
            shared.publishers.record_failure(
                name,
                verdict.reason,
                &shared.records,
                &shared.metrics,
            );
        }
        let failure = PublishFailure::of([(name, &verdict)]);
        // Polls of a started upload do not count as attempts, so without this count they would never stop.
        let asked = if blob.remote.is_empty() { 1 } else { self.increment_poll_count(&blob.id) };
        self.retry_or_give_up(&blob.id.blob(), &[blob], &PublishFailure { asked, ..failure }).await;
    }
}

/// Returns whether a blob with this end epoch is still on Walrus. A blob whose end is unknown (0) may have expired.
fn is_unexpired(end: u32, present: Option<u32>) -> bool {
    end > 0 && present.is_none_or(|present| end > present)
}

/// Returns the remote ID of the upload, if it was started at this endpoint.
fn remote_id_at(remote: &str, name: &OriginName) -> Option<RemoteId> {
    let (endpoint, id) = remote.split_once(' ')?;
    if endpoint == name.as_str() { id.parse().ok() } else { None }
}

/// Returns the delay until the next poll, after `count` polls.
fn poll_delay_ms(dialect: Dialect, count: u32) -> u64 {
    let pauses: &[u64] = match dialect {
        Dialect::V1 => &POLL_DELAYS_V1,
        Dialect::V2 => &POLL_DELAYS_V2,
    };
    let place = usize::try_from(count.saturating_sub(1)).unwrap_or(usize::MAX);
    pauses.get(place).or(pauses.last()).copied().unwrap_or_default() * 1_000
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_is_asked_ever_later_and_seldom_where_questions_are_counted() {
        let pauses =
            |dialect| [1, 2, 3, 9, u32::MAX].map(|count| poll_delay_ms(dialect, count) / 1_000);
        assert_eq!(pauses(Dialect::V1), [1, 2, 5, 300, 300]);
        assert_eq!(pauses(Dialect::V2), [10, 30, 300, 3_600, 3_600]);
    }

    #[test]
    fn what_may_have_ended_is_sent_again() {
        assert!(is_unexpired(41, Some(40)) && is_unexpired(41, None));
        assert!(
            !is_unexpired(40, Some(40)) && !is_unexpired(0, Some(40)) && !is_unexpired(0, None)
        );
    }

    #[test]
    fn what_was_sent_to_one_endpoint_is_not_looked_for_at_another() {
        let [one, other] = ["one", "other"].map(|name| name.parse::<OriginName>().unwrap());
        let id: RemoteId = "991f70ab-1".parse().unwrap();
        assert_eq!(remote_id_at("one 991f70ab-1", &one), Some(id));
        assert_eq!(remote_id_at("one 991f70ab-1", &other), None);
        assert_eq!(remote_id_at("", &one), None);
    }
}
