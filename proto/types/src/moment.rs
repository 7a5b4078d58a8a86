//! Parsing of dates and times that users enter.

use jiff::{Timestamp, civil::DateTime, tz::TimeZone};

/// Error for a text that is not a valid date or time.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "{text:?} is not a valid time; use a format such as 2026-12-31 or 2026-12-31T14:00:00Z (UTC if no time \
     zone is given)"
)]
pub struct InvalidMoment {
    text: String,
}

/// Parses a full or partial RFC 3339 time into Unix milliseconds. A date means the start of that day. The default time
/// zone is UTC, as in all output.
///
/// # Errors
/// [`InvalidMoment`], including for locale-dependent formats such as `12/31/2026`.
pub fn parse_time_ms(text: &str) -> Result<u64, InvalidMoment> {
    let invalid = || InvalidMoment { text: text.chars().take(60).collect() };
    let text = text.trim();
    // Without the first dash, the text could be a plain number.
    let is_dashed_date = text.as_bytes().get(4) == Some(&b'-') && !text.contains('[');
    let time = text.parse::<Timestamp>().ok().or_else(|| {
        let local = text.parse::<DateTime>().ok().filter(|_| is_dashed_date)?;
        TimeZone::UTC.to_timestamp(local).ok()
    });
    time.and_then(|time| u64::try_from(time.as_millisecond()).ok()).ok_or_else(invalid)
}

#[doc(hidden)]
#[deprecated(note = "renamed to `parse_time_ms`")]
pub fn moment_ms(text: &str) -> Result<u64, InvalidMoment> {
    parse_time_ms(text)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_date_is_its_first_moment_in_utc() {
        let midnight = parse_time_ms("2026-12-31T00:00:00Z");
        assert_eq!(midnight, Ok(1_798_675_200_000));
        for same in
            ["2026-12-31", " 2026-12-31 00:00 ", "2026-12-31T00:00", "2026-12-31T01:00:00+01:00"]
        {
            assert_eq!(parse_time_ms(same), midnight, "{same}");
        }
    }

    #[test]
    fn ambiguous_or_invalid_dates_are_rejected() {
        for text in
            ["", "12/31/2026", "31.12.2026", "20261231", "1798675200", "2026-13-01", "2026-02-30"]
        {
            assert!(parse_time_ms(text).is_err(), "{text}");
        }
    }

    proptest! {
        #[test]
        fn no_text_makes_it_panic(text in "[0-9TZ:+. -]{0,30}|\\PC{0,20}") {
            let _moment_or_none = parse_time_ms(&text).is_ok();
        }
    }
}
