//! Stall detection for preloads, so that a region that reaches no origin does not delay the others.

use std::time::Duration;

use tokio::time::Instant;
use wcdn_proto::pb::admin::v1::PreloadedRegion;

use super::is_region_done;

/// Time without progress after which a preload is stalled, once one region has shown that the blobs are available.
const STALL_TIMEOUT: Duration = Duration::from_secs(10);

/// Progress tracker that records when any region last fetched a blob.
#[derive(Debug)]
pub(super) struct StallDetector {
    fetched: u64,
    last_progress_at: Instant,
}

impl StallDetector {
    pub(super) fn new(started: Instant) -> Self {
        Self { fetched: 0, last_progress_at: started }
    }

    /// Updates the progress and returns whether the preload is stalled. A region whose fetches all failed does not show
    /// that the blobs are available, and a slow region is not stalled.
    pub(super) fn is_stuck(&mut self, regions: &[PreloadedRegion], now: Instant) -> bool {
        let fetched = regions.iter().map(|region| u64::from(region.done)).sum();
        if fetched != self.fetched {
            *self = Self { fetched, last_progress_at: now };
        }
        let is_available = regions.iter().any(|region| is_region_done(region) && region.done > 0);
        is_available && now > self.last_progress_at + STALL_TIMEOUT
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// At each look: its second, and how many of three each of two regions has fetched, and failed with.
    fn stuck<const N: usize>(looks: [(u64, [(u32, u32); 2]); N]) -> [bool; N] {
        let began = Instant::now();
        let mut stall = StallDetector::new(began);
        looks.map(|(second, regions)| {
            let region =
                |(done, failed)| PreloadedRegion { wanted: 3, done, failed, ..Default::default() };
            stall.is_stuck(&regions.map(region), began + Duration::from_secs(second))
        })
    }

    #[test]
    fn region_is_stalled_if_it_makes_no_progress_while_another_does() {
        let looks = [(1, [(3, 0), (0, 0)]), (7, [(3, 0), (0, 1)]), (12, [(3, 0), (0, 2)])];
        assert_eq!(stuck(looks), [false, false, true]);
    }

    #[test]
    fn slow_region_is_not_stalled_and_fast_failures_are_ignored() {
        let slow = [(1, [(3, 0), (0, 0)]), (10, [(3, 0), (1, 0)]), (19, [(3, 0), (1, 0)])];
        assert_eq!(stuck(slow), [false; 3]);
        assert_eq!(stuck([(1, [(0, 3), (0, 0)]), (500, [(0, 3), (0, 0)])]), [false; 2]);
    }
}
