//! Human-readable formatting of metrics.

use wcdn_proto::pb::admin::v1::Figures;

/// Formats a count with thousands separators.
pub(super) fn format_count(count: u64) -> String {
    let digits = count.to_string();
    let mut text = String::with_capacity(digits.len() + digits.len() / 3);
    for (n, digit) in digits.chars().enumerate() {
        if n > 0 && (digits.len() - n).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// Formats a percentage, rounded down to a tenth so that only the whole is 100 %. `None` if `whole` is 0.
pub(super) fn format_percentage(part: u64, whole: u64) -> Option<String> {
    let tenths = (u128::from(part.min(whole)) * 1_000).checked_div(u128::from(whole))?;
    Some(format!("{}.{} %", tenths / 10, tenths % 10))
}

/// Formats the share of cache lookups that were hits.
pub(super) fn format_hit_rate(metrics: &Figures) -> Option<String> {
    let hits = metrics.hits();
    format_percentage(hits, hits.saturating_add(metrics.misses))
}

/// Describes the percentage change from the previous period; `None` if that was 0.
pub(super) fn describe_percent_change(now: u64, before: u64) -> Option<String> {
    let percent = (u128::from(now.abs_diff(before)) * 100).checked_div(u128::from(before))?;
    Some(match percent {
        0 => "as before".to_owned(),
        percent if now > before => format!("{percent} % more than before"),
        percent => format!("{percent} % less than before"),
    })
}

/// Draws a sparkline of at most `max_width` characters, oldest value first.
pub(super) fn sparkline(counts: &[u64], max_width: usize) -> String {
    const LEVELS: [char; 8] = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];
    let bucket_len = counts.len().div_ceil(max_width.max(1)).max(1);
    let sums: Vec<u128> =
        counts.chunks(bucket_len).map(|part| part.iter().copied().map(u128::from).sum()).collect();
    let highest = sums.iter().copied().max().unwrap_or_default();
    let character = |sum: &u128| match (sum * (LEVELS.len() as u128 - 1)).checked_div(highest) {
        Some(level) if *sum > 0 => LEVELS[usize::try_from(level).unwrap_or_default()],
        _ => '·',
    };
    sums.iter().map(character).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::text::bytes;

    #[test]
    fn amounts_are_formatted_for_humans() {
        for (count, text) in [
            (0, "0 B"),
            (1_023, "1023 B"),
            (1_024, "1.0 KiB"),
            (1_300_000, "1.2 MiB"),
            (200 << 30, "200 GiB"),
            (u64::MAX, "16777216 TiB"),
        ] {
            assert_eq!(bytes(count), text);
        }
        assert_eq!(
            [0, 999, 1_000, 1_234_567].map(format_count),
            ["0", "999", "1,000", "1,234,567"]
        );
        assert_eq!(format_percentage(999_999, 1_000_000).as_deref(), Some("99.9 %"));
        assert_eq!(
            (format_percentage(7, 7).as_deref(), format_percentage(0, 0)),
            (Some("100.0 %"), None)
        );
        let changes = [
            describe_percent_change(150, 100),
            describe_percent_change(10, 100),
            describe_percent_change(100, 100),
            describe_percent_change(5, 0),
        ];
        let told = ["50 % more than before", "90 % less than before", "as before"];
        assert_eq!(changes.map(Option::unwrap_or_default), [told[0], told[1], told[2], ""]);
    }

    #[test]
    fn sparkline_heights_are_proportional_to_the_values() {
        assert_eq!(sparkline(&[0, 1, 50, 100], 10), "·▁▄█");
        assert_eq!(sparkline(&[1, 1, 2, 2, 0, 0], 3), "▄█·");
        assert_eq!((sparkline(&[], 10), sparkline(&[0, 0], 10)), (String::new(), "··".to_owned()));
    }

    proptest! {
        #[test]
        fn sparkline_never_exceeds_its_width(counts: Vec<u64>, most in 1..100_usize) {
            prop_assert!(sparkline(&counts, most).chars().count() <= most);
        }

        #[test]
        fn any_amount_is_written(count: u64, other: u64) {
            prop_assert!(bytes(count).len() < 20);
            let _text_or_none = (format_percentage(count, other), describe_percent_change(count, other));
        }
    }
}
