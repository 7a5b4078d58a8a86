//! A length of time, as people write it.

use std::{fmt, str::FromStr, time::Duration};

use crate::amount::{self, serde_as_amount};

/// A length of time in configuration. Text: numbers and units, such as `30s`, `5 min`, `1h30m` or `1.5h`.
///
/// Printed in the largest unit that loses nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Span(Duration);

/// A text that is no [`Span`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{text:?} {problem}, such as \"30s\" or \"1h30m\" (units: ms, s, m, h, d)")]
pub struct InvalidSpan {
    text: String,
    problem: &'static str,
}

impl Span {
    /// This many milliseconds.
    pub const fn millis(count: u64) -> Self {
        Self(Duration::from_millis(count))
    }

    /// This many seconds.
    pub const fn secs(count: u64) -> Self {
        Self(Duration::from_secs(count))
    }

    /// The same length of time for the standard library.
    pub const fn duration(self) -> Duration {
        self.0
    }
}

impl FromStr for Span {
    type Err = InvalidSpan;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        sum(text).map(Self::millis).ok_or_else(|| InvalidSpan {
            text: text.chars().take(80).collect(),
            problem: match amount::lacks_unit(text) {
                true => "has no unit; use a number and a unit",
                false => "is not a valid duration; use a number and a unit",
            },
        })
    }
}

/// Milliseconds of all parts, the largest unit first.
fn sum(text: &str) -> Option<u64> {
    let (mut rest, mut sum, mut before) = (text.trim(), 0_u64, u64::MAX);
    if rest == "0" {
        return Some(0);
    }
    while !rest.is_empty() || before == u64::MAX {
        let (number, after) = amount::split_number(rest);
        let end = after.find(|c: char| !c.is_ascii_alphabetic()).unwrap_or(after.len());
        let (name, after) = after.split_at(end);
        let unit = unit(name).filter(|unit| *unit < before)?;
        sum = sum.checked_add(amount::scale_decimal(number, unit)?)?;
        (rest, before) = (after.trim_start(), unit);
    }
    Some(sum)
}

/// Milliseconds of a unit. `M` is none: to some it is a month.
fn unit(name: &str) -> Option<u64> {
    if name == "M" {
        return None;
    }
    Some(match name.to_ascii_lowercase().as_str() {
        "ms" | "msec" | "msecs" | "millisecond" | "milliseconds" => 1,
        "s" | "sec" | "secs" | "second" | "seconds" => 1_000,
        "m" | "min" | "mins" | "minute" | "minutes" => 60_000,
        "h" | "hr" | "hrs" | "hour" | "hours" => 3_600_000,
        "d" | "day" | "days" => 86_400_000,
        "w" | "week" | "weeks" => 7 * 86_400_000,
        _ => return None,
    })
}

impl fmt::Display for Span {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let millis = self.0.as_millis();
        let (name, unit) = [("d", 86_400_000), ("h", 3_600_000), ("m", 60_000), ("s", 1_000)]
            .into_iter()
            .find(|(_, unit)| millis >= *unit && millis.is_multiple_of(*unit))
            .unwrap_or(("ms", 1));
        write!(f, "{}{name}", millis / unit)
    }
}

serde_as_amount!(Span);

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn print_then_parse_gives_the_same_span(millis: u64) {
            let span = Span::millis(millis);
            prop_assert_eq!(span.to_string().parse::<Span>(), Ok(span));
        }
    }

    #[test]
    fn units_with_shared_letters_are_distinguished() {
        assert_eq!("5ms".parse(), Ok(Span::millis(5)));
        assert_eq!("5m".parse(), Ok(Span::secs(300)));
        assert_eq!("5 s".parse(), Ok(Span::secs(5)));
        assert!("m".parse::<Span>().is_err());
    }

    #[test]
    fn a_span_is_read_as_people_write_it() {
        let written = [
            ("1h30m", 5_400),
            ("1h 30 min", 5_400),
            ("1.5 hours", 5_400),
            ("5min", 300),
            ("90 Seconds", 90),
            ("2w", 1_209_600),
            ("0", 0),
        ];
        for (text, seconds) in written {
            assert_eq!(text.parse(), Ok(Span::secs(seconds)), "{text}");
        }
        for text in ["", "5M", "30m1h", "1h1h", "1h30", "1:30", "-5s", "5 5s", "1,5h"] {
            assert!(text.parse::<Span>().is_err(), "{text}");
        }
        let told = "300".parse::<Span>().unwrap_err().to_string();
        assert!(told.starts_with("\"300\" has no unit; ") && told.contains("30s"), "{told}");
    }
}
