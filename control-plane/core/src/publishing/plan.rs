//! Pure logic that decides what to store next, and which small files share a quilt.

use std::collections::{BTreeMap, BTreeSet};

use wcdn_proto::BlobId;
use wcdn_store::publishing::{
    batch_hints::BatchHints, blob_key::BlobKey, pending::PendingBlob, unpaid::UnpaidBatch,
};
use wcdn_walrus::Encoding;

use super::deadline::deadline_ms;
use crate::quilt_limits::QuiltLimits;

/// A unit of work for a publishing worker.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum PublishJob {
    /// Store one blob, the next parts of a split file, or the quilt that already holds the upload on Walrus.
    Single(PendingBlob),
    /// Build a quilt from small files, and store it.
    NewQuilt(Vec<PendingBlob>),
    /// Store a quilt that was planned earlier.
    PlannedQuilt(BlobId),
    /// Build one quilt from the files of several planned ones that wait, and store it.
    MergedQuilt { vault: String, batches: Vec<UnpaidBatch> },
    /// Send a blob to Tusky, or check whether Tusky has stored it.
    Tusky(PendingBlob),
    /// Certify an empty file without buying storage.
    Empty(PendingBlob),
    /// Replace plain text with its ciphertext, because its vault now has server-side encryption.
    Encrypt(PendingBlob),
}

/// The limits for batching files into quilts.
#[derive(Debug, Clone, Copy)]
pub(super) struct BatchingLimits {
    /// The time that a file waits for others to join it.
    pub(super) delay_ms: u64,
    /// Whether that time grows while files keep arriving.
    pub(super) grows_delay: bool,
    pub(super) hints: BatchHints,
    /// Whether every edge serves the empty blob without an origin.
    pub(super) skips_empty: bool,
    /// Maximum total size of a quilt's files, and therefore also of a single one.
    pub(super) max_bytes: u64,
    pub(super) max_files: usize,
    /// The default storage term, in epochs.
    pub(super) default_epochs: u32,
    /// The network's encoding, which determines the length of a quilt.
    pub(super) encoding: Encoding,
}

/// Files being collected for one quilt.
#[derive(Debug, Default)]
struct QuiltBatch {
    files: Vec<PendingBlob>,
    bytes: u64,
    /// The size of the largest file.
    max_file_size: u64,
    /// Whether earlier files with the same vault and storage term have filled a quilt.
    is_remainder: bool,
}

impl QuiltBatch {
    /// Returns the job, with the time at which its oldest file was received.
    fn into_job(self) -> (u64, PublishJob) {
        let oldest_ms = self.files.iter().map(|file| file.received_at_ms).min();
        (oldest_ms.unwrap_or(0), PublishJob::NewQuilt(self.files))
    }
}

impl PublishJob {
    /// Returns the keys that mark this job as in progress.
    pub(super) fn lock_keys(&self) -> Vec<BlobKey> {
        match self {
            Self::Single(blob) | Self::Tusky(blob) => {
                // With the blob itself, so that two vaults do not buy it at the same time.
                let target = blob.quilt.unwrap_or(blob.id.blob()).into();
                [blob.id].into_iter().chain(Some(target).filter(|it| *it != blob.id)).collect()
            }
            Self::Empty(blob) | Self::Encrypt(blob) => vec![blob.id],
            Self::NewQuilt(blobs) => blobs.iter().map(|blob| blob.id).collect(),
            Self::PlannedQuilt(quilt) => vec![(*quilt).into()],
            Self::MergedQuilt { batches, .. } => batches
                .iter()
                .flat_map(|batch| batch.files.keys().copied().chain([BlobKey::from(batch.quilt)]))
                .collect(),
        }
    }
}

