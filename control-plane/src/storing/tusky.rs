//! Files that Tusky stores: sent once, and asked about until Walrus has them.
//!
//! ```text
//! begun, its id noted ── sent, on from where it broke off ──▶ there ── asked: 1, 2, 5, 15 s … ──▶ on Walrus, proved, certified
//! ```
//!
//! Nobody waits at a file that is there: it is looked at again when that is due, as what is tried again is. So a thousand of
//! them keep no other file waiting, and whoever goes on after a crash asks where the one before stopped. Publishers of Walrus
//! are asked by others meanwhile, so that an endpoint which is slow, or dead, keeps none of their files waiting.
//!
//! - `sending`: bytes on their way there
//! - `proof`: whether Walrus has what was sent
//! - `resting`: when an endpoint is left alone
//! - `findings`: what is found out once for many files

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

/// What is known of endpoints, and of what they have, by each turn for itself.
#[derive(Debug, Default)]
pub(super) struct Remotes {
    /// Vaults by their endpoints and names.
    vaults: Findings<(OriginName, String), RemoteId>,
    quilts: Findings<BlobId, Arc<KnownQuilt>>,
    rests: Rests,
    /// How often it was asked in vain how far a file is.
    asked: Mutex<HashMap<BlobKey, u32>>,
}

/// How far bytes are.
enum Progress {
    /// The endpoint has them, and Walrus not yet, as far as anybody says.
    There(&'static str),
    /// Another file has something found out that this one needs, too.
    Busy(&'static str),
    OnWalrus {
        content: ContentId,
        told: CertifiedBlob,
        end_epoch: u32,
    },
}

/// Why bytes are no further.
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

/// How long an answer may take that carries no file.
const ANSWER: Duration = Duration::from_secs(30);

/// Seconds until it is asked again how far a file is, ever later: Tusky gathers small ones for a moment. In the second dialect
/// questions are counted, and the smallest plan has 1,000 a month.
const PAUSES_V1: [u64; 9] = [1, 2, 5, 15, 30, 60, 120, 240, 300];
const PAUSES_V2: [u64; 5] = [10, 30, 300, 1_800, 3_600];

/// How long whoever needs what another file has found out just now lets that go on.
const BUSY: Duration = Duration::from_secs(1);

const UNSTORED: &str = "received the file but has not stored it on Walrus yet";
const UNPROVED: &str = "stored the file, but its quilt cannot be fetched for verification yet";

impl Turn {
    /// Has an endpoint store bytes; if it has them, asks whether Walrus has them, too.
    pub(super) async fn store_at_tusky(&self, blob: OpenBlob) {
        if let Some(end) = blob.end_epoch
            && is_there(end, self.shared.ends.present().await)
        {
            // Whoever has its id keeps that, so it goes nowhere else before its end.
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
                // There may be thousands of such files: who waits here writes seldom that they wait.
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
                    // The account there has paid.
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

    /// Brings bytes as far as they come without waiting for Walrus.
    async fn advance(
        &self,
        account: TuskyAccount<'_>,
        blob: &OpenBlob,
    ) -> Result<Progress, RemoteError> {
        let begun = id_at(&blob.remote, account.name);
        let file = match &begun {
            Some(id) => match in_time(ANSWER, account.tusky.file(id)).await {
                // It becomes a file once all of it is there.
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

    /// What Walrus has a file as, if it has it, and if it is what was uploaded.
    async fn confirm(&self, blob: &OpenBlob, file: &RemoteFile) -> Result<Progress, RemoteError> {
        // Of a file in a quilt, some may say the id of that.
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

    /// Has it asked again in a while how far a file is, or gives it up.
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

    /// The number of the next question, from 1.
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
                // If a vault has them at all, it wants them elsewhere, which the next look finds.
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
        // Questions about what was begun are no new tries, and would be asked for ever.
        let asked = if blob.remote.is_empty() { 1 } else { self.ask_again(&blob.id) };
        self.put_off(&blob.id.blob(), &[blob], &Failure { asked, ..failure }).await;
    }
}

/// Whether Walrus still has what ends with this epoch. Of what ends nobody knows when, it may have nothing any more.
fn is_there(end: u32, present: Option<u32>) -> bool {
    end > 0 && present.is_none_or(|present| end > present)
}

/// What bytes are at this endpoint, if any were sent there.
fn id_at(remote: &str, name: &OriginName) -> Option<RemoteId> {
    let (endpoint, id) = remote.split_once(' ')?;
    if endpoint == name.as_str() { id.parse().ok() } else { None }
}

/// How long until the next question, after so many.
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
