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
//! - `sending`: transfers the data
//! - `proof`: verifies that Walrus has the data that was sent
//! - `resting`: backs off from failing endpoints
//! - `findings`: caches lookups that many files share

mod findings;
mod proof;
mod resting;
mod sending;

use std::{collections::HashMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use tokio::time::{Instant, sleep};
use wcdn_proto::{BlobId, CertifiedBlob, ContentId, OriginName};
use wcdn_tusky::{Dialect, RemoteFile, RemoteId, Status, TuskyError, in_time};

use self::{
    findings::Findings,
    proof::{KnownQuilt, Witness},
    resting::Rests,
};
use super::{
    Turn,
    asking::{Certificate, Failure, Next},
    endpoints::TuskyAccount,
    verdict::{UNREAD, Verdict},
    work::LEAST_TRIES,
};
use crate::{
    model::{blob_key::BlobKey, file_change::Certified},
    spool::SpoolError,
    store::{now_ms, uploaded::open::OpenBlob},
};

/// Cached state of the Tusky endpoints, kept for one lease term.
#[derive(Debug, Default)]
pub(super) struct Remotes {
    /// Remote vault IDs by endpoint and vault name.
    vaults: Findings<(OriginName, String), RemoteId>,
    quilts: Findings<BlobId, Arc<KnownQuilt>>,
    rests: Rests,
    /// Number of unsuccessful status polls per file.
    asked: Mutex<HashMap<BlobKey, u32>>,
}

/// The stage that an upload to Tusky has reached.
enum Progress {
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
    Other(Verdict),
    #[error("the file is no longer in a vault that uploads to this Tusky storage service")]
    Unwanted,
}

/// Timeout for requests that transfer no file data.
const ANSWER: Duration = Duration::from_secs(30);

/// Seconds between successive status polls. Tusky briefly batches small files. API v2 meters requests, and its smallest
/// plan allows 1,000 a month.
const PAUSES_V1: [u64; 9] = [1, 2, 5, 15, 30, 60, 120, 240, 300];
const PAUSES_V2: [u64; 5] = [10, 30, 300, 1_800, 3_600];

/// Delay before retrying an upload that is waiting for another upload's lookup.
const BUSY: Duration = Duration::from_secs(1);

const UNSTORED: &str = "received the file but has not stored it on Walrus yet";
const UNPROVED: &str = "stored the file, but its quilt cannot be fetched for verification yet";

impl Turn {
    /// Uploads a blob to its Tusky endpoint or, if it is already there, polls whether it is on Walrus.
    pub(super) async fn store_at_tusky(&self, blob: OpenBlob) {
        if let Some(end) = blob.end_epoch
            && is_there(end, self.shared.ends.present().await)
        {
            // Clients may hold the existing ID, so the blob is not stored elsewhere before it expires.
            return self.let_last(&blob).await;
        }
        let Some(account) = self.shared.tusky.get(&blob.backend) else {
            let backend = &blob.backend;
            let problem = format!("the Tusky endpoint {backend:?} is not in the configuration");
            let (next, asked) = (Next::Late, LEAST_TRIES);
            let failure = Failure { problem, next, needs_operator: true, asked };
            return self.put_off(&blob.id.blob(), &[&blob], &failure).await;
        };
        let progress = match self.advance(account, &blob).await {
            Ok(progress) => progress,
            Err(error) => return self.fail(account.name, &blob, error).await,
        };
        if !matches!(progress, Progress::Busy(_)) {
            self.remotes.rests.answered(account.name);
        }
        match progress {
            Progress::There(why) => self.ask_later(account, &blob, why).await,
            Progress::Busy(why) => {
                // Thousands of files may be in this state; sleeping here limits the rate of database writes.
                sleep(BUSY).await;
                self.wait(&blob, &format!("{} {why}", account.name), 0).await;
            }
            Progress::OnWalrus { content, told, end_epoch } => {
                self.remotes.asked.lock().remove(&blob.id);
                let took = Duration::from_millis(now_ms().saturating_sub(blob.received_at_ms));
                self.shared.publishers.stored(account.name, &self.shared.metrics);
                self.shared.metrics.stored(account.name, took, 0);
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
                self.forget(&[&blob]).await;
            }
        }
    }

    /// Advances an upload as far as possible without waiting for Walrus.
    async fn advance(
        &self,
        account: TuskyAccount<'_>,
        blob: &OpenBlob,
    ) -> Result<Progress, RemoteError> {
        let begun = id_at(&blob.remote, account.name);
        let file = match &begun {
            Some(id) => match in_time(ANSWER, account.tusky.file(id)).await {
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
            Some(file) => self.confirm(blob, &file).await,
            None => {
                let progress = self.send_to(account, blob, begun).await?;
                self.remotes.asked.lock().remove(&blob.id);
                Ok(progress)
            }
        }
    }

    /// Checks whether a file is on Walrus and matches the uploaded data, and determines its content ID.
    async fn confirm(&self, blob: &OpenBlob, file: &RemoteFile) -> Result<Progress, RemoteError> {
        // For a file in a quilt, some endpoints report the quilt's blob ID.
        let own = file.blob.filter(|id| file.patch.is_none_or(|patch| patch.quilt() != *id));
        if let Some(other) = own.filter(|id| *id != blob.id.blob()) {
            return Err(RemoteError::Other(Verdict::other_blob(&other, &blob.id.blob())));
        }
        let Some(content) = file.content_id() else { return Ok(Progress::There(UNSTORED)) };
        let told = match content {
            ContentId::Blob(id) => CertifiedBlob { id, length: blob.length, digest: blob.digest },
            ContentId::Patch(patch) => match self.look_into(&patch, &blob.digest).await {
                Witness::Nobody => return Ok(Progress::There(UNPROVED)),
                Witness::Sought => return Ok(Progress::Busy(UNPROVED)),
                Witness::Other => {
                    return Err(RemoteError::Other(Verdict::other_file(&patch, &blob.id.blob())));
                }
                Witness::Same(quilt) => quilt,
            },
        };
        let (epoch, at_ms) = (file.end_epoch.unwrap_or(0), file.expires_ms.unwrap_or(0));
        let end_epoch = self.shared.ends.of(epoch, at_ms).await;
        Ok(Progress::OnWalrus { content, told, end_epoch })
    }

    /// Schedules the next status poll, or gives up on the file.
    async fn ask_later(&self, account: TuskyAccount<'_>, blob: &OpenBlob, why: &str) {
        let (problem, count) = (format!("{} {why}", account.name), self.ask_again(&blob.id));
        let age = Duration::from_millis(now_ms().saturating_sub(blob.received_at_ms));
        if age >= self.shared.config.give_up_after.duration() && count > LEAST_TRIES {
            self.remotes.asked.lock().remove(&blob.id);
            let failure = Failure { problem, next: Next::Never, needs_operator: false, asked: 0 };
            return self.put_off(&blob.id.blob(), &[blob], &failure).await;
        }
        self.wait(blob, &problem, pause_ms(account.tusky.endpoint().dialect, count)).await;
    }

    async fn wait(&self, blob: &OpenBlob, problem: &str, pause_ms: u64) {
        let at = now_ms().saturating_add(pause_ms);
        let waiting = || self.store().await_remote(self.fence, &blob.id, problem, at);
        self.surely("wait", waiting).await;
    }

    /// Increments a file's poll count and returns it, starting at 1.
    fn ask_again(&self, blob: &BlobKey) -> u32 {
        let mut asked = self.remotes.asked.lock();
        let count = asked.entry(*blob).or_default();
        *count = count.saturating_add(1);
        *count
    }

    async fn fail(&self, name: &OriginName, blob: &OpenBlob, error: RemoteError) {
        let verdict = match error {
            RemoteError::Tusky(error) => Verdict::of_tusky(&error),
            RemoteError::Spool(error) => {
                tracing::error!(blob = %blob.id, error = &error as &dyn std::error::Error, "cannot read an upload from the spool");
                Verdict::unread()
            }
            RemoteError::Other(verdict) => {
                let forgetting = || self.store().forget_remote(self.fence, &blob.id);
                self.surely("forget", forgetting).await;
                verdict
            }
            RemoteError::Unwanted => {
                // Any vault that still has the file uses another backend, which the next scan will find.
                let problem =
                    "the file is no longer in a vault that uploads to this Tusky storage service"
                        .to_owned();
                let failure =
                    Failure { problem, next: Next::Soon, needs_operator: false, asked: 0 };
                return self.put_off(&blob.id.blob(), &[blob], &failure).await;
            }
        };
        let shared = &*self.shared;
        shared.metrics.failed(name, verdict.reason);
        self.remotes.rests.failed(name, &verdict, Instant::now());
        if verdict.may_pass && verdict.reason != UNREAD {
            shared.publishers.failed(name, verdict.reason, &shared.records, &shared.metrics);
        }
        let failure = Failure::of([(name, &verdict)]);
        // Polls of a started upload do not count as attempts, so without this count they would never stop.
        let asked = if blob.remote.is_empty() { 1 } else { self.ask_again(&blob.id) };
        self.put_off(&blob.id.blob(), &[blob], &Failure { asked, ..failure }).await;
    }
}

/// Returns whether a blob with this end epoch is still on Walrus. A blob whose end is unknown (0) may have expired.
fn is_there(end: u32, present: Option<u32>) -> bool {
    end > 0 && present.is_none_or(|present| end > present)
}

/// Returns the remote ID of the upload, if it was started at this endpoint.
fn id_at(remote: &str, name: &OriginName) -> Option<RemoteId> {
    let (endpoint, id) = remote.split_once(' ')?;
    if endpoint == name.as_str() { id.parse().ok() } else { None }
}

/// Returns the delay until the next poll, after `count` polls.
fn pause_ms(dialect: Dialect, count: u32) -> u64 {
    let pauses: &[u64] = match dialect {
        Dialect::V1 => &PAUSES_V1,
        Dialect::V2 => &PAUSES_V2,
    };
    let place = usize::try_from(count.saturating_sub(1)).unwrap_or(usize::MAX);
    pauses.get(place).or(pauses.last()).copied().unwrap_or_default() * 1_000
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_is_asked_ever_later_and_seldom_where_questions_are_counted() {
        let pauses = |dialect| [1, 2, 3, 9, u32::MAX].map(|count| pause_ms(dialect, count) / 1_000);
        assert_eq!(pauses(Dialect::V1), [1, 2, 5, 300, 300]);
        assert_eq!(pauses(Dialect::V2), [10, 30, 300, 3_600, 3_600]);
    }

    #[test]
    fn what_may_have_ended_is_sent_again() {
        assert!(is_there(41, Some(40)) && is_there(41, None));
        assert!(!is_there(40, Some(40)) && !is_there(0, Some(40)) && !is_there(0, None));
    }

    #[test]
    fn what_was_sent_to_one_endpoint_is_not_looked_for_at_another() {
        let [one, other] = ["one", "other"].map(|name| name.parse::<OriginName>().unwrap());
        let id: RemoteId = "991f70ab-1".parse().unwrap();
        assert_eq!(id_at("one 991f70ab-1", &one), Some(id));
        assert_eq!(id_at("one 991f70ab-1", &other), None);
        assert_eq!(id_at("", &one), None);
    }
}
