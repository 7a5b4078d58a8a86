//! A calendar for work that can be interrupted. Performs no I/O.

use std::ops::Range;

/// The time that is still free, in Unix milliseconds.
#[derive(Debug)]
pub(super) struct Timeline {
    /// Idle periods between earlier bookings, in ascending order.
    gaps: Vec<Range<u64>>,
    /// The end of the latest booking.
    end_ms: u64,
}

impl Timeline {
    pub(super) fn starting_at(now_ms: u64) -> Self {
        Self { gaps: Vec::new(), end_ms: now_ms }
    }

    /// Books work into the earliest free time from `release_ms` on, and returns the time at which it finishes.
    pub(super) fn book(&mut self, release_ms: u64, mut work_ms: u64) -> u64 {
        let mut finish_ms = None;
        for gap in std::mem::take(&mut self.gaps) {
            if finish_ms.is_some() || gap.end <= release_ms {
                self.add_gap(gap);
                continue;
            }
            let start_ms = gap.start.max(release_ms);
            let used_ms = work_ms.min(gap.end - start_ms);
            self.add_gap(gap.start..start_ms);
            self.add_gap(start_ms + used_ms..gap.end);
            work_ms -= used_ms;
            if work_ms == 0 {
                finish_ms = Some(start_ms + used_ms);
            }
        }
        if let Some(finish_ms) = finish_ms {
            return finish_ms;
        }
        self.add_gap(self.end_ms..release_ms);
        self.end_ms = self.end_ms.max(release_ms).saturating_add(work_ms);
        self.end_ms
    }

    fn add_gap(&mut self, gap: Range<u64>) {
        if !gap.is_empty() {
            self.gaps.push(gap);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn later_work_fills_the_idle_time_after_its_release() {
        let mut timeline = Timeline::starting_at(10);
        assert_eq!(timeline.book(50, 5), 55);
        assert_eq!(timeline.book(20, 10), 30);
        assert_eq!(timeline.book(0, 15), 35);
        assert_eq!(timeline.book(0, 16), 56);
    }
}
