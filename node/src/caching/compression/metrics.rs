//! Metrics for response compression.

use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family},
    registry::Registry,
};

use super::encoder::Encoder;

/// Counters for compression jobs and compressed responses.
#[derive(Debug, Default)]
pub(super) struct CompressionMetrics {
    jobs: Family<JobLabels, Counter>,
    pub(super) saved_bytes: Counter,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct JobLabels {
    encoding: &'static str,
    result: &'static str,
}

/// Outcome of a compression job.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum JobResult {
    Stored,
    /// The output was not small enough to keep.
    Incompressible,
    /// The cache has no memory for the job now.
    NoMemory,
    /// The job needs more of the cache's memory than it may ever take.
    TooLarge,
    QueueFull,
    /// The encoder failed, or its output did not decompress to the original.
    Failed,
}

impl CompressionMetrics {
    pub(super) fn register(&self, registry: &mut Registry) {
        registry.register(
            "compression_jobs",
            "Jobs that compress a cached file, by encoding and result",
            self.jobs.clone(),
        );
        registry.register(
            "compression_saved_bytes",
            "Bytes saved by sending compressed responses",
            self.saved_bytes.clone(),
        );
    }

    pub(super) fn count_job(&self, encoder: Encoder, result: JobResult) {
        let encoding = match encoder {
            Encoder::BrotliBest => "br_best",
            Encoder::BrotliFast | Encoder::Gzip => encoder.coding().as_str(),
        };
        let result = match result {
            JobResult::Stored => "stored",
            JobResult::Incompressible => "incompressible",
            JobResult::NoMemory | JobResult::TooLarge => "no_memory",
            JobResult::QueueFull => "queue_full",
            JobResult::Failed => "failed",
        };
        self.jobs.get_or_create(&JobLabels { encoding, result }).inc();
    }
}