impl BatchingLimits {
    /// Plans jobs for the due blobs, ordered by their oldest member, and skips those that are already in progress.
    ///
    /// `has_more` is set if further uploads are due. The files that are left over after a full quilt then wait for those.
    pub(super) fn plan(
        &self,
        due: Vec<PendingBlob>,
        has_more: bool,
        in_flight: &BTreeSet<BlobKey>,
        now_ms: u64,
    ) -> Vec<PublishJob> {
        let (mut jobs, mut quilts) = (Vec::new(), BTreeSet::new());
        let mut groups: BTreeMap<(String, u32), QuiltBatch> = BTreeMap::new();
        // Files are encrypted one by one, and must not each buy their own quilt.
        let is_encrypting = due.iter().any(|blob| blob.needs_encryption);
        for blob in due {
            let is_quilted = blob.backend.is_empty() && self.is_quilt_candidate(&blob);
            let target = blob.quilt.or((!is_quilted).then_some(blob.id.blob()));
            let is_busy = |target: BlobId| in_flight.contains(&target.into());
            if in_flight.contains(&blob.id) || target.is_some_and(is_busy) {
                continue;
            }
            let received_at_ms = blob.received_at_ms;
            // A file that Tusky has received in full cannot be recalled, so Tusky is polled first.
            if blob.needs_encryption && (blob.backend.is_empty() || blob.remote.is_empty()) {
                jobs.push((received_at_ms, PublishJob::Encrypt(blob)));
                continue;
            }
            if !blob.backend.is_empty() {
                jobs.push((received_at_ms, PublishJob::Tusky(blob)));
                continue;
            }
            if let Some(quilt) = blob.quilt {
                if quilts.insert(quilt) {
                    let is_certified = blob.end_epoch.is_some();
                    let job = if is_certified {
                        PublishJob::Single(blob)
                    } else {
                        PublishJob::PlannedQuilt(quilt)
                    };
                    jobs.push((received_at_ms, job));
                }
                continue;
            }
            if self.skips_empty && blob.length == 0 {
                jobs.push((received_at_ms, PublishJob::Empty(blob)));
                continue;
            }
            if !is_quilted {
                jobs.push((received_at_ms, PublishJob::Single(blob)));
                continue;
            }
            // A patch ID opens its whole quilt, so a quilt holds files of one vault only.
            let key = (blob.vault.clone(), blob.epochs.longest_with_default(self.default_epochs));
            let group = groups.entry(key).or_default();
            // A move can bring a second row of the same bytes into a vault. Identifiers in a quilt must differ.
            if group.files.iter().any(|file| file.id.blob() == blob.id.blob()) {
                continue;
            }
            // A placeholder may be too large for any quilt with others, and then gets its own.
            if !group.files.is_empty()
                && !self.fits_in_quilt(
                    group.files.len() + 1,
                    group.bytes + blob.length,
                    group.max_file_size.max(blob.length),
                )
            {
                jobs.push(std::mem::take(group).into_job());
                group.is_remainder = true;
            }
            group.bytes += blob.length;
            group.max_file_size = group.max_file_size.max(blob.length);
            group.files.push(blob);
        }
        let has_waited = |blob: &PendingBlob| now_ms >= self.deadline_ms(blob);
        let ready = groups.into_values().filter(|group| {
            let is_full = group.files.len() >= self.max_files || group.bytes >= self.max_bytes;
            let expects_more = is_encrypting || (has_more && group.is_remainder);
            is_full || (!expects_more && group.files.iter().any(has_waited))
        });
        jobs.extend(ready.map(QuiltBatch::into_job));
        jobs.sort_by_key(|(oldest_ms, _)| *oldest_ms);
        jobs.into_iter().map(|(_, job)| job).collect()
    }

    /// Returns the time at which a blob stops waiting for others to join its quilt.
    pub(super) fn deadline_ms(&self, blob: &PendingBlob) -> u64 {
        deadline_ms(blob.received_at_ms, self.delay_ms, self.hints)
    }

    /// Returns whether a blob needs a new quilt, and no worker is building one for it.
    pub(super) fn is_waiting(&self, blob: &PendingBlob, in_flight: &BTreeSet<BlobKey>) -> bool {
        blob.backend.is_empty()
            && blob.quilt.is_none()
            && !blob.needs_encryption
            && self.is_quilt_candidate(blob)
            && !in_flight.contains(&blob.id)
    }

    /// Returns whether this many files, with this total size and largest size, form one quilt.
    pub(super) fn fits_in_quilt(&self, files: usize, bytes: u64, max_file_size: u64) -> bool {
        let Self { max_bytes, max_files, encoding, .. } = *self;
        QuiltLimits { max_bytes, max_files, encoding }.fits(files, bytes, max_file_size)
    }

