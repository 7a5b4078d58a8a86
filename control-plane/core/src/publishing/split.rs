//! Publishing of split files.
//!
//! Each job stores one round of parts in parallel, and then returns the file to the queue. Other uploads get their turn in between,
//! and the scheduler notices if the file was trashed or must be encrypted. Budgets and sticky retries apply to each part's blob ID.

mod remaining;

use std::{iter, ops::Range};

use futures_util::future::join_all;
use wcdn_proto::{BlobId, CertifiedBlob, ContentId, pb::admin::v1::VersionState};
use wcdn_store::{
    files::log_change::CertificationEntry,
    now_ms,
    publishing::{pending::PendingBlob, split::SplitPart},
};

use super::{
    PublishingLeader,
    publish::{PublishFailure, RetrySchedule},
    request::{PublishContent, PublishRequest},
    schedule::JobSlot,
};
use crate::jobs::RetryForever as _;

/// Delay after a round that could not start any part, in milliseconds.
const SKIPPED_DELAY_MS: u64 = 1_000;

const DAMAGED_PROBLEM: &str = "the uploaded data was damaged in the spool; upload the file again";
const TOO_SLOW_PROBLEM: &str = "the first parts of the file expired before the last were stored; \
    raise the daily budget and retry, or upload the file with more epochs";

/// The result of trying to store one part.
enum PartOutcome {
    Stored,
    /// The file was deleted, or another job is storing the same blob.
    Skipped,
    Failed(PartFailure),
}

struct PartFailure {
    /// The part's blob ID, or the file's placeholder if that is unknown.
    blob: BlobId,
    earlier_attempts: u32,
    failure: PublishFailure,
}

impl PartFailure {
    /// Describes a failure that no publisher caused. It counts as no attempt, because a file that waits for daily budgets is
    /// already older than `storing.give_up_after`, and one disk error would fail it.
    fn local(whole: &PendingBlob, problem: String, retry: RetrySchedule) -> Self {
        let failure = PublishFailure { problem, retry, needs_operator: true, attempts_made: 0 };
        Self { blob: whole.id.blob(), earlier_attempts: whole.attempts, failure }
    }

    fn waits_for_budget(&self) -> bool {
        matches!(
            self.failure.retry,
            RetrySchedule::WithinBudget | RetrySchedule::WithinOwnerBudget { .. }
        )
    }
}

impl PublishingLeader {
    /// Stores the next parts of a split file, or finishes the upload if none remain.
    pub(super) async fn store_split_file(&self, whole: PendingBlob, slot: JobSlot<'_>) {
        let part_bytes = self.shared.uploads.part_bytes(whole.length);
        let parts = self.usable_parts(&whole, part_bytes).await;
        let term = self.term_of(&whole);
        let mut ranges = remaining::ranges(&parts, whole.length, part_bytes, term);
        if let Some(first) = parts.first().filter(|_| ranges.is_empty()) {
            if whole.end_epoch.is_some() {
                if whole.attempts == 0 {
                    // The bytes were uploaded before. A preload marks their new version as served.
                    self.preloads.submit(first.blob);
                }
                return self.keep_existing_copy(&whole).await;
            }
            // Only a part's certification certifies the file, which a restored database may have missed.
            ranges.push(0..first.length);
        }
        if self.recover_if_lost(&whole).await {
            return;
        }
        let expired_meanwhile = |part: &SplitPart| {
            part.state == VersionState::Expired
                && part.progress.certified_at_ms > whole.received_at_ms
        };
        let outcomes = if parts.iter().any(expired_meanwhile) {
            // Buying them again could go on forever.
            let problem = TOO_SLOW_PROBLEM.to_owned();
            vec![PartOutcome::Failed(PartFailure::local(&whole, problem, RetrySchedule::Never))]
        } else {
            let mut slots = Vec::from_iter(
                iter::from_fn(|| slot.try_another()).take(ranges.len().saturating_sub(1)),
            );
            slots.push(slot);
            let mut round = Vec::new();
            for (range, slot) in ranges.into_iter().zip(slots) {
                round.push(Box::pin(self.store_part(&whole, range, term.epochs, slot)));
            }
            join_all(round).await
        };
        self.schedule_next_round(&whole, outcomes).await;
        // The file may have been deleted during the round.
        self.release_spooled_uploads(&[&whole]).await;
    }

    /// Returns a file's parts. Unpaid ones above `part_bytes` are discarded, so that lowering the part size helps a rejected file.
    async fn usable_parts(&self, whole: &PendingBlob, part_bytes: u64) -> Vec<SplitPart> {
        let store = self.store();
        let mut usable = Vec::new();
        for part in store.retry_forever("list parts", || store.parts_of_row(whole.id)).await {
            if part.state == VersionState::Received && part.length > part_bytes {
                let purchases = || store.unconfirmed_purchases(&part.blob, &whole.vault);
                let purchases = store.retry_forever("list purchases", purchases).await;
                if purchases.iter().all(|purchase| purchase.frost == 0) {
                    let discard = || store.discard_split_part(self.fence, part.key);
                    store.retry_forever("discard part", discard).await;
                    continue;
                }
            }
            usable.push(part);
        }
        usable
    }

