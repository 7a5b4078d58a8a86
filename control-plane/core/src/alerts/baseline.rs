//! The baseline for anomaly rules: the median and spread at one hour of the week, over previous weeks.

/// A metric's normal value and spread.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Baseline {
    pub(crate) median: f64,
    /// Robust estimate of the standard deviation.
    pub(crate) spread: f64,
}

/// Weeks of history to use, and the minimum that must have data.
pub(crate) const HISTORY_WEEKS: u64 = 4;
const MIN_HISTORY_WEEKS: usize = 2;

/// Factor from the median absolute deviation to the standard deviation, for a normal distribution.
const MAD_TO_STDDEV: f64 = 1.4826;

/// Minimum spread, as a fraction of the median. Weeks that happened to be alike do not predict the next one.
const MIN_RELATIVE_SPREAD: f64 = 0.1;

impl Baseline {
    /// Computes a baseline from each week's values at this hour and the adjacent ones. The spread is at least `min_spread`.
    /// Returns `None` until two weeks have data.
    pub(crate) fn from_weeks(weeks: &[Vec<f64>], min_spread: f64) -> Option<Self> {
        if weeks.iter().filter(|week| !week.is_empty()).count() < MIN_HISTORY_WEEKS {
            return None;
        }
        let median = median(weeks.concat())?;
        let distances = weeks.concat().into_iter().map(|value| (value - median).abs()).collect();
        let spread = self::median(distances)? * MAD_TO_STDDEV;
        Some(Self {
            median,
            spread: spread.max(median.abs() * MIN_RELATIVE_SPREAD).max(min_spread),
        })
    }

    /// Returns how many deviations a value is above the median.
    pub(crate) fn deviations_above(&self, value: f64) -> f64 {
        (value - self.median) / self.spread
    }
}

fn median(mut values: Vec<f64>) -> Option<f64> {
    values.retain(|value| value.is_finite());
    values.sort_unstable_by(f64::total_cmp);
    let upper = *values.get(values.len() / 2)?;
    // With an odd number of values, this equals `upper`.
    let lower = values[(values.len() - 1) / 2];
    Some(lower / 2.0 + upper / 2.0)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn baseline_is_robust_to_one_outlier_week() {
        let weeks = [vec![100.0, 104.0], vec![98.0], vec![102.0, 900.0]];
        let usual = Baseline::from_weeks(&weeks, 1.0).unwrap();
        assert!((usual.median, usual.deviations_above(102.0)) == (102.0, 0.0));
        assert!((usual.deviations_above(51.0) + 5.0).abs() < 1e-9);
    }

    #[test]
    fn baseline_requires_two_weeks_of_history() {
        assert_eq!(Baseline::from_weeks(&[vec![1.0, 2.0, 3.0], vec![], vec![]], 1.0), None);
        assert!(Baseline::from_weeks(&[vec![1.0], vec![], vec![2.0]], 1.0).is_some());
    }

    proptest! {
        #[test]
        fn value_seen_every_week_is_never_anomalous(value in 1.0_f64..1e9, weeks in 2_usize..5) {
            let usual = Baseline::from_weeks(&vec![vec![value; 3]; weeks], 1e-9).unwrap();
            prop_assert!(usual.deviations_above(value).abs() < 1e-6);
            prop_assert!(usual.deviations_above(value * 2.0) > 4.0);
        }

        #[test]
        fn baseline_never_panics_on_arbitrary_values(weeks in prop::collection::vec(
            prop::collection::vec(any::<f64>(), 0..5), 0..5,
        )) {
            let _usual_or_none = Baseline::from_weeks(&weeks, 1.0).is_some();
        }
    }
}
