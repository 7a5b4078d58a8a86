//! Computes Brotli and gzip variants of cached entries on background threads.
//!
//! | Thread | Jobs |
//! |---|---|
//! | Awaited | First variants, at a fast level, that requests wait for. The [`Backlog`] limits them |
//! | Background | Other first variants. Their requests get the uncompressed body or another coding |
//! | Best | Hot entries at Brotli's best level, which is about a hundred times slower |

mod backlog;
mod encoder;
mod metrics;
mod queue;
#[cfg(test)]
mod tests;
mod worker;

use std::{io, sync::Arc, time::Duration};

use prometheus_client::registry::Registry;
use tokio::time::timeout;
use wcdn_daemon::fair::OwnerKey;

use self::{
    backlog::{Backlog, BacklogPermit},
    encoder::Encoder,
    metrics::{CompressionMetrics, JobResult},
    queue::{Job, JobSender},
    worker::Worker,
};
use crate::{
    cache::Cache,
    config::Config,
    content::coding::{AcceptedCodings, Coding},
    entry::{Entry, Key},
};

/// Number of Brotli responses after which an entry is recompressed at the best level.
const HOT_RESPONSES: u32 = 16;

/// Maximum time that a request waits for a variant. It is reached only if the host is short of CPU.
const MAX_WAIT: Duration = Duration::from_millis(250);

/// The body to send for a request.
#[derive(Debug)]
pub(crate) enum Selection {
    Variant(Coding, Arc<Entry>),
    /// The variant will be ready soon. The request should call [`Compressor::wait_for`], and then select again.
    Pending(Coding),
    Uncompressed,
}

/// Selects variants for responses, and queues jobs for missing ones. Its threads exit after it is dropped.
#[derive(Debug)]
pub(crate) struct Compressor {
    compresses_by_id: bool,
    max_wait: Duration,
    backlog: Backlog,
    awaited_jobs: JobSender,
    background_jobs: JobSender,
    best_jobs: JobSender,
    metrics: Arc<CompressionMetrics>,
}

impl Compressor {
    /// Starts the threads.
    pub(crate) fn start(config: &Config, cache: &Arc<Cache>) -> io::Result<Self> {
        let metrics = Arc::<CompressionMetrics>::default();
        let worker = Worker::new(cache, &metrics);
        Ok(Self {
            compresses_by_id: config.cache.compress_by_id,
            max_wait: config.liveness.scale(MAX_WAIT),
            backlog: Backlog::default(),
            awaited_jobs: worker.clone().spawn(worker::AWAITED)?,
            background_jobs: worker.clone().spawn(worker::BACKGROUND)?,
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
    ///
    /// `may_wait` is called only if no accepted variant is ready.
    pub(crate) fn select(
        &self,
        owner: OwnerKey,
        key: &Key,
        entry: &Arc<Entry>,
        accepted: AcceptedCodings,
        may_wait: impl FnOnce() -> bool,
    ) -> Selection {
        if !entry.record().level.is_verified() {
            return Selection::Uncompressed;
        }
        let mut missing = None;
        for coding in accepted.iter() {
            let slot = entry.variant_slot(coding);
            if let Some(variant) = slot.get() {
                if let Some(better) = missing {
                    self.enqueue(owner, key, entry, Encoder::fast(better), None);
                }
                if coding == Coding::Brotli && slot.count_response(HOT_RESPONSES) {
                    self.enqueue(owner, key, entry, Encoder::BrotliBest, None);
                }
                self.metrics.saved_bytes.inc_by(entry.record().length - variant.record().length);
                return Selection::Variant(coding, variant);
            }
            if missing.is_none() && !slot.is_final() {
                missing = Some(coding);
            }
        }
        match missing {
            Some(coding) => self.request_first_variant(owner, key, entry, coding, may_wait()),
            None => Selection::Uncompressed,
        }
    }

    /// Waits until the job of a [`Selection::Pending`] ends, or until the timeout. Cancel safe: the job continues.
    pub(crate) async fn wait_for(&self, entry: &Entry, coding: Coding) {
        let _timed_out = timeout(self.max_wait, entry.variant_slot(coding).job_ended()).await;
    }

    /// Starts or joins the job for an entry that has no accepted variant.
    #[cold]
    fn request_first_variant(
        &self,
        owner: OwnerKey,
        key: &Key,
        entry: &Arc<Entry>,
        coding: Coding,
        may_wait: bool,
    ) -> Selection {
        let slot = entry.variant_slot(coding);
        // Another request's job may end at any point, so the state is read before the variant.
        if slot.is_idle() && slot.get().is_none() {
            let length = entry.record().length;
            let permit = if may_wait { self.backlog.try_add(owner, length) } else { None };
            self.enqueue(owner, key, entry, Encoder::fast(coding), permit);
        }
        if may_wait && (slot.is_awaited() || slot.get().is_some()) {
            return Selection::Pending(coding);
        }
        Selection::Uncompressed
    }

    /// Queues a job, unless its slot has one. Requests wait only for a job with a `permit`.
    fn enqueue(
        &self,
        owner: OwnerKey,
        key: &Key,
        entry: &Arc<Entry>,
        encoder: Encoder,
        permit: Option<BacklogPermit>,
    ) {
        let slot = entry.variant_slot(encoder.coding());
        let is_claimed = if permit.is_some() { slot.claim_awaited() } else { slot.claim() };
        if !is_claimed {
            return;
        }
        let queue = match encoder {
            Encoder::BrotliBest => &self.best_jobs,
            _ if permit.is_some() => &self.awaited_jobs,
            _ => &self.background_jobs,
        };
        let job = Job { key: *key, entry: Arc::downgrade(entry), encoder, _permit: permit };
        if !queue.try_send(owner, job) {
            slot.release(false);
            self.metrics.count_job(encoder, JobResult::QueueFull);
        }
    }
}
