//! Computes Brotli and gzip variants of cached entries on background threads.
//!
//! A request never waits for compression: it gets a variant if one is ready, and otherwise queues a job and gets the
//! uncompressed body. One thread computes first variants at a fast level. Another recompresses hot entries at Brotli's
//! best level, which is about a hundred times slower.

mod encoder;
mod metrics;
mod queue;
#[cfg(test)]
mod tests;
mod worker;

use std::{io, sync::Arc};

use prometheus_client::registry::Registry;
use wcdn_daemon::fair::OwnerKey;

use self::{
    encoder::Encoder,
    metrics::{CompressionMetrics, JobResult},
    queue::{Job, JobSender},
    worker::Worker,
};
use crate::{
    cache::Cache,
    config,
    content::coding::{AcceptedCodings, Coding},
    entry::{Entry, Key},
};

/// Number of Brotli responses after which an entry is recompressed at the best level.
const HOT_RESPONSES: u32 = 16;

/// Selects variants for responses, and queues jobs for missing ones. Its threads exit after it is dropped.
#[derive(Debug)]
pub(crate) struct Compressor {
    compresses_by_id: bool,
    fast_jobs: JobSender,
    best_jobs: JobSender,
    metrics: Arc<CompressionMetrics>,
}

impl Compressor {
    /// Starts the threads.
    pub(crate) fn start(config: &config::Cache, cache: &Arc<Cache>) -> io::Result<Self> {
        let metrics = Arc::<CompressionMetrics>::default();
        let worker = Worker::new(cache, &metrics);
        Ok(Self {
            compresses_by_id: config.compress_by_id,
            fast_jobs: worker.clone().spawn(worker::FAST)?,
            best_jobs: worker.spawn(worker::BEST)?,
            metrics,
        })
    }

    /// Registers the compression metrics.
    pub(crate) fn register_metrics(&self, registry: &mut Registry) {
        self.metrics.register(registry);
    }

    /// Returns whether responses to `/cdn/{id}` URLs are compressed.
    pub(crate) fn compresses_by_id(&self) -> bool {
        self.compresses_by_id
    }

    /// Returns the best accepted variant of `entry` that is ready, and queues a job for a better one that is missing.
    pub(crate) fn select(
        &self,
        owner: OwnerKey,
        key: &Key,
        entry: &Arc<Entry>,
        accepted: AcceptedCodings,
    ) -> Option<(Coding, Arc<Entry>)> {
        if !entry.record().level.is_verified() {
            return None;
        }
        let mut has_pending_job = false;
        for coding in accepted.iter() {
            let slot = entry.variant_slot(coding);
            if let Some(variant) = slot.get() {
                if coding == Coding::Brotli && slot.count_response(HOT_RESPONSES) {
                    self.enqueue(&self.best_jobs, owner, key, entry, Encoder::BrotliBest);
                }
                self.metrics.saved_bytes.inc_by(entry.record().length - variant.record().length);
                return Some((coding, variant));
            }
            if !has_pending_job && !slot.is_final() {
                self.enqueue(&self.fast_jobs, owner, key, entry, Encoder::fast(coding));
                has_pending_job = true;
            }
        }
        None
    }

    fn enqueue(
        &self,
        queue: &JobSender,
        owner: OwnerKey,
        key: &Key,
        entry: &Arc<Entry>,
        encoder: Encoder,
    ) {
        let slot = entry.variant_slot(encoder.coding());
        if slot.claim()
            && !queue.try_send(owner, Job { key: *key, entry: Arc::downgrade(entry), encoder })
        {
            slot.release(false);
            self.metrics.count_job(encoder, JobResult::QueueFull);
        }
    }
}
