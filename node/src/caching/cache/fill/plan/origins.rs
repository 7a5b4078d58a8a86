//! The origins of a parallel download, and the order in which they get runs.

use std::time::Duration;

use crate::origin::speed::{MIN_RUN_BYTES, Speed};

/// The current condition of an origin.
#[derive(Debug, Clone, Copy)]
pub(in crate::cache::fill) struct OriginStatus {
    pub(in crate::cache::fill) speed: Speed,
    /// Requests in flight, including those of other downloads.
    pub(in crate::cache::fill) load: usize,
    pub(in crate::cache::fill) is_healthy: bool,
    pub(in crate::cache::fill) serves_ranges: bool,
}

/// An origin's record in one download.
#[derive(Debug)]
pub(super) struct OriginState {
    pub(super) status: OriginStatus,
    /// Reduced number of connections after a failure.
    pub(super) limit: Option<u64>,
    /// Failures since the last verified block.
    pub(super) failures: u32,
    /// Runs whose head has arrived.
    pub(super) responses: u32,
    /// The longest waits for a head and for a block.
    pub(super) slowest_head: Option<Duration>,
    pub(super) slowest_block: Option<Duration>,
    /// Runs that missed a deadline, or whose rows the origin could not read.
    pub(super) late_runs: u32,
    pub(super) is_dropped: bool,
}

/// Consecutive failures after which an origin is dropped: if it has no other run in flight, and in any case.
const MAX_FAILURES_ALONE: u32 = 2;
const MAX_FAILURES: u32 = 12;

impl OriginState {
    pub(super) fn new(status: OriginStatus) -> Self {
        Self {
            status,
            limit: None,
            failures: 0,
            responses: 0,
            slowest_head: None,
            slowest_block: None,
            late_runs: 0,
            is_dropped: false,
        }
    }

    /// Returns whether late runs are so common that the next one would probably be late too.
    pub(super) fn is_late(&self) -> bool {
        self.late_runs * 2 > self.responses
    }

    pub(super) fn is_usable(&self) -> bool {
        self.status.serves_ranges && !self.is_late() && !self.is_dropped
    }

    /// Records a transient failure while `others` runs are in flight. The origin may limit concurrent requests.
    pub(super) fn record_failure(&mut self, others: u64) {
        (self.limit, self.failures) = (Some(others.max(1)), self.failures + 1);
        let max = if others == 0 { MAX_FAILURES_ALONE } else { MAX_FAILURES };
        self.is_dropped |= self.failures >= max;
    }
}

/// Returns the indexes of the origins to use, best first. Unhealthy ones are used only if there are no others, and much
/// slower ones not at all.
pub(super) fn usable(origins: &[OriginState]) -> Vec<usize> {
    let status = |n: &usize| origins[*n].status;
    let mut usable: Vec<_> = (0..origins.len()).filter(|n| origins[*n].is_usable()).collect();
    if usable.iter().any(|n| status(n).is_healthy) {
        usable.retain(|n| status(n).is_healthy);
    }
    let fastest = usable.iter().map(|n| status(n).speed.latency).min().unwrap_or_default();
    // The fastest may have served only cache hits so far, so a normal cold latency excludes no origin.
    let limit = (fastest * 2).max(Speed::ASSUMED.latency) + Duration::from_secs(1);
    usable.retain(|n| status(n).speed.latency <= limit);
    usable.sort_by_key(|n| {
        let OriginStatus { speed, load, .. } = status(n);
        let run_time = speed.latency + speed.transfer_time(MIN_RUN_BYTES);
        (origins[*n].failures + origins[*n].late_runs, run_time.mul_f64((load + 1) as f64))
    });
    usable
}
