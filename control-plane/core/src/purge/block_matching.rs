//! Extends a block by blob ID to batched uploads of the same bytes.
//!
//! Such uploads have a CID but no blob ID, which is slow to compute. This job therefore reads each small blocked blob
//! once, into memory only, and records its CID. Names, S3 reads and certification check uploads against these CIDs.

use std::time::Duration;

use futures_util::{FutureExt as _, future::join_all};
use tokio::{task::spawn_blocking, time::timeout};
use wcdn_ipfs::Cid;
use wcdn_proto::{BlobId, ContentId, RemovalTarget};
use wcdn_store::{
    StoreError,
    audit::author::Author,
    jobs::FencingToken,
    log::model::{Action, Request},
    now_ms,
    purge::block_matching::{MATCHER_NAME, UnmatchedBlock},
};
use wcdn_walrus::{Aggregator, Encoding};

use crate::{
    jobs::{Job, Jobs, RetryForever as _, record_item},
    log::LogError,
    origins::Monitor,
    publishing::sources::pick_aggregators,
    records::Records,
    uploads::{MAX_SMALL_BYTES, small_file_cid},
};

/// Pause between passes. With [`BLOBS_PER_PASS`], it limits the load that a denylist puts on aggregators.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
const BLOBS_PER_PASS: u32 = 2;

const READ_TIMEOUT: Duration = Duration::from_secs(20);

/// Bounds of the delay after a failure, which is otherwise the age of the block.
const MIN_RETRY_MS: u64 = 10_000;
const MAX_RETRY_MS: u64 = 30 * 86_400_000;

/// A request with up to this many IDs waits for their matching, for at most [`MAX_WAIT`].
const MAX_IDS_AT_ONCE: usize = 16;
const MAX_WAIT: Duration = Duration::from_secs(5);

/// Finds the CIDs of blocked blobs.
#[derive(Debug, Clone)]
pub struct BlockMatcher {
    records: Records,
    health: Monitor,
    encoding: Encoding,
    is_enabled: bool,
}

enum BlobBytes {
    Small(Cid),
    /// Uploads of this size get a blob ID.
    Large,
}

impl BlockMatcher {
    pub fn new(records: &Records, health: &Monitor, encoding: Encoding, is_enabled: bool) -> Self {
        Self { records: records.clone(), health: health.clone(), encoding, is_enabled }
    }

    /// Adds the job, which runs on one control plane at a time.
    pub fn add_jobs(&self, jobs: &Jobs) {
        const NAME: &str = "match-blocks";
        if !self.is_enabled {
            return;
        }
        let matcher = self.clone();
        jobs.add_singleton("block_matching", move |fence, leased| {
            leased.add_prerequisite(Job::new(NAME, matcher.records.store.clone(), move |store| {
                store.in_time(store.requeue_skipped_blocks(fence))
            }));
            let job = Job::new(NAME, matcher.clone(), move |it| it.match_due(fence).boxed());
            leased.add(job.every(POLL_INTERVAL).delayed());
        });
    }

    /// Matches new blocks before their request returns. The job takes over after a failure or a timeout.
    pub(super) async fn match_now(&self, ids: &[RemovalTarget], reason: &str) {
        if self.is_enabled && ids.len() <= MAX_IDS_AT_ONCE {
            let blobs = ids.iter().filter_map(|id| match id {
                RemovalTarget::Walrus(ContentId::Blob(blob)) => Some(self.extend(*blob, reason)),
                _ => None,
            });
            let all = join_all(blobs);
            drop(timeout(MAX_WAIT, all).await);
        }
    }

    async fn match_due(&self, fence: FencingToken) -> Result<(), StoreError> {
        let Records { store, log, .. } = &self.records;
        if log.state().read().blocks().is_empty() {
            return Ok(());
        }
        let due = store.in_time(store.unmatched_blocks(now_ms(), BLOBS_PER_PASS)).await?;
        join_all(due.iter().map(|block| self.process(block, fence))).await;
        Ok(())
    }

    async fn process(&self, block: &UnmatchedBlock, fence: FencingToken) {
        let extended = self.extend(block.blob, &block.reason).await;
        let is_done = record_item(block.blob, extended).unwrap_or(false);
        let delay_ms =
            now_ms().saturating_sub(block.blocked_at_ms).clamp(MIN_RETRY_MS, MAX_RETRY_MS);
        let (store, retry_at_ms) = (&self.records.store, (!is_done).then(|| now_ms() + delay_ms));
        let schedule = || store.schedule_block_match(block, retry_at_ms, fence);
        store.retry_forever("schedule block match", schedule).await;
    }

    /// Records the blob's CID, and blocks the existing uploads that have it. Returns false if another attempt is needed.
    async fn extend(&self, blob: BlobId, reason: &str) -> Result<bool, LogError> {
        let Records { store, log, .. } = &self.records;
        if !store.in_time(store.has_known_cid(blob)).await? {
            match self.fetch(blob).await {
                None => return Ok(false),
                Some(BlobBytes::Large) => return Ok(true),
                Some(BlobBytes::Small(cid)) => store.set_matching_cid(blob, &cid).await?,
            }
        }
        if store.in_time(store.has_unblocked_upload(blob)).await? {
            // The log extends a block to every alias.
            let action = Action::block(vec![(ContentId::Blob(blob), reason.into())]);
            log.append(Request { action, by: Author::internal(MATCHER_NAME), token: None }).await?;
        }
        Ok(true)
    }

    /// Reads the blob from one aggregator after another. A length cannot be verified, so two must report that it is large.
    async fn fetch(&self, blob: BlobId) -> Option<BlobBytes> {
        let mut is_reported_large = false;
        for aggregator in pick_aggregators(&self.health) {
            match timeout(READ_TIMEOUT, Box::pin(self.read(&aggregator, blob))).await {
                Ok(Some(BlobBytes::Large)) if !is_reported_large => is_reported_large = true,
                Ok(Some(bytes)) => return Some(bytes),
                Ok(None) | Err(_) => {}
            }
        }
        None
    }

    /// Reads a blob and verifies its ID, so that an aggregator cannot get other content blocked.
    async fn read(&self, aggregator: &Aggregator, blob: BlobId) -> Option<BlobBytes> {
        let mut response = aggregator.blob(&blob).await.ok()?;
        if response.total() > MAX_SMALL_BYTES {
            return Some(BlobBytes::Large);
        }
        let (mut chunks, encoding) = (Vec::new(), self.encoding);
        while let Some(chunk) = response.chunk().await.ok()? {
            chunks.push(chunk);
        }
        let verify = move || {
            let is_genuine = wcdn_walrus::blob_id(encoding, &chunks).ok()? == blob;
            is_genuine.then(|| BlobBytes::Small(small_file_cid(&chunks.concat())))
        };
        spawn_blocking(verify).await.ok()?
    }
}
