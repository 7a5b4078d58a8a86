//! The `[images]` configuration section.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use wcdn_daemon::config::Problems;
use wcdn_resize::MAX_DIMENSION;
use wcdn_types::{ByteSize, Span};

use super::{at_least, not_zero, takes_time};

/// Settings for image resizing, in the vaults and sites that enable it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Images {
    /// The widths that the edge computes, in ascending order.
    pub widths: Vec<u32>,
    /// Maximum number of worker processes.
    pub workers: usize,
    /// Maximum number of variants that are queued or being computed.
    pub max_queue: usize,
    /// Maximum wait for a worker.
    pub queue_timeout: Span,
    /// Maximum size of a source file.
    pub max_source: ByteSize,
    /// Maximum pixels of a source image.
    pub max_pixels: u64,
    /// Memory limit of each worker, in addition to the edge's memory.
    pub worker_memory: ByteSize,
    /// Maximum CPU time for one variant.
    pub cpu_time: Span,
    /// Maximum elapsed time in a worker for one variant.
    pub timeout: Span,
    /// Whether a job first tries to use only idle CPU time.
    pub low_priority: bool,
    /// The path of `wcdn-image`. If it is empty, the edge searches its own directory and `PATH`.
    pub program: PathBuf,
}

/// Cache keys hold the index of a width in four bits.
pub(crate) const MAX_WIDTHS: usize = 16;

impl Default for Images {
    fn default() -> Self {
        Self {
            widths: vec![64, 128, 256, 512, 768, 1_024, 1_536, 2_048],
            workers: 1,
            max_queue: 256,
            queue_timeout: Span::secs(20),
            max_source: ByteSize::mib(96),
            max_pixels: 210_000_000,
            worker_memory: ByteSize::mib(512),
            cpu_time: Span::secs(10),
            timeout: Span::secs(30),
            low_priority: true,
            program: PathBuf::new(),
        }
    }
}

impl Images {
    pub(super) fn check(&self, problems: &mut Problems) {
        let widths = &self.widths;
        let are_valid = (1..=MAX_WIDTHS).contains(&widths.len())
            && widths.is_sorted_by(|a, b| a < b)
            && widths.iter().all(|width| (1..=MAX_DIMENSION).contains(width));
        if !are_valid {
            let rule = format!("1 to {MAX_WIDTHS} ascending widths between 1 and {MAX_DIMENSION}");
            problems.push("images.widths", format!("is {widths:?}; list {rule}"));
        }
        if self.max_pixels == 0 {
            problems.push("images.max_pixels", "is 0; the minimum is 1");
        }
        not_zero(
            problems,
            [("images.workers", self.workers), ("images.max_queue", self.max_queue)],
        );
        at_least(problems, "images.worker_memory", self.worker_memory, ByteSize::mib(64));
        takes_time(
            problems,
            [
                ("images.queue_timeout", self.queue_timeout),
                ("images.cpu_time", self.cpu_time),
                ("images.timeout", self.timeout),
            ],
        );
    }
}
