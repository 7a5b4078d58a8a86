//! Latency histogram buckets, whose counts can be added across nodes and time intervals.
//!
//! Each power of two is split into 16 buckets, so a quantile's error is at most 4%. Recording a sample takes one
//! addition.

/// Number of buckets. They cover 0 to more than an hour, in microseconds.
pub const CLASSES: usize = 29 * BUCKETS_PER_OCTAVE;

/// Buckets per power of two.
const BUCKETS_PER_OCTAVE: usize = 16;

/// Returns the bucket for a duration.
pub fn class(micros: u64) -> usize {
    let micros = usize::try_from(micros).unwrap_or(usize::MAX);
    if micros < BUCKETS_PER_OCTAVE {
        return micros;
    }
    let power = micros.ilog2() as usize;
    let within = (micros >> (power - 4)) - BUCKETS_PER_OCTAVE;
    ((power - 3) * BUCKETS_PER_OCTAVE + within).min(CLASSES - 1)
}

/// Returns the midpoint of a bucket in microseconds.
pub fn middle(class: usize) -> u64 {
    let (power, within) = (class / BUCKETS_PER_OCTAVE, class % BUCKETS_PER_OCTAVE);
    match power {
        0 => within as u64,
        _ => {
            let width = 1_u64 << (power - 1);
            (BUCKETS_PER_OCTAVE + within) as u64 * width + width / 2
        }
    }
}

/// Returns the `share` quantile in microseconds, or 0 if there are no samples.
pub fn quantile(counts: impl Iterator<Item = (usize, u64)> + Clone, share: f64) -> u64 {
    let total: u64 = counts.clone().fold(0, |sum, (_, count)| sum.saturating_add(count));
    let rank = total as f64 * share;
    let mut cumulative = 0_u64;
    for (class, count) in counts {
        cumulative = cumulative.saturating_add(count);
        if count > 0 && cumulative as f64 >= rank {
            return middle(class);
        }
    }
    0
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn classes_follow_each_other_without_a_gap() {
        let mut last = 0;
        for micros in 0..200_000 {
            let class = class(micros);
            assert!(class == last || class == last + 1, "{micros}");
            last = class;
        }
        assert_eq!(class(u64::MAX), CLASSES - 1);
        assert!(middle(CLASSES - 1) > 3_600_000_000);
    }

    proptest! {
        #[test]
        fn a_quantile_is_off_by_four_percent_at_most(
            mut micros in prop::collection::vec(0_u64..3_000_000_000, 1..200),
            percent in 1_usize..=100,
        ) {
            let mut counts = vec![0_u64; CLASSES];
            micros.iter().for_each(|micros| counts[class(*micros)] += 1);
            micros.sort_unstable();
            let truth = micros[(micros.len() * percent).div_ceil(100) - 1];
            let told = quantile(counts.iter().copied().enumerate(), percent as f64 / 100.0);
            prop_assert!(told.abs_diff(truth) as f64 <= truth as f64 * 0.04 + 1.0, "{truth} {told}");
        }
    }
}
