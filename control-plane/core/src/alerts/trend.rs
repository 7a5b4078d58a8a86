//! Forecasts a metric with a least-squares line through its last hour of samples.

use std::{collections::VecDeque, time::Duration};

/// Recent samples of a metric, one per minute.
#[derive(Debug, Clone, Default)]
pub(crate) struct Trend {
    /// Unix time in milliseconds and value, oldest first.
    points: VecDeque<(u64, f64)>,
}

/// The minimum interval between samples, and the maximum number of samples: one hour.
const SAMPLE_INTERVAL_MS: u64 = 60_000;
const MAX_SAMPLES: usize = 60;

/// Minimum number of samples for a forecast.
const MIN_SAMPLES: usize = 15;

/// Minimum share of the variance that the line must explain (R²).
const MIN_R_SQUARED: f64 = 0.7;

impl Trend {
    /// Records a sample, unless the previous one is too recent.
    pub(super) fn record(&mut self, value: f64, now_ms: u64) {
        let last = self.points.back().map(|(at, _)| *at);
        if last.is_some_and(|last| now_ms.saturating_sub(last) < SAMPLE_INTERVAL_MS) {
            return;
        }
        let oldest = now_ms.saturating_sub(SAMPLE_INTERVAL_MS * MAX_SAMPLES as u64);
        self.points.retain(|(at, _)| *at >= oldest && *at < now_ms);
        self.points.push_back((now_ms, value));
    }

    /// Returns whether no sample was recorded for an hour.
    pub(crate) fn is_stale(&self, now_ms: u64) -> bool {
        let last = self.points.back().map_or(0, |(at, _)| *at);
        now_ms.saturating_sub(last) > SAMPLE_INTERVAL_MS * MAX_SAMPLES as u64
    }

    /// Forecasts the time until the metric crosses `threshold`: `Some(None)` for never, and `None` with too few samples.
    pub(crate) fn time_to_threshold(
        &self,
        threshold: f64,
        below: bool,
    ) -> Option<Option<Duration>> {
        if self.points.len() < MIN_SAMPLES {
            return None;
        }
        let (last, value) = *self.points.back()?;
        let is_breached = if below { value < threshold } else { value > threshold };
        if is_breached {
            return Some(Some(Duration::ZERO));
        }
        let count = self.points.len() as f64;
        // Use seconds relative to the last sample, to preserve floating-point precision.
        let xy = || self.points.iter().map(|(at, y)| (-((last - at) as f64) / 1e3, *y));
        let (mean_x, mean_y) =
            xy().fold((0.0, 0.0), |(a, b), (x, y)| (a + x / count, b + y / count));
        let (mut sum_xx, mut sum_xy, mut sum_yy) = (0.0, 0.0, 0.0);
        for (x, y) in xy().map(|(x, y)| (x - mean_x, y - mean_y)) {
            (sum_xx, sum_xy, sum_yy) = (sum_xx + x * x, sum_xy + x * y, sum_yy + y * y);
        }
        let is_approaching = if below { sum_xy < 0.0 } else { sum_xy > 0.0 };
        if !is_approaching || sum_xy * sum_xy < MIN_R_SQUARED * sum_xx * sum_yy {
            return Some(None);
        }
        let slope = sum_xy / sum_xx;
        let now = mean_y - slope * mean_x;
        let seconds = ((threshold - now) / slope).max(0.0);
        Some(Duration::try_from_secs_f64(seconds).ok())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const HOUR: Duration = Duration::from_secs(3_600);

    fn trend(values: impl IntoIterator<Item = f64>) -> Trend {
        let mut trend = Trend::default();
        for (minute, value) in (1_u64..).zip(values) {
            // Extra samples within the same minute have no effect.
            trend.record(value, minute * 60_000);
            trend.record(0.0, minute * 60_000 + 10_000);
        }
        trend
    }

    #[test]
    fn linear_growth_predicts_time_to_threshold() {
        let disk = trend((0..60).map(|minute| 50.0 + f64::from(minute) / 6.0));
        let soon = disk.time_to_threshold(95.0, false).unwrap().unwrap();
        assert!(soon > 3 * HOUR && soon < 4 * HOUR, "{soon:?}");
        assert_eq!(disk.time_to_threshold(20.0, true), Some(None), "it goes the other way");
        assert_eq!(disk.time_to_threshold(55.0, false), Some(Some(Duration::ZERO)), "it is there");
        assert_eq!(trend((0..14).map(f64::from)).time_to_threshold(95.0, false), None);
    }

    #[test]
    fn samples_older_than_an_hour_are_ignored() {
        let disk = trend((0..200).map(|minute| f64::from(minute.min(100))));
        assert_eq!(
            disk.time_to_threshold(110.0, false),
            Some(None),
            "it has been the same for an hour"
        );
        assert!(!disk.is_stale(200 * 60_000) && disk.is_stale(300 * 60_000));
    }

    proptest! {
        #[test]
        fn noise_predicts_no_imminent_breach(noise in prop::collection::vec(49.0_f64..51.0, 60)) {
            let soon = trend(noise).time_to_threshold(95.0, false).unwrap();
            prop_assert!(soon.is_none_or(|soon| soon > 6 * HOUR), "{soon:?}");
        }

        #[test]
        fn time_to_threshold_never_panics_on_arbitrary_values(
            values in prop::collection::vec(any::<f64>(), 0..70), bound: f64,
        ) {
            let _time_or_none = trend(values).time_to_threshold(bound, true).is_some();
        }
    }
}