    /// Returns whether a blob may join a quilt. A blob that is already on Walrus stays as it is.
    fn is_quilt_candidate(&self, blob: &PendingBlob) -> bool {
        (blob.is_placeholder && !blob.is_split())
            || (blob.is_batchable && blob.end_epoch.is_none() && blob.length <= self.max_bytes)
    }
}

#[cfg(test)]
pub(super) mod tests {
    use proptest::prelude::*;
    use wcdn_store::publishing::RequestedEpochs;

    use super::*;

    pub(in crate::publishing) const BATCHING: BatchingLimits = BatchingLimits {
        delay_ms: 5_000,
        grows_delay: false,
        hints: BatchHints { more_ms: 0, last_ms: 0, wait_ms: 0 },
        skips_empty: false,
        max_bytes: 1_000,
        max_files: 10,
        default_epochs: 26,
        encoding: Encoding::PUBLIC,
    };

    pub(in crate::publishing) fn blob(n: u32, length: u64, batches: bool) -> PendingBlob {
        let id = BlobId::from_bytes(*blake3::hash(&n.to_le_bytes()).as_bytes());
        PendingBlob {
            id: id.into(),
            length,
            digest: [0; 32],
            vault: "public".to_owned(),
            is_legacy: false,
            media_type: String::new(),
            spool: "place".to_owned(),
            epochs: RequestedEpochs::exactly(5),
            extend_epochs: 0,
            is_renewed: false,
            is_batchable: batches,
            is_placeholder: false,
            is_trashed: false,
            needs_encryption: false,
            quilt: None,
            end_epoch: None,
            received_at_ms: 0,
            attempts: 0,
            last_publisher: String::new(),
            backend: String::new(),
            remote: String::new(),
        }
    }

    #[test]
    fn plain_text_is_encrypted_first_and_its_batch_waits_for_it() {
        let plain = PendingBlob { needs_encryption: true, ..blob(1, 50, true) };
        let jobs = plan(vec![plain.clone(), blob(2, 50, true)], 9_000);
        assert_eq!(jobs, [PublishJob::Encrypt(plain.clone())]);
        let unsent = PendingBlob { backend: "tusky".to_owned(), ..plain };
        assert_eq!(plan(vec![unsent.clone()], 0), [PublishJob::Encrypt(unsent.clone())]);
        let sent = PendingBlob { remote: "tusky 1".to_owned(), ..unsent };
        assert_eq!(plan(vec![sent.clone()], 0), [PublishJob::Tusky(sent)]);
    }

    fn plan(due: Vec<PendingBlob>, now_ms: u64) -> Vec<PublishJob> {
        BATCHING.plan(due, false, &BTreeSet::new(), now_ms)
    }

    #[test]
    fn small_files_wait_for_others_and_then_go_together() {
        let small = |count: u32| (0..count).map(|n| blob(n, 50, true)).collect::<Vec<_>>();
        assert!(plan(small(3), 4_999).is_empty());
        assert_eq!(plan(small(3), 5_000), [PublishJob::NewQuilt(small(3))]);
        assert_eq!(plan(small(1), 5_000), [PublishJob::NewQuilt(small(1))], "one alone, too");
        assert_eq!(plan(small(12), 1), [PublishJob::NewQuilt(small(10))], "ten need not wait");
        let long = PendingBlob { epochs: RequestedEpochs::exactly(6), ..blob(9, 50, true) };
        assert_eq!(plan([small(2), vec![long]].concat(), 5_000).len(), 2);
        let of_another = PendingBlob { vault: "private".to_owned(), ..blob(9, 50, true) };
        assert_eq!(plan([small(2), vec![of_another]].concat(), 5_000).len(), 2);
    }

    #[test]
    fn large_file_is_split_from_small_ones_when_two_quilts_cost_less() {
        let batching = BatchingLimits { max_bytes: 16 << 20, max_files: 600, ..BATCHING };
        let quilts = |short: u32, long: u64| {
            let short = (1..=short).map(|n| blob(n, 1_000, true));
            let files: Vec<_> = short.chain([blob(0, long, true)]).collect();
            batching.plan(files, false, &BTreeSet::new(), 5_000).len()
        };
        // One would have some 160 MB, of which 16 are files.
        assert_eq!(quilts(599, 15 << 20), 2);
        assert_eq!((quilts(50, 15 << 20), quilts(599, 1 << 19)), (1, 1));
    }