    async fn store_part(
        &self,
        whole: &PendingBlob,
        range: Range<u64>,
        epochs: u32,
        _slot: JobSlot<'_>,
    ) -> PartOutcome {
        let (part, info) = match Box::pin(self.identify_part(whole, range)).await {
            Ok(identified) => identified,
            Err(outcome) => return outcome,
        };
        let Some(_claim) = self.try_claim_blobs(vec![part.blob]) else {
            return PartOutcome::Skipped;
        };
        let request = PublishRequest {
            blob: part.blob,
            length: part.length,
            epochs,
            content: PublishContent::Part { entry: whole.spool.clone(), offset: part.offset },
            uploads: vec![whole.id],
            payer: whole.vault.clone(),
            attempts: part.progress.attempts,
            last_publisher: part.progress.last_publisher,
        };
        match self.publish(&request).await {
            Ok(certificate) => {
                let entry =
                    CertificationEntry { id: part.key, content: ContentId::Blob(part.blob) };
                self.mark_certified(info, vec![entry], &whole.vault, epochs, certificate).await;
                PartOutcome::Stored
            }
            Err(failure) => PartOutcome::Failed(PartFailure {
                blob: part.blob,
                earlier_attempts: request.attempts,
                failure,
            }),
        }
    }

    /// Returns the part for a range. A new part is hashed and recorded first.
    async fn identify_part(
        &self,
        whole: &PendingBlob,
        range: Range<u64>,
    ) -> Result<(SplitPart, CertifiedBlob), PartOutcome> {
        let offset = range.start;
        if let Some(part) = self.part_at(whole, offset).await
            && let Some(digest) = part.digest
        {
            let info = CertifiedBlob { id: part.blob, length: part.length, digest };
            return Ok((part, info));
        }
        let store = self.store();
        let hashes = || store.chunk_hashes_of_row(whole.id);
        let hashes = store.retry_forever("read chunk hashes", hashes).await;
        let hashes = hashes.ok_or(PartOutcome::Skipped)?;
        let failed =
            |problem, retry| PartOutcome::Failed(PartFailure::local(whole, problem, retry));
        let shared = &*self.shared;
        let hash = shared.hasher.hash_part(&shared.spool, &whole.spool, range, hashes.into());
        let info = hash.await.map_err(|refusal| {
            let problem = format!("cannot compute the blob ID of a part: {}", refusal.message());
            failed(problem, RetrySchedule::LongBackoff)
        })?;
        let info = info.ok_or_else(|| failed(DAMAGED_PROBLEM.to_owned(), RetrySchedule::Never))?;
        let add = || store.add_split_part(self.fence, whole.id, offset, &info);
        store.retry_forever("add part", add).await;
        let part = self.part_at(whole, offset).await.ok_or(PartOutcome::Skipped)?;
        Ok((part, info))
    }

    async fn part_at(&self, whole: &PendingBlob, offset: u64) -> Option<SplitPart> {
        let store = self.store();
        let parts = store.retry_forever("list parts", || store.parts_of_row(whole.id)).await;
        parts.into_iter().find(|part| part.offset == offset)
    }

    /// Queues the file again, with the backoff of a part that failed.
    async fn schedule_next_round(&self, whole: &PendingBlob, outcomes: Vec<PartOutcome>) {
        let mut has_progress = false;
        let mut failures = Vec::new();
        for outcome in outcomes {
            match outcome {
                PartOutcome::Stored => has_progress = true,
                PartOutcome::Skipped => {}
                PartOutcome::Failed(failure) => failures.push(failure),
            }
        }
        // Parts in flight reserve their maximum cost, so the budget may suffice now that they have ended.
        if has_progress || !failures.iter().all(PartFailure::waits_for_budget) {
            failures.retain(|it| !it.waits_for_budget());
        }
        let worst = failures.into_iter().max_by_key(|it| {
            (it.failure.retry == RetrySchedule::Never, it.failure.retry, it.earlier_attempts)
        });
        if let Some(PartFailure { blob, earlier_attempts, failure }) = worst {
            let whole = PendingBlob { attempts: earlier_attempts, ..whole.clone() };
            return self.retry_or_give_up(&blob, &[&whole], &failure).await;
        }
        let next_at_ms = now_ms() + if has_progress { 0 } else { SKIPPED_DELAY_MS };
        let ids = [whole.id];
        let postpone = || self.store().postpone_blobs(self.fence, &ids, "", false, next_at_ms);
        self.store().retry_forever("postpone", postpone).await;
    }
}
