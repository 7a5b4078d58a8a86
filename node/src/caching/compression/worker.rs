//! Threads that run compression jobs within the cache's memory budget.

use std::{
    io,
    sync::{Arc, Weak},
    thread,
    time::Duration,
};

use tokio::time::Instant;
use wcdn_daemon::{fair::Capacity, panics};

use super::{
    encoder::Encoder,
    metrics::{CompressionMetrics, JobResult},
    queue::{Job, JobSender, job_queue},
};
use crate::{
    cache::Cache,
    entry::{Entry, budget::Budget, cost},
};

/// Upper limit of the pause after a job, because a job can span a frozen process.
const MAX_PAUSE: Duration = Duration::from_secs(600);

/// Scheduling of one worker thread.
#[derive(Debug, Clone, Copy)]
pub(super) struct ThreadSettings {
    name: &'static str,
    niceness: i32,
    /// After each job, the thread pauses for this multiple of the job's duration.
    pause_factor: u32,
}

/// The thread that computes the variants that requests wait for. At a lower priority, a busy host would make them time out.
pub(super) const AWAITED: ThreadSettings =
    ThreadSettings { name: "compress-now", niceness: 0, pause_factor: 0 };

/// The thread that computes other first variants.
pub(super) const BACKGROUND: ThreadSettings =
    ThreadSettings { name: "compress", niceness: 10, pause_factor: 0 };

/// The thread that recompresses hot entries, with at most a quarter of one CPU.
pub(super) const BEST: ThreadSettings =
    ThreadSettings { name: "recompress", niceness: 10, pause_factor: 3 };

/// Maximum queued jobs per thread.
const QUEUE_LENGTH: Capacity = Capacity { shared: 1_024, reserved: 512 };

/// Maximum body length for Brotli's best level, which takes seconds per MiB.
const MAX_BEST_LENGTH: u64 = 4 << 20;

/// A job's working memory is at most the cache's memory divided by this.
const WORKING_MEMORY_DIVISOR: u64 = 4;

/// State shared by the worker threads.
#[derive(Debug, Clone)]
pub(super) struct Worker {
    cache: Weak<Cache>,
    pub(super) pinned_share: Budget,
    metrics: Arc<CompressionMetrics>,
}

impl Worker {
    pub(super) fn new(cache: &Arc<Cache>, metrics: &Arc<CompressionMetrics>) -> Self {
        let pinned_share = cache.pinned_variants().clone();
        Self { cache: Arc::downgrade(cache), pinned_share, metrics: Arc::clone(metrics) }
    }

    /// Starts a thread that runs jobs until the returned queue is dropped.
    pub(super) fn spawn(self, settings: ThreadSettings) -> io::Result<JobSender> {
        let (queue, jobs) = job_queue(QUEUE_LENGTH);
        thread::Builder::new().name(settings.name.to_owned()).spawn(move || {
            if let Err(error) = rustix::process::nice(settings.niceness) {
                tracing::warn!(%error, "cannot lower the priority of a compression thread");
            }
            while let Some(job) = jobs.recv() {
                let started = Instant::now();
                self.run(&job);
                thread::park_timeout(MAX_PAUSE.min(started.elapsed() * settings.pause_factor));
            }
        })?;
        Ok(queue)
    }

    /// Runs a job whose slot is claimed, and releases the slot.
    pub(super) fn run(&self, job: &Job) {
        let (Some(cache), Some(entry)) = (self.cache.upgrade(), job.entry.upgrade()) else {
            return;
        };
        let result = match self.compress(&cache, &entry, job.encoder) {
            Ok(result) => result,
            Err(error) => {
                let (etag, encoder) = (entry.etag(), job.encoder);
                tracing::error!(%error, ?etag, ?encoder, "cannot compress a cached file");
                JobResult::Failed
            }
        };
        let is_final = match result {
            JobResult::Stored => {
                job.encoder != Encoder::BrotliFast || entry.record().length > MAX_BEST_LENGTH
            }
            JobResult::NoMemory | JobResult::QueueFull => false,
            JobResult::Incompressible | JobResult::TooLarge | JobResult::Failed => true,
        };
        let coding = job.encoder.coding();
        let slot = entry.variant_slot(coding);
        if result == JobResult::Stored
            && let Some((disk, variant)) = cache.disk().zip(slot.get())
        {
            disk.store_variant((job.key, &entry), (coding, &variant), is_final);
        }
        self.metrics.count_job(job.encoder, result);
        slot.release(is_final);
    }

    fn compress(&self, cache: &Cache, entry: &Entry, encoder: Encoder) -> io::Result<JobResult> {
        let (length, slot) = (entry.record().length, entry.variant_slot(encoder.coding()));
        let working_memory = encoder.working_memory(length);
        if working_memory > cache.budget().limit() / WORKING_MEMORY_DIVISOR {
            return Ok(JobResult::TooLarge);
        }
        // A first variant must save a tenth, and a replacement must be smaller.
        let limit = slot.get().map_or(length * 9 / 10, |current| current.record().length - 1);
        // Reserve for the largest result first, so that no finished work is discarded for lack of memory.
        let mut pinned_share = None;
        if entry.is_charged_to(cache.pinned().budget()) {
            let Some(share) = self.pinned_share.reserve(cost(limit)) else {
                return Ok(JobResult::NoMemory);
            };
            pinned_share = Some(share);
        }
        let Some(_working_memory) = cache.reserve_bulk(working_memory) else {
            return Ok(JobResult::NoMemory);
        };
        let Some(memory) = cache.reserve_by_size(cost(limit)) else {
            return Ok(JobResult::NoMemory);
        };
        let limit = usize::try_from(limit).map_err(io::Error::other)?;
        let body = panics::contain(|| compress_verified(entry, encoder, limit));
        let Some(body) = body.map_err(io::Error::other)?? else {
            return Ok(JobResult::Incompressible);
        };
        let variant = entry.new_variant(encoder.coding(), &body, memory);
        if let Some(share) = &mut pinned_share {
            share.shrink_to(variant.weight());
        }
        slot.store(variant, pinned_share);
        Ok(JobResult::Stored)
    }
}

/// Compresses an entry, and verifies the output. Returns `None` if it would exceed `limit` bytes.
fn compress_verified(entry: &Entry, encoder: Encoder, limit: usize) -> io::Result<Option<Vec<u8>>> {
    #[cfg(test)]
    crate::panic_injection::panic_if_marked(entry.slices());
    let Some(body) = encoder.compress(entry.slices(), limit)? else { return Ok(None) };
    let record = entry.record();
    if encoder.decompressed_digest(&body, record.length + 1)? != record.digest {
        return Err(io::Error::other("the output does not decompress to the original"));
    }
    Ok(Some(body))
}