    #[test]
    fn large_or_unbatched_files_are_published_alone_immediately() {
        let due = vec![blob(1, 1_001, true), blob(2, 50, false)];
        assert_eq!(
            plan(due.clone(), 0),
            due.into_iter().map(PublishJob::Single).collect::<Vec<_>>()
        );
        let there = PendingBlob { end_epoch: Some(7), ..blob(3, 50, true) };
        assert_eq!(plan(vec![there.clone()], 0), [PublishJob::Single(there)]);
    }

    #[test]
    fn placeholders_go_into_quilts_whatever_their_size_and_batching() {
        let files = [blob(1, 1_001, true), blob(2, 50, false), blob(3, 2_000, true)]
            .map(|blob| PendingBlob { is_placeholder: true, ..blob });
        assert_eq!(plan(files.to_vec(), 0), files.map(|file| PublishJob::NewQuilt(vec![file])));
    }

    #[test]
    fn two_vaults_buy_the_same_blob_in_turn_but_fill_their_quilts_independently() {
        let under_way = BTreeSet::from([blob(1, 50, false).id]);
        let second = |batches| {
            let first = blob(1, 50, batches);
            PendingBlob { id: BlobKey::random(first.id.blob()), ..first }
        };
        assert!(BATCHING.plan(vec![second(false)], false, &under_way, 5_000).is_empty());
        assert_eq!(BATCHING.plan(vec![second(true)], false, &under_way, 5_000).len(), 1);
        let duplicates = vec![blob(1, 50, true), second(true)];
        assert_eq!(plan(duplicates, 5_000), [PublishJob::NewQuilt(vec![blob(1, 50, true)])]);
    }

    #[test]
    fn tusky_files_are_excluded_from_local_quilts() {
        let theirs = |n| PendingBlob { backend: "tusky".to_owned(), ..blob(n, 50, true) };
        let jobs = plan(vec![theirs(1), theirs(2)], 0);
        assert_eq!(jobs, [theirs(1), theirs(2)].map(PublishJob::Tusky));
    }

    #[test]
    fn planned_quilt_is_published_unchanged_unless_already_in_flight() {
        let quilt = BlobId::from_bytes([7; 32]);
        let of = |n| PendingBlob { quilt: Some(quilt), ..blob(n, 50, true) };
        assert_eq!(plan(vec![of(1), of(2)], 0), [PublishJob::PlannedQuilt(quilt)]);
        let under_way = BTreeSet::from([quilt.into(), blob(3, 0, false).id]);
        assert!(BATCHING.plan(vec![of(1), blob(3, 50, false)], false, &under_way, 0).is_empty());
    }

    #[test]
    fn quilted_files_are_renewed_once_with_their_quilt() {
        let quilt = BlobId::from_bytes([7; 32]);
        let of = |n| PendingBlob { quilt: Some(quilt), end_epoch: Some(35), ..blob(n, 50, true) };
        let jobs = plan(vec![of(1), of(2)], 0);
        assert_eq!(jobs, [PublishJob::Single(of(1))]);
        assert_eq!(jobs[0].lock_keys(), [of(1).id, quilt.into()]);
    }

    proptest! {
        #[test]
        fn every_file_is_in_exactly_one_job_and_jobs_respect_batch_limits(
            files in prop::collection::vec((0_u64..1_200, any::<bool>()), 0..60),
        ) {
            let files = (0..).zip(files).map(|(n, (length, batches))| blob(n, length, batches));
            let files: Vec<_> = files.collect();
            let jobs = plan(files.clone(), 5_000);
            let mut named: Vec<BlobKey> = jobs.iter().flat_map(PublishJob::lock_keys).collect();
            let mut all: Vec<BlobKey> = files.iter().map(|file| file.id).collect();
            named.sort_unstable();
            all.sort_unstable();
            prop_assert_eq!(named, all);
            for job in jobs {
                if let PublishJob::NewQuilt(files) = job {
                    let bytes = files.iter().map(|file| file.length).sum::<u64>();
                    prop_assert!(bytes <= BATCHING.max_bytes && files.len() <= BATCHING.max_files);
                }
            }
        }
    }
}
